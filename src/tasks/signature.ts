import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import type { StoredTask } from './stored-task.ts';
import { owningBatchOf, defaultQueue, isSuspect, namedAgentOf, type Task } from './task.ts';

/**
 * Longer needs stand in a signature as their digest. V8 hashes a text of more than 16,383 characters by its length
 * alone, so a map would compare such a key with all others.
 */
const maxNeedsLength = 2048;

/** Equal for tasks of one queue that the same agents can take at any moment. */
export function signatureOf(task: Pick<Task, 'queue' | 'type' | 'requires' | 'swarm' | 'extras'>): string {
  const requires = task.requires.length < 2 ? task.requires : [...new Set(task.requires)].toSorted();
  const whole = JSON.stringify([task.type, task.swarm ?? null, ...requires]);
  return prefixOf(task) + (whole.length > maxNeedsLength ? digested(whole, task.type) : whole);
}

/** The task's signature with other extras. Its needs are not hashed again: that may take half a millisecond. */
export const signatureWith = (task: StoredTask, extras: Task['extras']): string =>
  prefixOf({ queue: task.queue, extras }) + task.signature.slice(prefixOf(task).length);

function prefixOf(task: Pick<Task, 'queue' | 'extras'>): string {
  const isPlain = task.queue === defaultQueue && task.extras?.key === undefined && !isSuspect(task) && namedAgentOf(task) === undefined;
  // Others may take a task that was only passed to an agent, so it shares no group with that agent's own tasks.
  const agent = task.extras?.to === undefined ? namedAgentOf(task) : [task.extras.to];
  const prefix = isPlain ? '' : JSON.stringify([task.queue, task.extras?.key !== undefined, isSuspect(task), agent]);
  // A batch has lanes of its own, so that its pause holds up no other task.
  return (owningBatchOf(task) ?? '') + prefix;
}

/** The type, and the digest of the rest on a line of its own. */
function digested(needs: string, type: string): string {
  const head = `[${JSON.stringify(type)}`;
  return `${head}\n${bytesToHex(sha256(utf8ToBytes(needs.slice(head.length))))}`;
}

/** A short text that is equal only for tasks with the same requirements and swarm. */
export const needsOf = ({ signature, requires, swarm }: Pick<StoredTask, 'signature' | 'requires' | 'swarm'>): string =>
  signature.split('\n')[1] ?? JSON.stringify([swarm ?? null, ...new Set(requires)]);
