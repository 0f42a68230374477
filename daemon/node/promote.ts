import { randomUUID } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { continueHistory, type Genesis, guardsMembership, type HistoryRecord, readStoredLog, type StoppedLog } from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import { flawOfSignatures, type PromotionRequest, sealBytes } from '../../src/verify/promotion.ts';
import { CliError, exitCodes, interrupted, usageError } from '../cli/errors.ts';
import { member } from './genesis.ts';
import { checkInPlace, damagedInVolume, supersededFile, wayBack } from './moved-aside.ts';
import { checkRecovered, clusterOf, finishRecovery, onStopped, readNode, replaceCluster } from './new-cluster.ts';
import { askMembers, lastMembers, nodesIn, promotedAlready, refusalOf } from './promotion-guard.ts';
import { checkInTime, readSigner } from './recovery-keys.ts';
import { readRoster, rosterFile } from './roster.ts';
import { addressesIn, reachOf, readSuperseded } from './succession.ts';

interface Plan {
  readonly dataDir: string;
  /** Promote the node although another has more, or may have. */
  readonly force: boolean;
  readonly earlierRecoveries?: number | undefined;
  readonly signal: AbortSignal;
}

/** Where a log ends. */
export interface LogEnd extends Omit<StoppedLog, 'state' | 'voters'> {
  /** Damaged stores that a start has moved aside. They may hold what the node has not received again. */
  readonly aside?: readonly string[];
  /** The same for the members that run. */
  readonly others?: readonly { readonly name: string; readonly term: number; readonly index: number }[];
}

export interface Recovery {
  readonly genesis: Genesis;
  /** Path of the old store, which is kept. */
  readonly kept: string;
  /** End of the old log, and the time of its last command; absent if this run only completed an interrupted one. */
  readonly end?: LogEnd;
  readonly lastWriteMs?: number;
}

/** The stopped node, with the members that it knew last. */
async function survivorOf({ dataDir, signal }: Plan, log?: StoppedLog) {
  const { genesis, nodeId, settings } = await readNode(dataDir);
  // The list of members may be lost.
  const listed = await readRoster(join(dataDir, rosterFile)).catch(() => undefined);
  const isListDamaged = listed === undefined && (await isThere(join(dataDir, rosterFile)));
  const members = lastMembers(genesis, listed, log);
  return { genesis, nodeId, members, listed, isListDamaged, ask: () => askMembers(members, nodeId, reachOf(dataDir, settings, signal)) };
}

/** @throws CliError; StorageError when the store is in use or damaged. */
async function readLog({ dataDir }: Plan, records?: HistoryRecord[]): Promise<StoppedLog> {
  const { genesis, nodeId } = await readNode(dataDir);
  await checkRecovered(dataDir, genesis);
  await checkInPlace(dataDir);
  return await readStoredLog({ dataDir, genesis, nodeId }, records);
}

const endOf = ({ state: _state, voters: _voters, commitIndex: _commitIndex, ...end }: StoppedLog): LogEnd => end;

/** @throws CliError if the other members show that this node must not be promoted. */
export async function checkLost(plan: Plan, end?: StoppedLog): Promise<void> {
  const { dataDir, force, signal } = plan;
  if (!force && (await isThere(join(dataDir, supersededFile)))) throw promotedAlready(await readSuperseded(dataDir));
  const survivor = await survivorOf(plan, end);
  const refusal = refusalOf({ ...survivor, end, force }, await survivor.ask());
  // After an interrupt, all members look silent.
  if (signal.aborted) throw interrupted();
  if (refusal !== undefined) throw refusal;
}

/** Where the log of a stopped node ends. @throws CliError; StorageError when the store is in use or damaged. */
export const endOfLog = (plan: Plan): Promise<LogEnd> =>
  onStopped(plan.dataDir, async () => {
    const { dataDir } = plan;
    const log = await readLog(plan);
    const { genesis, ask } = await survivorOf(plan, log);
    const end = endOf(log);
    const aside = end.isIncomplete ? await movedAside(dataDir) : [];
    const others = nodesIn(await ask(), genesis.clusterId).map(({ name, logEnd }) => ({ name, ...logEnd }));
    return { ...end, ...(aside.length > 0 && { aside }), ...(others.length > 0 && { others }) };
  });

async function movedAside(dataDir: string): Promise<readonly string[]> {
  if (await isThere(join(dataDir, damagedInVolume))) return [damagedInVolume];
  return (await readdir(dataDir)).filter((name) => name.startsWith('store.damaged-'));
}

