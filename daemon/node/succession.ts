import { readFile } from 'node:fs/promises';
import type { RequestListener } from 'node:http';
import { join } from 'node:path';
import type * as z from 'zod';
import { backlog, clientServer, closeServer } from '../../src/api/port/client-port.ts';
import { pathOf, problem } from '../../src/api/problem.ts';
import { untilFirstFlaw } from '../../src/contract/first-flaw.ts';
import { maxOldMembers, promotionSchema, standingSchema } from '../../src/contract/promotion.ts';
import { anySignal } from '../../src/core/abort-signals.ts';
import { messageOf } from '../../src/core/errors.ts';
import { isTurnedAway } from '../../src/core/hosts.ts';
import { type Logger, type Node, writeDurably } from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import { flawOfPromotion, type Promotion } from '../../src/verify/promotion.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { ApiError, type CliHttp, pause } from '../cli/http.ts';
import { cannotListen } from './addresses.ts';
import type { NodeSettings } from './config.ts';
import { createLogger, logLines } from './logger.ts';
import { supersededFile } from './moved-aside.ts';
import { memberAt } from './roster.ts';
import { readTls } from './tls.ts';

// After a promotion the old majority may be alive. The new cluster shows it the signatures, which end it.

export type Standing = z.infer<typeof standingSchema>;

/** Reaches the client port of another node. */
export type Reach = (url: string, maxAnswerBytes?: number) => Promise<CliHttp>;

export const reachOf =
  (dataDir: string, settings: Pick<NodeSettings, 'httpTls'>, signal: AbortSignal): Reach =>
  async (url, maxAnswerBytes) =>
    memberAt(url, signal, await readTls(dataDir, settings).catch(() => undefined), maxAnswerBytes);

/**
 * Returns `unclear` if a node answers without a standing: it may be starting.
 * So does a node that refuses this one's certificate, because it runs.
 */
export async function askStanding(url: string, reach: Reach): Promise<Standing | 'unclear' | 'silent'> {
  try {
    return standingSchema.safeParse(await (await reach(url)).request('GET', '/v1/dr/standing'), untilFirstFlaw).data ?? 'unclear';
  } catch (error) {
    if (url.startsWith('https:') && isTurnedAway(error)) return 'unclear';
    return error instanceof ApiError && error.status !== 0 ? 'unclear' : 'silent';
  }
}

/** The addresses that a promotion can hold. A dishonest member may have put any text into the log. */
export const addressesIn = (urls: readonly string[]): string[] =>
  [...new Set(urls)].filter((url) => promotionSchema.shape.http.safeParse(url).success).slice(0, maxOldMembers);

/** The longest time in which an old majority that can be reached again still takes writes. */
const showEveryMs = 2000;
/** The answer is not used, and an old address may be anybody's by now. */
const maxShownAnswerBytes = 4096;

/** Shows the signed promotions to their old members until the signal aborts: one may return at any time. */
async function show(promotions: readonly Promotion[], reach: Reach, signal: AbortSignal, isOwn = (_url: string) => false): Promise<void> {
  const signed = promotions.filter(({ signatures }) => signatures.length > 0);
  const showAt = async (url: string, body: Promotion): Promise<unknown> =>
    (await reach(url, maxShownAnswerBytes)).request('POST', '/v1/dr/promotion', { body });
  if (signed.length === 0) return;
  while (!signal.aborted) {
    await Promise.allSettled(signed.flatMap((each) => each.oldMembers.filter((url) => !isOwn(url)).map((url) => showAt(url, each))));
    await pause(showEveryMs, signal);
  }
}

/** A running node's part in promotions, as a member of the new cluster or of the old one. */
export class Succession {
  readonly #node: Pick<Node, 'service' | 'peers'>;
  readonly #dataDir: string;
  readonly #logger: Logger;
  readonly #stop: () => void;
  #kept: Promise<void> | undefined;
  #promotion: Promotion | undefined;

  constructor(node: Pick<Node, 'service' | 'peers'>, dataDir: string, logger: Logger, stop: () => void) {
    this.#node = node;
    this.#dataDir = dataDir;
    this.#logger = logger;
    this.#stop = stop;
  }

  /** The promotion that has ended this cluster. It holds also if the disk didn't take it. */
  get promotion(): Promotion | undefined {
    return this.#promotion;
  }

