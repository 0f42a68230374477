import { rm, stat } from 'node:fs/promises';
import type { Server } from 'node:http';
import { availableParallelism, totalmem } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { ApiOptions } from '../../src/api/server.ts';
import { assert } from '../../src/core/assert.ts';
import { codeOf, messageOf } from '../../src/core/errors.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import {
  type Genesis,
  loadIdentity,
  type Logger,
  type Node,
  type NodeId,
  startApi,
  startNode,
  version,
  writeDurably,
} from '../../src/index.ts';
import type { Promotion } from '../../src/verify/promotion.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { operatorToken, trustFile, urlFile } from '../cli/operator-token.ts';
import { takeToken } from '../cli/token-flag.ts';
import { bareHostOf, cannotListen, hostPort, localUrl, ownHostNames } from './addresses.ts';
import { Announcer, type AnnouncerParts } from './announcer.ts';
import { CellKeeper, recordOf } from './cells.ts';
import { type NodeSettings, settingsOf } from './config.ts';
import { Crashes } from './crashes.ts';
import { awaitRepair, readFounding, type RepairParts } from './empty-founder.ts';
import { Faults } from './faults/faults.ts';
import { faultsFile, followFaults } from './faults/link-faults.ts';
import { unusedFile } from './founding-files.ts';
import { makePrivate, readGenesis } from './genesis.ts';
import { joinCluster, joinedGenesis, type JoinOptions } from './join.ts';
import { type NodeKeys, shownKeys } from './keys.ts';
import { createLogger, logLines } from './logger.ts';
import { checkRecovered } from './new-cluster.ts';
import { asOwner, deniedCodes, readKey } from './node-key.ts';
import { type AskRoster, askRoster, callRoll, findTwin, readRoster, rosterFile, RosterKeeper, runningAt } from './roster.ts';
import { noteStarted, noteStopped } from './started.ts';
import { withUsableHeartbeat } from './stored-settings.ts';
import { reachOf, Succession } from './succession.ts';
import { readTelemetry } from './telemetry.ts';
import { followTls, readTls } from './tls.ts';

export interface RunOptions {
  readonly dataDir: string;
  readonly keys: NodeKeys;
  /** Stop when stdin ends, because the program that started this daemon has ended. */
  readonly stopOnStdinEnd: boolean;
  /** Impair links as a file in the data directory says (`faults/link-faults.ts`). */
  readonly devFaults: boolean;
  /** The round trip to pretend to members of other regions. */
  readonly rttMs?: number | undefined;
  /** Set for a new node that is to join a running cluster. */
  readonly join: JoinOptions | undefined;
  /** Holds the client port until the API takes it over. */
  readonly starting: Server;
}

/** Unless a daemon has stopped, it starts again. After a promotion it only sends clients on. */
export type RunEnd = 'stopped' | { readonly promotion: Promotion | undefined };

/**
 * Runs a daemon until it is told to stop, or until it must start again: starts the node, then its API, and stops them
 * in reverse.
 *
 * @throws CliError if it can't start or continue.
 */
