import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import type { Tls } from '../../src/api/port/client-port.ts';
import type { ClientTls } from '../../src/client/types.ts';
import { untilFirstFlaw } from '../../src/contract/first-flaw.ts';
import { messageOf } from '../../src/core/errors.ts';
import {
  isAnswerTo,
  LatestFile,
  type Logger,
  type MemberInfo,
  type Node,
  type NodeId,
  readIfThere,
  type Roster,
  type SignedRoster,
  writeDurably,
} from '../../src/index.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { CliHttp, pause } from '../cli/http.ts';
import { member } from './genesis.ts';

/**
 * File in the data directory with the last known members. A founder has none before the first change of the members.
 */
export const rosterFile = 'peers.json';

/** As the log may have it. A dishonest member can put any text there, and the others must still start. */
const address = z.string().max(1024);

const rosterSchema = z.strictObject({
  index: z.int().min(0),
  members: z
    .array(z.strictObject({ ...member.shape, http: address, peer: address, spare: z.boolean().optional(), voter: z.boolean() }))
    .min(1)
    .max(1024),
});

/** @throws CliError with the invalid field. */
export function parseRoster(value: unknown, from: string): Roster {
  const parsed = rosterSchema.safeParse(value, untilFirstFlaw);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  throw notValid(from, `${issue?.path.join('.') ?? ''} ${issue?.message ?? ''}`);
}

const notValid = (from: string, why: string): CliError =>
  new CliError(
    exitCodes.error,
    `the list of members ${from} is not valid: ${why}`,
    'remove it, and start the node with --join and the URL of a member',
  );

/** @throws CliError if the file exists but can't be read or is invalid. */
export async function readRoster(path: string): Promise<Roster | undefined> {
  const text = await readIfThere(path);
  if (text === undefined) return undefined;
  try {
    return parseRoster(JSON.parse(text), path);
  } catch (error) {
    if (error instanceof CliError) throw error;
    throw notValid(path, messageOf(error));
  }
}

const textOf = (roster: Roster): string => `${JSON.stringify(roster, undefined, 2)}\n`;

/** Written durably, because a node that lost its store needs it to find the others. */
export const writeRoster = (path: string, roster: Roster): Promise<void> => writeDurably(path, textOf(roster));

/** Writes rosters in the background. A failure is not fatal: the file is needed only if the store is lost. */
export class RosterKeeper {
  readonly #file: LatestFile;

  constructor(path: string, logger: Logger) {
    this.#file = new LatestFile(path, (error) => logger.error({ err: error }, `cannot write ${path}`));
  }

  keep(roster: Roster): void {
    this.#file.write(() => textOf(roster));
  }

  /** Resolves when all rosters are written. */
  end(): Promise<void> {
    return this.#file.written;
  }
}

/** Far more than a roster or a standing takes. A program at a member's address may send without end. */
const maxAnswerBytes = 4 * 1024 * 1024;

type OwnCertificate = Pick<Tls | ClientTls, 'cert' | 'key'>;

/** The client port of a member. Signatures prove more than its certificate, whose authority this node may not know. */
export function memberAt(url: string, signal: AbortSignal, own?: OwnCertificate, maxTextBytes = maxAnswerBytes): CliHttp {
  const tls = {
    cert: own?.cert?.toString(),
    key: own?.key?.toString(),
    rejectUnauthorized: false,
    keepAlive: false,
    maxTextBytes,
  } as const;
  return new CliHttp({ endpoints: [url], tls, timeoutMs: 2_000, signal });
}

export const signedRosterSchema = z.object({ by: member.shape.nodeId, signature: z.string().max(128), roster: z.unknown() });

/**
 * Asks a node for the members. Returns undefined if it doesn't answer, or if the answer isn't signed for this question.
 * Whether the node that signed it is a member is for `Peers` to judge. `own` is for nodes that want a certificate.
 */
export async function askRoster(
  url: string,
  clusterId: string,
  signal: AbortSignal,
  own?: OwnCertificate,
): Promise<SignedRoster | undefined> {
  const nonce = randomBytes(32).toString('base64url');
  try {
    const answer = signedRosterSchema.parse(await memberAt(url, signal, own).request('GET', '/v1/members/roster', { query: { nonce } }));
    const signed = { ...answer, roster: parseRoster(answer.roster, `of ${url}`) };
    return isAnswerTo(clusterId, nonce, signed) ? signed : undefined;
  } catch {
    return undefined;
  }
}

/** Asks the node at a URL for the members. */
export type AskRoster = (url: string, signal: AbortSignal) => Promise<SignedRoster | undefined>;

/**
 * While this node hears no leader, asks every node it knows for the current members. They may have changed while this
 * node was away. So a node finds its new peers, or learns that it was removed. Ends with the signal.
 */
export async function callRoll(
  { service, peers }: Pick<Node, 'service' | 'peers'>,
  ask: AskRoster,
  intervalMs: number,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await pause(intervalMs, signal);
    if (signal.aborted) return;
    // Not a read: it would fail while the node's state is being replaced.
    if (service.leader !== undefined) continue;
    const rosters = await Promise.all(peers.known().map(({ http }) => ask(http, signal)));
    for (const roster of rosters) if (roster !== undefined) peers.hear(roster);
  }
}

/**
 * The address at which another process runs this node, if any. Asked before this one links: its links would show the
 * running node rows that it hasn't signed, and that one would take itself for an older copy. The members may know a
 * later address than this node, which has moved and left this copy behind. Only this node's key can sign the answer, so
 * it doesn't matter who names the address.
 */
export async function runningAt(
  node: NodeId,
  members: readonly MemberInfo[],
  ask: AskRoster,
  signal: AbortSignal,
): Promise<string | undefined> {
  const known = new Set(members.map(({ http }) => http));
  const first = await answersOf(known, ask, signal);
  const told = first.flatMap(({ answer }) => answer.roster.members.find(({ nodeId }) => nodeId === node)?.http ?? []);
  const later = await answersOf(new Set(told.filter((url) => !known.has(url))), ask, signal);
  return [...first, ...later].find(({ answer }) => answer.by === node)?.url;
}

async function answersOf(urls: ReadonlySet<string>, ask: AskRoster, signal: AbortSignal) {
  const answers = await Promise.all([...urls].map(async (url) => ({ url, answer: await ask(url, signal) })));
  return answers.flatMap(({ url, answer }) => (answer === undefined ? [] : { url, answer }));
}

/** A second copy of a node may start at any time, and the members' address for it may change. */
const seekTwinEveryMs = 10_000;

/**
 * Resolves with the address at which this node runs a second time, from a copy of its data directory. Two copies
 * contradict each other in elections and votes, and take each other's links. Resolves with undefined once the signal
 * aborts.
 */
export async function findTwin(node: Pick<Node, 'service' | 'peers'>, ask: AskRoster, signal: AbortSignal) {
  const { nodeId } = node.service.status();
  while (!signal.aborted) {
    const url = node.peers.infoOf(nodeId)?.http;
    if (url !== undefined && (await isTwinAt(url, nodeId, node, ask, signal))) return url;
    await pause(seekTwinEveryMs, signal);
  }
  return undefined;
}

/** True if another process answers for this node at the URL. */
export async function isTwinAt(url: string, self: NodeId, { peers }: Pick<Node, 'peers'>, ask: AskRoster, signal: AbortSignal) {
  const before = peers.answers;
  // As a rule, this process itself has answered.
  return (await ask(url, signal))?.by === self && peers.answers === before;
}