  /** Keeps a verified promotion, and stops the node. It passes the promotion on to the members that it knows itself. */
  readonly take = (promotion: Promotion): Promise<void> => {
    this.#promotion ??= { ...promotion, oldMembers: this.#others };
    this.#kept ??= writeSuperseded(this.#dataDir, this.#promotion)
      .catch((error: unknown) => this.#logger.error({ err: error }, `cannot write ${supersededFile}; until then, don't restart this node`))
      .finally(this.#stop);
    return this.#kept;
  };

  /** Asks the members whether this cluster has ended, because an election comes sooner than the next showing. */
  async run(reach: Reach, signal: AbortSignal): Promise<void> {
    const { service, peers } = this.#node;
    const { clusterId, recovery, promotions = [] } = service.genesis();
    const ask = async (url: string): Promise<void> => {
      const standing = await askStanding(url, reach);
      const found = typeof standing === 'string' ? undefined : standing.promotions.find(({ oldCluster }) => oldCluster === clusterId);
      if (found === undefined || flawOfPromotion(found, clusterId, recovery) !== undefined) return;
      await this.take(found);
    };
    const isOwn = (url: string): boolean => peers.members().some(({ http }) => http === url);
    await Promise.all([show(promotions, reach, signal, isOwn), ...(recovery === undefined ? [] : this.#others.map(ask))]);
  }

  get #others(): string[] {
    const { service, peers } = this.#node;
    const { nodeId } = service.status();
    return addressesIn(peers.known().flatMap((member) => (member.nodeId === nodeId ? [] : member.http)));
  }
}

const writeSuperseded = (dataDir: string, promotion: Promotion): Promise<void> =>
  writeDurably(join(dataDir, supersededFile), `${JSON.stringify(promotion, undefined, 2)}\n`, 0o644);

/** Repeats a write that has failed, until it succeeds or the signal aborts. */
async function keepSuperseded(dataDir: string, promotion: Promotion, signal: AbortSignal): Promise<void> {
  while (!signal.aborted && !(await isThere(join(dataDir, supersededFile))))
    await writeSuperseded(dataDir, promotion).catch(() => pause(showEveryMs, signal));
}

/** @throws CliError if the file is damaged: the node must not take that for a cluster that goes on. */
export async function readSuperseded(dataDir: string): Promise<Promotion> {
  const path = join(dataDir, supersededFile);
  try {
    return promotionSchema.parse(JSON.parse(await readFile(path, 'utf8')));
  } catch (error) {
    const why = `${path} says that this cluster has ended, and can't be read: ${messageOf(error).split('\n')[0]}`;
    throw new CliError(exitCodes.error, why, 'join the new cluster with an empty directory');
  }
}

const signpost = (promotion: Promotion): RequestListener => {
  const { oldCluster, newCluster, nodeId, http } = promotion;
  const detail = `cluster ${oldCluster} has ended: its recovery keys promoted cluster ${newCluster}; use ${http}`;
  const gone = problem(503, 'unavailable', detail, { supersededBy: newCluster, leader: { nodeId, http } });
  const served = new Map<string, object>([
    ['/livez', { status: 'ok' }],
    ['/v1/dr/standing', { clusterId: oldCluster, promotions: [promotion] }],
  ]);
  return ({ url = '' }, response) => {
    const body = served.get(pathOf(url));
    const type = body === undefined ? 'application/problem+json' : 'application/json; charset=utf-8';
    response.writeHead(body === undefined ? 503 : 200, { 'content-type': type, 'cache-control': 'no-store', connection: 'close' });
    response.end(JSON.stringify(body ?? gone));
  };
};

/**
 * Runs in place of a node whose cluster has ended. It opens neither store nor links, and tells clients where to go. It
 * doesn't exit, because a service manager would start it again.
 */
export async function runSignpost(
  { dataDir, stopOnStdinEnd }: { readonly dataDir: string; readonly stopOnStdinEnd: boolean },
  settings: NodeSettings,
  shown: Promotion | undefined,
  context: Context,
): Promise<void> {
  const promotion = shown ?? (await readSuperseded(dataDir));
  const server = clientServer(signpost(promotion), {}, await readTls(dataDir, settings));
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => reject(cannotListen(error, settings)));
    server.listen({ host: settings.httpHost, port: settings.httpPort, backlog }, resolve);
  });
  const { newCluster, http } = promotion;
  createLogger(settings, logLines()).error(
    { newCluster, http },
    'a promotion has ended this cluster, and this node only sends clients on; to join the new cluster, start it with an empty directory',
  );
  const stdinEnd = new AbortController();
  if (stopOnStdinEnd) context.onStdinEnd(() => stdinEnd.abort());
  const signal = anySignal(context.interrupt, stdinEnd.signal);
  await Promise.all([show([promotion], reachOf(dataDir, settings, signal), signal), keepSuperseded(dataDir, promotion, signal)]);
  await closeServer(server, 1000);
}