export async function runNode(
  { dataDir, keys, starting, stopOnStdinEnd, devFaults, rttMs, join: joining }: RunOptions,
  context: Context,
): Promise<RunEnd> {
  const settings = settingsOf(keys);
  if (devFaults) checkLocal(settings);
  const isNew = joining !== undefined && (await joinCluster(dataDir, joining, keys, context));
  const genesis = await readGenesis(resolve(dataDir, isNew ? joinedGenesis : settings.genesis));
  await checkRecovered(dataDir, genesis);
  const log = logLines();
  const logger = createLogger(settings, log);
  const end = new Shutdown(context, stopOnStdinEnd);
  const keeper = new RosterKeeper(join(dataDir, rosterFile), logger);
  const rollCall = new AbortController();
  const crashes = new Crashes(dataDir);
  const roster = await readRoster(join(dataDir, rosterFile));
  const ask = rosterSource(dataDir, settings, genesis);
  const node = await startNode({
    ...withUsableHeartbeat(settings, logger),
    ...(await identityIn(dataDir, crashes, (id) => runningAt(id, (roster ?? genesis).members, ask, context.interrupt))),
    genesis,
    roster,
    ...(await readFounding({ dataDir, peerHost: settings.peerHost, joinUrl: joining?.url })),
    rttMs,
    onRoster: (latest) => keeper.keep(latest),
    telemetry: await readTelemetry(dataDir, keys, context.env, logger),
    autoApprove: settings.votesAutoApprove,
    logger,
    onFatal: (error) => endBadly(error, end, logger),
  }).catch((error: unknown) => cannotStart(error, crashes));
  const chaos = faultsOf(node, settings, { dataDir, devFaults }, logger);
  const succession = new Succession(node, dataDir, logger, () => end.stop(superseded));
  let reason: string | undefined;
  try {
    const followCells = await readCells(node, dataDir, settings, logger);
    const api = await serveClients(node, settings, {
      dataDir,
      starting,
      logger,
      chaos,
      diagnostics: () => ({ ...processFacts(), settings: shownKeys(keys), log: log.lines.map((line): unknown => JSON.parse(line)) }),
      crashes: crashes.agesMs,
      onLeft: (why) => end.stop(why),
      onPromotion: succession.take,
    });
    logger.info(addressesOf(settings, api.port), 'ready');
    const stopFaults = devFaults ? followFaults((links) => chaos.partition(links), join(dataDir, faultsFile), logger) : () => {};
    if (joining !== undefined && !isNew) await findMembers(node, joining.url, ask, context.interrupt, logger);
    const rollCalls = Promise.all([
      followMembers({ node, dataDir, settings, joinUrl: joining?.url, ask, logger }, rollCall.signal),
      followCells(rollCall.signal),
      succession.run(reachOf(dataDir, settings, rollCall.signal), rollCall.signal),
      findTwin(node, ask, rollCall.signal).then((url) => url !== undefined && end.fail(runsTwice(dataDir, url))),
    ]);
    try {
      reason = await end.reached;
      logger.info({ reason }, 'stopping');
    } finally {
      rollCall.abort();
      stopFaults();
      await within(stopMs, Promise.all([api.stop(), rollCalls]));
    }
  } finally {
    await within(isRestart(reason) ? restartMs : stopMs, node.stop());
    await within(stopMs, keeper.end());
  }
  await crashes.noteStop();
  logger.info({}, 'stopped');
  return isRestart(reason) || reason === superseded ? { promotion: succession.promotion } : 'stopped';
}

/** Keeps a node and the members informed of each other, until the signal aborts. */
const followMembers = (parts: AnnouncerParts & RepairParts, signal: AbortSignal): Promise<unknown> =>
  Promise.all([
    callRoll(parts.node, parts.ask, 2 * parts.settings.electionTimeoutMs, signal),
    awaitRepair(parts, signal),
    new Announcer(parts).run(signal),
  ]);

/** Tells `--data-dir` how to reach this node. A node whose disk is full must still start without that. */
async function noteClientPort(dataDir: string, settings: NodeSettings, server: Server, ca: string | undefined): Promise<void> {
  const address = server.address();
  assert(typeof address === 'object' && address !== null, 'the client port is open');
  await (ca === undefined ? rm(join(dataDir, trustFile), { force: true }) : writeDurably(join(dataDir, trustFile), ca));
  await writeDurably(join(dataDir, urlFile), `${localUrl(settings, address.port)}\n`);
}

function checkLocal({ peerHost }: NodeSettings): void {
  if (!isLoopback(peerHost)) throw usageError('--dev-faults is for clusters on this machine', 'leave it out, or set --peer-host 127.0.0.1');
}

function faultsOf(
  node: Node,
  settings: NodeSettings,
  { dataDir, devFaults }: Pick<RunOptions, 'dataDir' | 'devFaults'>,
  logger: Logger,
): Faults {
  // A node that has joined needs its join token no more.
  const [, executable = '', ...args] = takeToken(process.argv).args;
  const address = hostPort(settings.httpHost, settings.httpPort);
  // `dev restart` also records the new process, so that `dev down` finds it.
  const revival = devFaults
    ? { args: [executable, 'dev', 'restart', settings.name, '--dir', dirname(dataDir)], address, graceMs: 0 }
    : { args: [...process.execArgv, executable, ...args], address, graceMs: 2000 };
  return new Faults({ node, self: node.service.status().nodeId, isAllowed: settings.allowsChaos, revival, logger });
}

