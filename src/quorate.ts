// The entry of `quorate` and of `quorate-client`. It loads no node code and has no global side effects.

export * from './client/index.ts';
export { InvariantError } from './core/assert.ts';
export { isName, nodeId, type NodeId } from './core/ids.ts';
export type { Logger } from './core/logger.ts';
export { version } from './core/version.ts';
