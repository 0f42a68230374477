import { watch } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import * as z from 'zod';
import { messageOf } from '../../../src/core/errors.ts';
import type { Logger } from '../../../src/index.ts';
import { usageError } from '../../cli/errors.ts';

/** In the data directory of a node that was started with `--dev-faults`; names are those of members. */
export const faultsFile = 'faults.json';

export const faultsSchema = z.strictObject({ deafTo: z.array(z.string()).max(1024), muteTo: z.array(z.string()).max(1024) });
export type NamedFaults = z.infer<typeof faultsSchema>;

export const noFaults: NamedFaults = { deafTo: [], muteTo: [] };

/**
 * Parses a partition of the nodes 1 to `count`. `1,2/3,4,5` are groups that don't hear each other; a node in two groups
 * is a bridge, and all nodes in no group form another group. `1,2>3` drops only messages from 1 and 2 to 3.
 *
 * @throws CliError for any other text.
 */
export function parsePartition(text: string, count: number): (hearer: number, speaker: number) => boolean {
  const numbers = (part: string): Set<number> => {
    const found = part.split(',').map((word) => (/^\d{1,3}$/.test(word.trim()) ? Number(word) : 0));
    const wrong = found.findIndex((number) => number < 1 || number > count);
    if (wrong >= 0)
      throw usageError(
        `"${part.split(',')[wrong]?.trim() ?? ''}" is not a node`,
        `nodes are numbered 1 to ${count}, as in 1,2/3,4,5 or '1>2'`,
      );
    return new Set(found);
  };
  const [from, to, ...rest] = text.split('>');
  if (from === undefined || rest.length > 0 || (to !== undefined && text.includes('/')))
    throw usageError(`${text} is not a partition`, "write groups as 1,2/3,4,5 or one direction as '1>2'");
  if (to !== undefined) {
    const speakers = numbers(from);
    const hearers = numbers(to);
    return (hearer, speaker) => hearers.has(hearer) && speakers.has(speaker);
  }
  const groups = text.split('/').map(numbers);
  const named = new Set(groups.flatMap((group) => [...group]));
  groups.push(new Set(Array.from({ length: count }, (_, i) => i + 1).filter((number) => !named.has(number))));
  return (hearer, speaker) => !groups.some((group) => group.has(hearer) && group.has(speaker));
}

/** The commands that make the same partition of nodes with the usual names. @throws CliError like `parsePartition`. */
export function chaosCuts(text: string): readonly string[] {
  parsePartition(text, 99);
  const groups = text.split(/[/>]/).map((group) => new Set(group.split(',').map((number) => `node-${Number(number)}`)));
  const cut = (nodes: ReadonlySet<string>, flags = ''): string => `quorate chaos cut ${[...nodes].join(' ')}${flags} --for 1m`;
  return groups.slice(0, Math.max(1, groups.length - 1)).map((group, i) => {
    const later = new Set(groups.slice(i + 1).flatMap((nodes) => [...nodes]));
    const from = ` --from ${[...later.difference(group)].join()}`;
    if (text.includes('>')) return cut(group, `${from} --direction out`);
    return group.isDisjointFrom(later) ? cut(group) : cut(group.difference(later), from);
  });
}

/** Returns the faults of each node that together drop exactly the frames of `isLost`. */
export function faultsOf(names: readonly string[], isLost: (hearer: number, speaker: number) => boolean): ReadonlyMap<string, NamedFaults> {
  return new Map(
    names.map((name, i) => {
      const others = names.map((other, j) => ({ other, number: j + 1 })).filter(({ number }) => number !== i + 1);
      const deafTo = others.filter(({ number }) => isLost(i + 1, number)).map(({ other }) => other);
      const muteTo = others.filter(({ number }) => isLost(number, i + 1)).map(({ other }) => other);
      return [name, { deafTo, muteTo }];
    }),
  );
}

/**
 * Applies the file, and every change of it, until the returned function is called. No file means no faults. An
 * unreadable file changes nothing.
 */
export function followFaults(onChange: (links: NamedFaults) => void, path: string, logger: Logger): () => void {
  let last = '';
  const look = async (): Promise<void> => {
    const text = await readFile(path, 'utf8').catch(() => '');
    if (text === last) return;
    last = text;
    try {
      const { deafTo, muteTo } = text === '' ? noFaults : faultsSchema.parse(JSON.parse(text));
      onChange({ deafTo, muteTo });
      logger.warn({ deafTo, muteTo }, 'links are impaired');
    } catch (error) {
      logger.warn({ path, reason: messageOf(error) }, 'the file of link faults is not valid');
    }
  };
  let looking = look();
  const watcher = watch(dirname(path), (_event, name) => {
    if (name === basename(path)) looking = looking.then(look);
  });
  watcher.on('error', (error) => logger.warn({ path, reason: messageOf(error) }, 'changes of the link faults go unnoticed'));
  return () => watcher.close();
}
