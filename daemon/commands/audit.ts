import { open, rm } from 'node:fs/promises';
import type { Command } from 'commander';
import * as z from 'zod';
import { BoundedMap } from '../../src/core/bounded-map.ts';
import { codeOf } from '../../src/core/errors.ts';
import { nodeId } from '../../src/core/ids.ts';
import type { Deed } from '../../src/index.ts';
import { latestMembers } from '../../src/verify/index.ts';
import { wholeNumber } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { alreadyExists } from '../cli/files.ts';
import { type CliHttp, pause } from '../cli/http.ts';
import { fieldText } from '../cli/output.ts';
import { openSession, printerOf } from '../cli/session.ts';
import { linesOf, readSettings } from '../cli/user-file.ts';

// Loaded on demand, because `quorate --help` loads this file.
const server = () => import('../../src/index.ts');

const whole = z.int().min(0);
const bytes = z.string().transform((text) => new Uint8Array(Buffer.from(text, 'base64')));
const hash = z.hash('sha256').transform((text) => Uint8Array.fromHex(text));
export const entrySchema = z.object({
  index: whole,
  term: whole,
  kind: z.enum(['noop', 'command', 'configuration', 'rejoin', 'guarded']),
  count: z.uint32(),
  data: bytes,
  chain: hash,
});
const headSchema = z.object({ node: z.string().transform(nodeId), index: whole, chain: hash, signature: bytes });
export const firstLine = z.object({ clusterId: z.string(), after: z.object({ index: whole, chain: hash }) });
const sessionsSchema = z.array(z.object({ id: z.int(), by: z.string() }));
const partSchema = firstLine.extend({
  erased: z.boolean().default(false),
  entries: z.array(entrySchema),
  heads: z.array(headSchema),
  sessions: sessionsSchema,
  renewals: z.array(whole),
});
/** The same as text, for a file. */
const indexed = z.looseObject({ index: whole });
const rawSchema = z.object({
  clusterId: z.string(),
  after: indexed,
  erased: z.boolean().default(false),
  entries: z.array(indexed),
  heads: z.array(indexed),
});

const laterLine = z.union([entrySchema.strict(), headSchema.strict()]);

const followMs = 500;
/** Limit of sessions whose tokens `tail` remembers. */
const maxSessions = 100_000;

/** `audit`: who did what, by the log of the cluster. */
export function addAuditCommands(program: Command, context: Context): void {
  const audit = program.command('audit').description('who did what, by the log that all members share');
  const from = [
    '--from <index>',
    'start after this log index (default: as far back as the node has the log)',
    wholeNumber(0, 2 ** 52),
  ] as const;
  audit
    .command('tail')
    .description('print the commands in the log, and who gave them')
    .option(...from)
    .option('-f, --follow', 'go on with new ones, until Ctrl-C')
    .option('--all', 'also what the leader does by itself, such as assigning tasks')
    .addHelpText('after', example('quorate audit tail --follow'))
    .action(async (flags: { readonly from?: number; readonly follow?: boolean; readonly all?: boolean }, command: Command) => {
      const { http, printer } = openSession(command, context);
      const withTokens = await tokenNamer();
      let printed = flags.from ?? 0;
      for await (const answer of partsOf(http, flags.from ?? 0, flags.follow === true, context.interrupt)) {
        const part = partSchema.parse(answer);
        if (part.after.index > printed) printer.note(missingText(part.after.index, part.erased));
        printed = Math.max(printed, part.entries.at(-1)?.index ?? part.after.index);
        for (const deed of withTokens(part))
          if (flags.all === true || deed.by !== 'leader' || deed.what === 'configuration') printer.event(deed, () => deedText(deed));
      }
    });
  audit
    .command('export')
    .description("write the log with its hash chain and the members' signatures to a file, for `audit verify`")
    .argument('<file>', 'a new file')
    .option(...from)
    .addHelpText('after', example('quorate audit export today.ndjson'))
    .action(async (path: string, flags: { readonly from?: number }, command: Command) => {
      const { http, printer } = openSession(command, context);
      const written = await exportTo(path, partsOf(http, flags.from ?? 0, false, context.interrupt));
      printer.value(written, () => `wrote entries ${written.from + 1} to ${written.to} to ${path}; check it with \`quorate audit verify\``);
      if (written.erased) printer.note(missingText(written.from, true));
    });
  audit
    .command('verify')
    .description('check an exported file without the cluster; names the first entry that does not fit')
    .argument('<file>', 'written by `audit export`')
    .option('--genesis <file>', "the cluster's genesis.json: counts only signatures of its members")
    .option('--chain <file>', 'with --genesis: counts those of the latest members instead; written by `quorate vote epoch FILE`')
    .option('--allow-uncertified', 'accept epochs without a certificate; only for a chain from a source you trust')
    .addHelpText('after', example('quorate audit verify today.ndjson --genesis genesis.json'))
    .action(async (path: string, flags: TrustFlags, command: Command) => {
      const found = await verify(path, await trustedBy(flags));
      printerOf(command, context).value(found, () => verifiedText(found, flags));
    });
}