/** Tells a node where the other cells are. The returned function keeps that up to date until its signal aborts. */
async function readCells({ service }: Node, dataDir: string, settings: NodeSettings, logger: Logger) {
  const keeper = service.cells && new CellKeeper(service.cells, dataDir, logger);
  await keeper?.read();
  const own = () => recordOf({ ...service.genesis(), members: service.status().members });
  return async (signal: AbortSignal): Promise<void> =>
    await keeper?.follow(own, (url, clusterId) => rosterSource(dataDir, settings, { clusterId })(url, signal), signal);
}

const addressesOf = ({ httpTls, httpHost, peerHost, peerPort }: NodeSettings, httpPort: number): object => ({
  http: `${httpTls === undefined ? 'http' : 'https'}://${hostPort(httpHost, httpPort)}`,
  peer: hostPort(peerHost, peerPort),
  version,
  pid: process.pid,
});

/** The parts of a node's configuration that say which node it is, and that it runs once. */
async function identityIn(dataDir: string, crashes: Crashes, findRunning: (node: NodeId) => Promise<string | undefined>) {
  const privateKey = await readKey(join(dataDir, 'key'));
  // A directory that was copied or unpacked may have lost its mode. The rights of a group are the operator's choice.
  if (((await stat(dataDir)).mode & 0o007) !== 0) await makePrivate(dataDir);
  const beforeLinks = async (): Promise<void> => {
    await rm(join(dataDir, unusedFile), { force: true });
    const url = await findRunning(loadIdentity(privateKey).nodeId);
    if (url !== undefined) throw runsTwice(dataDir, url);
    crashes.noteStart();
  };
  return { dataDir, privateKey, beforeLinks };
}

const runsTwice = (dataDir: string, url: string): CliError =>
  new CliError(
    exitCodes.error,
    `this node also runs at ${url}, from another copy of ${dataDir}`,
    'keep one copy: delete this one, or stop the other one and start this one again',
  );

function endBadly(error: Error, end: Shutdown, logger: ReturnType<typeof createLogger>): void {
  const reason = restarts.get(codeOf(error));
  if (reason !== undefined) return end.stop(reason);
  logger.fatal({ err: error }, 'the node cannot continue');
  const first = codeOf(error) === 'full' ? 'free the disk' : 'see the log above';
  return end.fail(new CliError(exitCodes.error, error.message, `${first}, then restart the node`, { cause: error }));
}

async function serveClients(
  node: Node,
  settings: NodeSettings,
  {
    dataDir,
    ...parts
  }: Pick<RunOptions, 'dataDir' | 'starting'> & Pick<ApiOptions, 'logger' | 'diagnostics' | 'crashes' | 'chaos' | 'onLeft' | 'onPromotion'>,
): ReturnType<typeof startApi> {
  const { httpHost, httpPort, httpAllowedOrigins, asksTokens, isOpen, hasOpenMetrics, isOperatorAdmin, isToy } = settings;
  // A node on a public address always requires its operator token.
  const token = isToy && isLoopback(httpHost) ? undefined : await operatorToken(dataDir);
  const allowedHosts = ownHostNames(settings, node.service.genesis().members, node.service.status().nodeId);
  const names = { allowedHosts, allowedOrigins: httpAllowedOrigins, ui: settings.ui };
  const tls = await readTls(dataDir, settings);
  if (tls === undefined && !isLoopback(httpHost))
    parts.logger.warn({ host: httpHost }, 'clients send their tokens unencrypted, unless a proxy speaks TLS: set http-tls-cert');
  if (isOperatorAdmin) parts.logger.warn({}, 'operator.token is an administrator: restart without operator-admin once you have a token');
  const where = { host: httpHost, port: httpPort, tls };
  const access = { asksTokens, isOpen, operatorToken: token, hasOpenMetrics, isOperatorAdmin };
  // Before the node is ready, because a script may use `--data-dir` at that moment.
  await noteClientPort(dataDir, settings, parts.starting, tls?.authority?.cert).catch(() => {});
  const api = await startApi(node.service, { ...where, ...names, ...parts, ...access }).catch((error: unknown) => {
    throw cannotListen(error, settings);
  });
  noteStarted({ agents: () => node.service.state().registry.size });
  const readAgain = () => readTls(dataDir, settings);
  const endRenewals = tls && followTls(tls, readAgain, (renewed) => api.renewTls(renewed), parts.logger);
  return {
    ...api,
    stop: () => {
      noteStopped();
      endRenewals?.();
      return api.stop();
    },
  };
}

/** Undefined on Linux without `/proc`. */
function memoryUsage(): NodeJS.MemoryUsage | undefined {
  try {
    return process.memoryUsage();
  } catch {
    return undefined;
  }
}

