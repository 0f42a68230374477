import { createRequire } from 'node:module';

// `ws` is CommonJS. In an ESM bundle, esbuild looks for a global `require` to load the modules of Node.js that `ws`
// needs. This module lends one, from its own evaluation until `takeBackRequire`. So import it right before `ws`.

const isLent = !('require' in globalThis);
if (isLent) Reflect.set(globalThis, 'require', createRequire('/'));

export function takeBackRequire(): void {
  if (isLent) Reflect.deleteProperty(globalThis, 'require');
}