const missingText = (index: number, isErased: boolean): string =>
  isErased
    ? `the entries up to ${index} are left out, because they may hold erased tasks`
    : `the node no longer has the entries up to ${index}`;

/**
 * The log as the node answers it, in parts. Ends at its end, unless it `follows`.
 *
 * @throws CliError when interrupted.
 */
async function* partsOf(http: CliHttp, from: number, follows: boolean, interrupt: AbortSignal): AsyncGenerator {
  for (let after = from, isPatient = false; ; isPatient = follows) {
    const init = { query: { after } };
    const answer = await (isPatient ? http.awaited('/v1/audit', init) : http.request('GET', '/v1/audit', init));
    const part = partSchema.parse(answer);
    if (part.after.index > after && after > 0 && !(part.erased && isPatient))
      throw new CliError(
        exitCodes.error,
        part.erased ? missingText(part.after.index, true) : `the node has the log only after entry ${part.after.index}`,
        'leave out --from',
      );
    yield answer;
    // A node that lags behind, or has just started, names an earlier end than the one that was printed.
    after = part.entries.at(-1)?.index ?? (isPatient ? Math.max(after, part.after.index) : part.after.index);
    if (part.entries.length > 0) continue;
    if (!follows) return;
    await pause(followMs, interrupt);
  }
}

/**
 * Returns a function that gives the deeds of a part. It names the token instead of a session, if the session is still
 * open or it has seen the token open it.
 */
async function tokenNamer(): Promise<(part: z.infer<typeof partSchema>) => readonly Deed[]> {
  const { deedsOf } = await server();
  const tokens = new BoundedMap<string, string>(maxSessions);
  return ({ entries, sessions, renewals }) => {
    const owners = new Map(sessions.map(({ id, by }) => [`session ${id}`, by]));
    return entries.flatMap(deedsOf).map((deed) => {
      if (renewals.includes(deed.index)) return { ...deed, about: { type: 'renewal' } };
      if (deed.what === 'OpenSession' && deed.by !== 'session 0') tokens.set(`session ${deed.index}`, deed.by);
      return { ...deed, by: tokens.get(deed.by) ?? owners.get(deed.by) ?? deed.by };
    });
  };
}

function deedText({ index, at = '-', by, what, about }: Deed): string {
  const told = Object.entries(about).map(([name, value]) => fieldText(name, value));
  return [at, index, what, ...told, `by=${by}`].join('  ');
}

/**
 * Writes the answers as lines: where the log begins, then each entry and each signature as the node gave it. Leaves no
 * file if that fails, because a part of the log is valid too.
 */
