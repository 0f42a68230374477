import { inPath } from '../arguments.ts';
import type { WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

export const swarmCalls = (via: Requester) => ({
  /** Sends a message to the agents that listen now. Best effort, up to 64 KiB of JSON. */
  broadcast: (name: string, message: unknown, options: WriteOptions = {}) =>
    via.send<{ delivered: number; reachable: number }>('POST', `/v1/swarms/${inPath(name)}/broadcast`, { message }, options),
  /** Drains all its agents. After `withinMs`, their workers release what they still hold. */
  drain: (name: string, { withinMs, ...options }: WriteOptions & { readonly withinMs?: number | undefined } = {}) =>
    via.send<{ agents: string[]; index: number }>('POST', `/v1/swarms/${inPath(name)}/drain`, { withinMs }, options),
});
