import { randomUUID } from 'node:crypto';
import { type Command, InvalidArgumentError } from 'commander';
import type * as z from 'zod';
import { markFeed, wholeFeed } from '../../src/client/watch/prefix-feed.ts';
import type { KeyUpdate } from '../../src/client/watch/prefix-view.ts';
import { pageWith } from '../../src/contract/lenient.ts';
import { counted } from '../../src/core/text.ts';
import { isReachableKey, keyTtlMs } from '../../src/state/bounds.ts';
import type { LockGrant } from '../../src/state/locking.ts';
import { keySchema, writtenSchema } from '../cli/answers/keys.ts';
import { durationFrom, durationText, type PageFlags, wholeNumber, withPages } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { forPeople, usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { everyItem } from '../cli/http.ts';
import { keyValueOf } from '../cli/payload.ts';
import { openSession, type Session } from '../cli/session.ts';
import { openPrefix, polled, watched } from '../cli/watch.ts';

function pathOf(key: string): string {
  if (!isReachableKey(key)) throw usageError(`${key} can't be a key: no URL can name it`);
  return `/v1/kv/${encodeURIComponent(key)}`;
}

export const timeToLive = durationFrom(durationText(keyTtlMs.min), durationText(keyTtlMs.max));
export const wholeVersion = wholeNumber(0, Number.MAX_SAFE_INTEGER);

type Keyed<T> = readonly (readonly [key: string, T])[];

interface PutFlags {
  readonly ifVersion?: number;
  readonly ifHeld?: LockGrant;
  readonly ttl?: number;
}

/** For commander: a lock and a fence. The name may have colons of its own. */
function grant(text: string): LockGrant {
  const [, name, fence] = /^(.+):(\d+)$/s.exec(text) ?? [];
  if (name === undefined || fence === undefined)
    throw new InvalidArgumentError('Expected a lock, : and a fence, such as deploy:$QUORATE_LOCK_FENCE under `quorate lock`.');
  return { name, fence: wholeVersion(fence) };
}

const ifHeldFlag = ['--if-held <lock:fence>', 'only if the lock is still held under this fence; exit 5 otherwise', grant] as const;

interface TransactionFlags {
  readonly ifHeld?: LockGrant;
  readonly if?: Keyed<number>;
  readonly put?: Keyed<string>;
  readonly delete?: readonly string[];
}

/** For commander: a flag that may be repeated, each time with a key, `=` and a value. */
const keyed =
  <T>(valueOf: (text: string) => T) =>
  (argument: string, before: Keyed<T> = []): Keyed<T> => {
    const at = argument.indexOf('=');
    if (at < 1) throw new InvalidArgumentError('Expected a key, = and a value.');
    const key = argument.slice(0, at);
    if (before.some(([earlier]) => earlier === key)) throw new InvalidArgumentError(`The flag names ${key} twice.`);
    return [...before, [key, valueOf(argument.slice(at + 1))]];
  };

/** `kv get`, `put`, `delete`, `txn`, `list`, `watch`. */
export function addKvCommands(program: Command, context: Context): void {
  const kv = program.command('kv').description('read and write keys');

  kv.command('get')
    .description('print the value of a key')
    .argument('<key>')
    .option('--prefix', 'list all keys that begin with it, with their values')
    .addHelpText('after', example('quorate kv get app/limit'))
    .action(async (key: string, { prefix = false }: { readonly prefix?: boolean }, command: Command) => {
      const session = openSession(command, context);
      if (prefix) return await listAll(key, session);
      const { http, printer, settings } = session;
      const answer = await http.request('GET', pathOf(key), { query: { consistency: settings.consistency } });
      printer.content(answer, () => keySchema.parse(answer).value);
    });

  kv.command('put')
    .description('set the value of a key')
    .argument('<key>')
    .argument('<value>', 'text, @file, or - for stdin')
    .option('--if-version <version>', 'only if the key has this version; 0 if it must not exist', wholeVersion)
    .option(...ifHeldFlag)
    .option('--ttl <duration>', 'delete it once it was neither written nor renewed for this long', timeToLive)
    .addHelpText('after', example('quorate kv put app/config @config.json'))
    .action(async (key: string, value: string, { ifVersion, ifHeld, ttl }: PutFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const body = { value: await keyValueOf(value, context), ifVersion, ifHeld, ttlMs: ttl };
      const answer = await http.request('PUT', pathOf(key), { body, isRepeatable: true, idempotencyKey: randomUUID() });
      printer.value(answer, () => `${key} at version ${writtenSchema.parse(answer).version ?? ''}`);
    });

  kv.command('delete')
    .description('delete a key')
    .argument('<key>')
    .option('--if-version <version>', 'only if the key has this version', wholeVersion)
    .addHelpText('after', example('quorate kv delete app/limit'))
    .action(async (key: string, { ifVersion }: { readonly ifVersion?: number }, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('DELETE', pathOf(key), { query: { ifVersion } });
      printer.value(answer, () => `${key} deleted at index ${writtenSchema.parse(answer).index}`);
    });

  kv.command('txn')
    .description('write, delete and check several keys, all or none')
    .option('--if <key=version>', 'only if the key has this version; 0 if it must not exist (repeatable)', keyed(wholeVersion))
    .option(...ifHeldFlag)
    .option('--put <key=value>', 'set the value: text, @file, or - for stdin (repeatable)', keyed(String))
    .option('--delete <key...>', 'delete the key, if it exists (repeatable)')
    .addHelpText('after', example('quorate kv txn --if app/owner=0 --put app/owner=me --put app/config=@config.json --delete app/draft'))
    .action(async (flags: TransactionFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const body = { changes: await changesOf(flags, context), ifHeld: flags.ifHeld };
      const answer = await http.request('POST', '/v1/txn', { body, isRepeatable: true, idempotencyKey: randomUUID() });
      printer.value(answer, () => `committed at version ${writtenSchema.parse(answer).index}`);
    });

  addListings(kv, context);
}

function addListings(kv: Command, context: Context): void {
  withPages(kv.command('list').description('list keys').option('--prefix <prefix>', 'only keys with this prefix', ''))
    .addHelpText('after', example('quorate kv list --prefix app/'))
    .action(async (flags: PageFlags & { readonly prefix: string }, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/kv', { query: { ...flags, consistency: settings.consistency } });
      const page = pageWith(keySchema).parse(answer);
      printer.rows(answer, page.items, keyHead, keyRow);
      printer.more(page.cursor);
    });

  kv.command('watch')
    .description('print a key, or all keys with a prefix, now and at every change')
    .argument('<key>', 'a key, or a prefix that ends with /')
    .option('--prefix', 'the argument is a prefix, whatever it ends with')
    .option('--whole', 'print all keys with the prefix at every change, and never a part of a transaction')
    .addHelpText('after', example('quorate kv watch app/'))
    .action(async (key: string, { prefix = key.endsWith('/'), whole = false }: WatchFlags, command: Command) => {
      const watch = whole ? watchWhole : prefix ? watchPrefix : watchKey;
      await forPeople(watch(key, openSession(command, context)));
    });
}

interface WatchFlags {
  readonly prefix?: boolean;
  readonly whole?: boolean;
}

type Key = z.infer<typeof keySchema>;

const keyHead = ['KEY', 'VERSION', 'VALUE'];
const keyRow = ({ key, version, value }: Key): readonly string[] => [key, String(version), value];

async function listAll(prefix: string, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const items: Key[] = [];
  for await (const item of everyItem(() => http, '/v1/kv', pageWith(keySchema), { prefix, consistency })) items.push(item);
  printer.rows({ items }, items, keyHead, keyRow);
}

/** Joins what the flags say about each key. */
async function changesOf(
  { if: versions = [], put = [], delete: deleted = [] }: TransactionFlags,
  context: Context,
): Promise<readonly object[]> {
  const changes = new Map<string, object>();
  const add = (key: string, part: object): void => void changes.set(key, { key, ...changes.get(key), ...part });
  for (const [key, version] of versions) add(key, { ifVersion: version });
  for (const [key, value] of put) add(key, { value: await keyValueOf(value, context) });
  for (const key of deleted) add(key, { delete: true });
  if (changes.size === 0) throw usageError('nothing to do', 'set --put, --delete or --if');
  return [...changes.values()];
}

const lineOf = (update: KeyUpdate | Key): string =>
  'version' in update ? `${update.key}  version ${update.version}  ${update.value}` : `${update.key}  does not exist`;

async function watchKey(key: string, session: Session): Promise<void> {
  const keyIn = (answer: unknown): Key | undefined => keySchema.optional().parse(answer);
  for await (const found of polled(session, pathOf(key), keyIn, (each) => each?.version ?? 0)) {
    const update = found ?? { key, deleted: true as const };
    session.printer.contentEvent(update, () => lineOf(update));
  }
}

async function watchPrefix(prefix: string, session: Session): Promise<void> {
  for await (const { updates } of watched(session, markFeed(await openPrefix(session, prefix))))
    for (const update of updates) session.printer.contentEvent(update, () => lineOf(update));
}

/** Each state is one line of JSON, or lines that end with their count. */
async function watchWhole(prefix: string, session: Session): Promise<void> {
  for await (const keys of watched(session, wholeFeed(await openPrefix(session, prefix)))) {
    const items = [...keys.values()];
    session.printer.contentEvent({ items }, () => [...items.map(lineOf), `-- ${counted(items.length, 'key')}`].join('\n'));
  }
}
