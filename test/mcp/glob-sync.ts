import { register, type ResolveHook } from 'node:module';
import { isMainThread } from 'node:worker_threads';

// The conformance runner imports `fs.globSync`, which came with Node.js 22. Its checks of servers never call it.
// `node --import` of this file gives the runner an `fs` that has the name.

const shim = "export * from 'node:fs'; export { default } from 'node:fs'; export const globSync = undefined;";

export const resolve: ResolveHook = (specifier, context, next) =>
  /^(node:)?fs$/.test(specifier) && context.parentURL?.includes('/@modelcontextprotocol/conformance/') === true
    ? { url: `data:text/javascript,${encodeURIComponent(shim)}`, shortCircuit: true }
    : next(specifier, context);

if (isMainThread) register(import.meta.url);
