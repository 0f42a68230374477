import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { messageTypes } from '../../src/raft/messages.ts';
import { commandNames } from '../../src/state/commands.ts';
import { taskStates } from '../../src/tasks/task.ts';
import { shapeOf } from '../invariants/coverage.ts';
import { roles } from '../invariants/transitions.ts';

/** The compiled library, as seen from `dist/bundle` and from `dist/sim/explore`. */
const libraries = ['../src/', '../../src/'].map((path) => new URL(path, import.meta.url));

/** The text in a call of a logger, up to its first variable part. */
const logCall = /ogger\.(?:info|warn|error)\([^;]*?[})],\s*(['"`])((?:(?!\1|\$\{).)+)/g;

/** The log messages of a node, as far as their texts stand in the calls. */
function logMessages(): readonly string[] {
  const library = libraries.find((each) => existsSync(new URL('replica/replica.js', each)));
  if (library === undefined) return [];
  return readdirSync(library, { recursive: true, encoding: 'utf8' })
    .filter((name) => /^(node|replica|voting)\/.*\.js$/.test(name))
    .flatMap((name) => [...readFileSync(new URL(name, library), 'utf8').matchAll(logCall)].map(([, , text = '']) => shapeOf(text).trim()));
}

/**
 * The commands, states of tasks, log messages, and messages of Raft in each role, that the program has and no run has
 * reached. No list says which results a command can have, or which reasons a state.
 */
export function neverReached(reached: readonly string[]): readonly string[] {
  const all = new Set([
    ...commandNames.map((name) => `command ${name}`),
    ...logMessages().map((message) => `log ${message}`),
    ...roles.flatMap((role) => messageTypes.map((type) => `raft ${role} ${type}`)),
    ...taskStates.map((state) => `task ${state}`),
  ]);
  const isReached = (name: string): boolean => reached.some((each) => each.startsWith(name) && !/^\w/.test(each.slice(name.length)));
  return [...all].filter((name) => !isReached(name)).toSorted();
}
