import type { Check } from './cluster-checks.ts';

/** Follows `engines` in package.json. Node.js 21 to 22.11 load modules differently, and parts of the package fail. */
export function runtimeCheck(version: string = process.versions.node): Check {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const ok = (major === 20 && minor >= 19) || (major === 22 && minor >= 12) || major > 22;
  return { name: 'runtime', ok, detail: `Node.js ${version}`, next: 'install Node.js 22.12 or newer, or 20.19' };
}