async function exportTo(
  path: string,
  parts: AsyncIterable<unknown>,
): Promise<{ readonly from: number; readonly to: number; readonly erased: boolean }> {
  await using file = await open(path, 'wx', 0o600).catch((error: unknown) => {
    throw codeOf(error) === 'EEXIST' ? alreadyExists(path) : error;
  });
  try {
    let from: number | undefined;
    let to = 0;
    let isErased = false;
    for await (const answer of parts) {
      const { clusterId, after, erased, entries, heads } = rawSchema.parse(answer);
      isErased ||= erased;
      const lines = [...(from === undefined ? [{ clusterId, after }] : []), ...entries, ...heads];
      from ??= after.index;
      to = entries.at(-1)?.index ?? to;
      await file.writeFile(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    }
    if (to === 0) throw new CliError(exitCodes.error, `the log has no entry after ${from ?? 0}`);
    await file.sync();
    return { from: from ?? 0, to, erased: isErased };
  } catch (error) {
    await rm(path);
    throw error;
  }
}

interface TrustFlags {
  readonly genesis?: string;
  readonly chain?: string;
  readonly allowUncertified?: boolean;
}

/** A cluster, and the names of the members whose signatures count. */
interface Trusted {
  readonly clusterId: string;
  readonly members: ReadonlyMap<string, string>;
}

/** Undefined without a genesis. @throws CliError if the chain doesn't follow from it. */
async function trustedBy({ genesis, chain, allowUncertified = false }: TrustFlags): Promise<Trusted | undefined> {
  if (genesis === undefined && chain !== undefined) throw new CliError(exitCodes.usage, '--chain needs --genesis');
  if (genesis === undefined) return undefined;
  const { readGenesis } = await import('../node/genesis.ts');
  const { clusterId, members } = await readGenesis(genesis);
  const founders = new Map<string, string>(members.map(({ nodeId: id, name }) => [id, name]));
  const voters = new Map(members.filter(({ voter }) => voter !== false).map(({ nodeId: id, name }) => [id, name]));
  if (chain === undefined) return { clusterId, members: voters };
  try {
    const latest = latestMembers(await readSettings(genesis), { chain: await readSettings(chain), allowUncertified });
    return { clusterId, members: new Map(latest.map((id) => [id, founders.get(id) ?? id])) };
  } catch (error) {
    throw error instanceof RangeError ? new CliError(exitCodes.unhealthy, `${chain}: ${error.message}`) : error;
  }
}

/** A file has the entries after `from` up to `to`. Signatures prove them up to `index`. */
interface Verified {
  readonly from: number;
  readonly index: number;
  readonly to: number;
  readonly signers: readonly string[];
}

function verifiedText({ from, index, to, signers }: Verified, { genesis }: TrustFlags): string {
  const lines = [`valid up to entry ${index}, signed by ${signers.join(', ')}; it begins with entry ${from + 1}`];
  if (to > index)
    lines.push(`entries ${index + 1} to ${to} are NOT proven: too few members signed them. Export again with --from ${index}`);
  if (genesis === undefined) lines.push('Without --genesis, any key counts as a member: a forger can sign with its own');
  return lines.join('\n');
}

/** @throws CliError that names the first entry that doesn't fit, or says that too few members signed. */
async function verify(path: string, trusted: Trusted | undefined): Promise<Verified> {
  const wrong = (detail: string): CliError => new CliError(exitCodes.unhealthy, `${path}: ${detail}`);
  const { honestPart, startLogCheck } = await server();
  const file = await open(path);
  let check: ReturnType<typeof startLogCheck> | undefined;
  let line = 0;
  let from = 0;
  try {
    for await (const text of linesOf(file, path)) {
      line++;
      if (text.trim() === '') continue;
      if (check === undefined) {
        const { clusterId, after } = parsed(firstLine, text) ?? {};
        if (clusterId === undefined || after === undefined) throw wrong('this is not an exported log');
        if (trusted !== undefined && trusted.clusterId !== clusterId) throw wrong(`it is of another cluster: ${clusterId}`);
        check = startLogCheck(clusterId, after);
        from = after.index;
        continue;
      }
      const item = parsed(laterLine, text);
      if (item === undefined) throw wrong(`line ${line}, after entry ${check.head.index}, is malformed`);
      const flaw = 'node' in item ? check.signature(item) : check.entry(item);
      if (flaw !== undefined) throw wrong(flaw);
    }
  } finally {
    await file.close();
  }
  const signers = [...(check?.signed ?? [])].filter(([node]) => trusted?.members.has(node) ?? true);
  const needed = trusted === undefined ? 1 : honestPart(trusted.members.size);
  if (signers.length < needed) throw wrong(`${signers.length} members signed it; ${needed} required`);
  // Up to there enough members have signed, so that one of them is honest.
  const index = signers.map(([, upTo]) => upTo).toSorted((a, b) => b - a)[needed - 1] ?? 0;
  if (index <= from) throw wrong(`too few members signed entry ${from + 1} or a later one`);
  const names = signers.filter(([, upTo]) => upTo >= index).map(([node]) => trusted?.members.get(node) ?? node);
  return { from, index, to: check?.head.index ?? from, signers: names };
}

function parsed<T>(schema: z.ZodType<T>, text: string): T | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}