/** Reads the log and passes the guard. `facts` are the fields of a request that must still be true when it is used. */
async function prepare(plan: Plan, records?: HistoryRecord[]) {
  const { dataDir } = plan;
  const log = await readLog(plan, records);
  const { genesis, nodeId, members, listed } = await survivorOf(plan, log);
  const { state } = log;
  const end = endOf(log);
  if (end.index === 0) {
    const aside = await movedAside(dataDir);
    const older = aside.length === 0 ? '' : `, or ${wayBack(aside)} and run this again`;
    throw new CliError(exitCodes.error, `the store in ${dataDir} is empty`, `recover another node, or restore a snapshot file${older}`);
  }
  // A founder may have moved since. A dishonest member may have changed the address in the log to any text.
  const known = [...(listed?.members ?? []), ...state.members.all(), ...genesis.members];
  const isSound = ({ http, peer }: (typeof known)[number]): boolean =>
    addressesIn([http]).length > 0 && member.shape.peer.safeParse(peer).success;
  const own = known.find((one) => one.nodeId === nodeId && isSound(one));
  if (own === undefined)
    throw new CliError(exitCodes.error, `the key in ${dataDir} does not belong to a member of the cluster`, 'restore the key');
  await checkLost(plan, log);
  const { name, http, peer, labels } = own;
  const facts = { oldCluster: genesis.clusterId, epoch: [...state.epochs.all()].length, nodeId, http, term: end.term, index: end.index };
  const oldMembers = addressesIn([...members, ...state.members.all()].flatMap((one) => (one.nodeId === nodeId ? [] : one.http)));
  return { genesis, state, end, facts, oldMembers, founder: { nodeId, name, http, peer, ...(labels && { labels }) } };
}

/** The request for the persons with recovery keys. Changes nothing. @throws CliError; StorageError */
export const requestPromotion = (plan: Plan, validForMs: number) =>
  onStopped(plan.dataDir, async () => {
    if ((await readNode(plan.dataDir)).genesis.recovery === undefined)
      throw usageError('the genesis of this cluster has no recovery keys, so no one can sign', 'leave out --request');
    const { facts, end, state } = await prepare(plan);
    const request: PromotionRequest = { ...facts, newCluster: randomUUID(), notAfterMs: Date.now() + validForMs, signatures: [] };
    return { request, end, lastWriteMs: state.ts };
  });

/**
 * Makes a stopped node the only voter of a new cluster with its state. This is the way back after a permanent loss of
 * the majority. The new cluster has its own id, so nodes of the old one can't connect to it. The old store is kept.
 *
 * @throws CliError; StorageError if the store is in use or damaged.
 */
export const promoteNode = (plan: Plan, signed: PromotionRequest | undefined): Promise<Recovery> =>
  onStopped(plan.dataDir, async () => {
    const { dataDir } = plan;
    const present = (await readNode(dataDir)).genesis;
    const kept = await finishRecovery(dataDir, present);
    if (kept !== undefined) return { genesis: present, kept };
    if (signed?.newCluster === present.clusterId)
      throw new CliError(
        exitCodes.conflict,
        `this request was carried out already: the node is in cluster ${present.clusterId}; nothing was changed`,
        `run \`quorate start --data-dir ${dataDir}\``,
      );
    const records: HistoryRecord[] = [];
    const { genesis, state, end, facts, oldMembers, founder } = await prepare(plan, records);
    const { recovery, cell, promotions = [] } = genesis;
    const atMs = Date.now();
    if (signed !== undefined) checkSigned(signed, facts, genesis, atMs);
    const request = signed ?? { ...facts, newCluster: randomUUID(), notAfterMs: atMs, signatures: [] };
    const seal = (await readSigner(join(dataDir, 'key'))).sign(sealBytes(request, atMs));
    const next: Genesis = {
      ...clusterOf(founder, guardsMembership(genesis)),
      ...(cell && { cell }),
      ...(recovery && { recovery }),
      clusterId: request.newCluster,
      promotions: [...promotions, { ...request, atMs, seal, oldMembers }],
    };
    const old = await replaceCluster(dataDir, next, { state, index: end.index }, plan.earlierRecoveries);
    // A broken history must not hold up the cluster. The node reports what it lacks as a gap.
    if (state.history.to > 0)
      await continueHistory({ dataDir, clusterId: next.clusterId, formerId: genesis.clusterId }, records, state.history.to).catch(() => {});
    return { genesis: next, kept: old, end, lastWriteMs: state.ts };
  });

/** @throws CliError unless enough persons have signed for this node as it is now. */
function checkSigned(signed: PromotionRequest, facts: Partial<PromotionRequest>, { recovery }: Genesis, nowMs: number): void {
  const said = new Map<string, unknown>(Object.entries(signed));
  const [field, value] = Object.entries<unknown>(facts).find(([name, fact]) => said.get(name) !== fact) ?? [];
  if (field !== undefined)
    throw new CliError(
      exitCodes.denied,
      `the request has ${field} ${String(said.get(field))}, but this node has ${String(value)}; nothing was changed`,
      'make a new request with --request, and leave the node stopped',
    );
  checkInTime(signed, nowMs);
  const flaw = flawOfSignatures(signed, recovery);
  if (flaw === undefined) return;
  const next = 'have it signed with `quorate dr sign`; if too few keys are left, leave out --signed';
  throw new CliError(exitCodes.denied, `${flaw}; nothing was changed`, next);
}
