import type { Check } from './cluster-checks.ts';

/** Minimum version in package.json. */
const oldestNode = [20, 19] as const;

export function runtimeCheck(version: string = process.versions.node): Check {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const ok = major > oldestNode[0] || (major === oldestNode[0] && minor >= oldestNode[1]);
  return { name: 'runtime', ok, detail: `Node.js ${version}`, next: `install Node.js ${oldestNode.join('.')} or newer` };
}
