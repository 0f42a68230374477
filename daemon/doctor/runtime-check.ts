import type { Check } from './cluster-checks.ts';

/** Follows `engines` in package.json. */
const oldestRelease = 26;

export function runtimeCheck(version: string = process.versions.node): Check {
  const ok = Number.parseInt(version, 10) >= oldestRelease;
  return { name: 'runtime', ok, detail: `Node.js ${version}`, next: `install Node.js ${oldestRelease} or newer` };
}