/** Facts about the process and its machine for a bug report. */
const processFacts = (): Readonly<Record<string, unknown>> => ({
  runtime: `Node.js ${process.version} on ${process.platform} ${process.arch}`,
  uptimeSeconds: Math.round(process.uptime()),
  memory: memoryUsage(),
  processors: availableParallelism(),
  machineMemory: totalmem(),
});

/** Shows the certificate of this node's client port to nodes that want one of their clients. */
const rosterSource =
  (dataDir: string, settings: NodeSettings, { clusterId }: Pick<Genesis, 'clusterId'>): AskRoster =>
  async (url, signal) =>
    askRoster(url, clusterId, signal, await readTls(dataDir, settings).catch(() => undefined));

/**
 * A member that was away while all others were replaced doesn't know any current member. After a move of all members,
 * none knows where the others are. `--join` names one.
 */
async function findMembers(node: Node, url: string, ask: AskRoster, signal: AbortSignal, logger: Logger): Promise<void> {
  const found = await ask(url, signal);
  // A founder without a log keeps asking, and has its own warning.
  if (found === undefined && node.foundingObjection !== undefined) return undefined;
  if (found === undefined)
    return logger.warn(
      { url },
      'no member of this cluster answers there; using the last known members. To join another cluster, start with an empty directory',
    );
  node.peers.hear(found, true);
  const known = node.peers.infoOf(found.by)?.http;
  if (known === undefined || (await ask(known, signal))?.by === found.by) return;
  logger.warn({ url, known }, 'this member has moved; dialling it at the host of --join');
  node.peers.dialAt(found.by, bareHostOf(url));
}

/**
 * Time limit for each part to stop. Together they take less than the 10 s that a daemon has. A part that hangs doesn't
 * keep the others from stopping.
 */
const stopMs = 4_500;
/** The same for a node that starts again in this process. It needs the lock, the store and the port. */
const restartMs = 60_000;

async function within(ms: number, job: Promise<unknown>): Promise<void> {
  const ended = new AbortController();
  await Promise.race([job, pause(ms, ended.signal)]).finally(() => ended.abort());
}

/** The errors that a new start mends, by their codes. */
const restarts = new Map([
  ['damaged', 'the store is damaged'],
  ['heap_full', "the heap has no room for the leader's state beside this node's own"],
]);
const isRestart = (reason: string | undefined): boolean => restarts.values().some((each) => each === reason);
const superseded = 'a promotion has ended this cluster';

/** The end of a daemon's life, whatever causes it. Only the first cause counts. */
class Shutdown {
  /** Resolves with the reason for a requested stop; rejects if the daemon can't continue. */
  readonly reached: Promise<string>;
  #stop: (reason: string) => void = () => {};
  #fail: (error: Error) => void = () => {};

  constructor({ interrupt, onStdinEnd }: Context, stopOnStdinEnd: boolean) {
    this.reached = new Promise((resolveWith, reject) => {
      this.#stop = resolveWith;
      this.#fail = reject;
      if (interrupt.aborted) resolveWith(String(interrupt.reason));
      interrupt.addEventListener('abort', () => resolveWith(String(interrupt.reason)), { once: true });
      if (stopOnStdinEnd) onStdinEnd(() => resolveWith('stdin ended'));
    });
    // Avoids an unhandled rejection while the node starts. The failure is reported once `reached` is awaited.
    this.reached.catch(() => {});
  }

  stop(reason: string): void {
    this.#stop(reason);
  }

  fail(error: Error): void {
    this.#fail(error);
  }
}

async function cannotStart(error: unknown, crashes: Crashes): Promise<never> {
  if (error instanceof CliError) throw error;
  const advice = adviceFor(error);
  // A port in use is no crash of the program.
  if (advice !== undefined) await crashes.noteStop();
  const why = messageOf(error).split('\n')[0]?.replace(/\.$/, '') ?? '';
  throw new CliError(exitCodes.error, why, advice, { cause: error });
}

function adviceFor(error: unknown): string | undefined {
  const code = codeOf(error);
  if (code === 'port_in_use' || code === 'EADDRINUSE') return 'stop what uses the port, or choose another with --peer-port';
  if (deniedCodes.has(code)) return asOwner;
  if (code === 'cannot_listen') return 'set --peer-host to an address of this machine, and --peer-port to a port that this user may open';
  return undefined;
}
