import type { logAnswer, logEntry } from '../../contract/answers/log.ts';
import type { ViewOf } from '../../contract/view.ts';
import type { LogIndex } from '../../core/ids.ts';
import { isObject } from '../../core/object-of.ts';
import type { Entry } from '../../raft/messages.ts';
import type { RaftLogView } from '../../raft/raft-log.ts';
import type { SingleCommand } from '../../state/commands.ts';
import { Flaw } from '../../state/field.ts';
import { decodeEntry } from '../../wire/commands.ts';
import { type Deed, describeEntry } from './audited-log.ts';

// Limits of one index, so that a page of a thousand stays small.
const maxCommands = 20;
const maxItems = 20;
const maxTextLength = 200;

/**
 * A part of a node's own log, with the commands in words: `limit` indices after `after`, or the last ones. It has only
 * the fields that the audit prints and the values of keys, so no secret and no payload.
 *
 * @param appliedErasure the index of the newest erasure that the state knows.
 */
export function logPage(
  log: RaftLogView,
  appliedErasure: LogIndex,
  { after, limit }: { readonly after?: LogIndex | undefined; readonly limit: number },
): Pick<ViewOf<typeof logAnswer>, 'erasedIndex' | 'entries'> {
  const from = Math.max(log.firstIndex, (after ?? log.lastIndex - limit) + 1);
  const to = Math.min(log.lastIndex, from + limit - 1);
  // A node without a leader may not know that an erasure in its log is committed.
  const erasedIndex = Math.max(appliedErasure, log.covering(log.applied + 1, log.lastIndex).findLast(erases)?.index ?? 0);
  const entries = log.covering(from, to).flatMap((entry) => {
    const deeds = Map.groupBy(entry.index > log.released ? describeEntry(entry, valuesOf) : [], ({ index }) => index);
    const views: ViewOf<typeof logEntry>[] = [];
    for (let index = Math.max(from, entry.index - entry.count + 1); index <= Math.min(to, entry.index); index++) {
      const hidden = index < erasedIndex ? 'erasure' : index <= log.released ? 'on_disk' : undefined;
      const content = hidden === undefined ? contentOf(deeds.get(index) ?? []) : ({ commands: [], hidden } as const);
      views.push({ index, term: entry.term, committed: index <= log.committed, ...content });
    }
    return views;
  });
  return { erasedIndex, entries };
}

function erases({ kind, data }: Entry): boolean {
  const commands = (kind === 'command' && decodeEntry(data)?.commands) || [];
  return commands.some((each) => {
    if (each instanceof Flaw) return false;
    const { command } = each;
    return command.op === 'EraseTasks' || (command.op === 'PutHistory' && command.floorTs !== undefined);
  });
}

function valuesOf(command: SingleCommand): object {
  if (command.op === 'PutKey') return { value: command.value, ifVersion: command.ifVersion, ttlMs: command.ttlMs };
  if (command.op === 'DeleteKey') return { ifVersion: command.ifVersion };
  if (command.op === 'ExpireKeys') return { keys: command.expired.map(({ key }) => key) };
  if (command.op === 'TransactKeys') return { keys: undefined, changes: command.changes };
  // The key is public, but a reader would take it for a secret.
  if (command.op === 'PutSealKey') return { key: undefined };
  return 'lock' in command ? { lock: command.lock } : {};
}

const contentOf = (deeds: readonly Deed[]): Pick<ViewOf<typeof logEntry>, 'at' | 'commands' | 'omitted'> => ({
  at: deeds[0]?.at,
  commands: deeds.slice(0, maxCommands).map(({ what, by, about }) => ({ what, by, about: shortFields(about) })),
  omitted: deeds.length > maxCommands ? deeds.length - maxCommands : undefined,
});

const shortFields = (fields: object): Record<string, unknown> =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, shortened(value)]));

function shortened(value: unknown): unknown {
  if (typeof value === 'string') return value.length > maxTextLength ? `${value.slice(0, maxTextLength).toWellFormed()}…` : value;
  if (Array.isArray(value)) return [...value.slice(0, maxItems).map(shortened), ...(value.length > maxItems ? ['…'] : [])];
  return isObject(value) ? shortFields(value) : value;
}
