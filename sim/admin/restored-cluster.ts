import { defined } from '../../src/core/assert.ts';
import { agentId, type LogIndex, taskId } from '../../src/core/ids.ts';
import { writeFounding } from '../../src/node/disk/founding-writes.ts';
import type { NodeService } from '../../src/node/service.ts';
import { inspectSnapshot, loadSnapshot } from '../../src/node/disk/snapshot-file.ts';
import type { SessionCommand } from '../../src/state/commands.ts';
import type { Holding } from '../../src/state/holding.ts';
import type { CommandResult } from '../../src/state/results.ts';
import { lineOf } from '../../src/state/snapshot/snapshot.ts';
import type { SnapshotRecord } from '../../src/state/snapshot/snapshot-fields.ts';
import { ClusterState } from '../../src/state/state.ts';
import { submissionOf } from '../../src/state/submission.ts';
import { ElectionSafety } from '../invariants/elections.ts';
import { SameLogSameState } from '../invariants/state.ts';
import { calmPlan } from '../plan/plan.ts';
import type { OpenedDisk } from '../storage/simulated-disk.ts';
import { hold } from '../violation.ts';
import { startUnixMs } from '../world/machine-clock.ts';
import { useAgain } from '../world/still-usable.ts';
import { streams } from '../world/streams.ts';
import { World } from '../world/world.ts';
import { runMicrotasks } from '../clients/microtasks.ts';
import { beginAdminJob, sendInSession } from './jobs.ts';

export const backupsRestore = 'backups-restore';

/** A client's command, and the index of its answer. */
export interface Write {
  readonly sent: SessionCommand;
  readonly index: LogIndex;
}

export interface Saved {
  /** The bytes of the snapshot file. */
  readonly pieces: readonly Uint8Array[];
  /** The state in memory at the file's index. */
  readonly records: readonly SnapshotRecord[];
  /** Made before the save. */
  readonly write: Write;
}

/** The history of the old cluster after the save. */
export interface Aftermath {
  highestFence: number;
  readonly assignments: Holding[];
  lostWrite: Write | undefined;
}

const patienceUs = 30_000_000;
/** The kinds of records that a restore keeps as they are. */
const kept: ReadonlySet<unknown> = new Set(
  'key lock logbook task sibling purged orphan batch agent account session results idempotent queue routes schedule message mailbox reservation history erasure'.split(
    ' ',
  ),
);
/** It changes these, and drops all others. */
const changed: ReadonlySet<unknown> = new Set(['state', 'seat', 'secret', 'end']);

/** Founds a world from a snapshot file, and checks what docs/recovery.md promises of it. Then it grows. */
export function restoreAndUse(oldWorld: World, saved: Saved, aftermath: Aftermath): void {
  const old = ClusterState.restore(saved.records);
  const world = new World({
    seed: oldWorld.stream(streams.restored).below(2 ** 31),
    plan: { ...calmPlan, nodes: 3, founders: 1, storage: 'level', watch: 'off', stateVersion: old.version },
    onLine: (line) => oldWorld.trace.note(0, () => `restored: ${line}`),
  });
  // Most of the others need the log from its first entry on.
  world.observer.keepOnly([new ElectionSafety(), new SameLogSameState()]);
  for (const machine of world.machines) machine.jumpClock(old.ts - startUnixMs);
  finish(world, 'write its store', () => found(world, saved, old.ts));
  world.start();
  const founder = world.machine(0);
  runUntil(world, 'start', () => founder.isUp);
  const { service, replica } = defined(founder.process, 'the founder runs').node;
  compare(saved, old, replica.state, aftermath);
  runUntil(world, 'elect a leader', () => replica.isServing);
  finish(world, 'serve clients', async () => {
    await tryOldFences(service, old, aftermath);
    await tryOldSessions(service, old, saved.write, aftermath);
    await takeNewTask(service, aftermath);
  });
  world.wantMembers(world.indices);
  const isLevel = (node: number): boolean => world.replica(node)?.appliedIndex === replica.appliedIndex;
  const isGrown = ({ voters, outgoing } = replica.raft.configuration): boolean => voters.length === world.size && outgoing.length === 0;
  runUntil(world, 'grow', () => isGrown() && world.indices.every(isLevel));
  const hashes = new Set(world.indices.map((node) => world.replica(node)?.state.hash()));
  check(hashes.size === 1, () => 'gives its new members another state');
  useAgain(world, false);
  oldWorld.trace.event('restored', 0, world.trace.count);
}

const check = (condition: boolean, what: () => string): void => hold(condition, backupsRestore, () => `a restored cluster ${what()}`);

function runUntil(world: World, what: string, isDone: () => boolean): void {
  const untilUs = world.queue.nowUs + patienceUs;
  while (!isDone() && world.step(untilUs)) runMicrotasks();
  check(isDone(), () => `can't ${what}`);
}

function finish(world: World, what: string, job: () => Promise<void>): void {
  let isDone = false;
  beginAdminJob(world, () => job().then(() => (isDone = true)));
  runMicrotasks();
  runUntil(world, what, () => isDone);
}

async function* streamOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

/** Writes the first node's store in small chunks. Then the power fails. */
async function found(world: World, { pieces }: Saved, unixMs: number): Promise<void> {
  const { id, disk } = world.machine(0);
  const soon = (job: () => void): void => world.queue.after(1, job);
  const { store } = await new Promise<OpenedDisk>((resolve, reject) => disk.open({ later: soon, soon }, resolve, reject));
  const { history, historyTo } = await inspectSnapshot(streamOf(pieces));
  check(history !== undefined || historyTo === 0, () => `lacks the ${historyTo} records of its history`);
  await writeFounding(store, { clusterId: 'simulated', nodeId: id }, await loadSnapshot(streamOf(pieces)), { unixMs }, 1000);
  disk.crash();
}

function compare({ records }: Saved, old: ClusterState, state: ClusterState, { highestFence }: Aftermath): void {
  const wanted = records.filter(([kind]) => kept.has(kind)).map(lineOf);
  const present = [...state.snapshot()].filter(([kind]) => !changed.has(kind)).map(lineOf);
  for (let at = 0; at < Math.max(wanted.length, present.length); at++)
    check(wanted[at] === present[at], () => `has ${present[at]?.trim()} in place of ${wanted[at]?.trim()}`);
  check(state.version === old.version && state.ts === old.ts, () => `has state version ${state.version} and time ${state.ts}`);
  for (const { group, holder, fence } of old.seats.all()) {
    const seat = state.seats.get(group);
    const isKept = seat !== undefined && seat.holder === holder && seat.fence > Math.max(fence, highestFence);
    check(isKept, () => `gives the seat of ${holder} to ${seat?.holder} under fence ${seat?.fence}`);
  }
}

const codeOf = (result: CommandResult): string => (result.ok ? 'ok' : result.failure.code);

/** A task that was held at the save is still its agent's. No later fence of the old cluster counts. */
async function tryOldFences(service: NodeService, old: ClusterState, { assignments }: Aftermath): Promise<void> {
  const complete = async ({ task, fence }: Holding, ...wanted: readonly string[]): Promise<void> => {
    const code = codeOf(await service.submit({ op: 'CompleteTask', task, fence, result: '"restored"' }));
    check(wanted.includes(code), () => `answers ${code} to the result of ${task} under fence ${fence}`);
  };
  // As after any start, the founder requeues those that a node with its id had yet to deliver.
  const held = [...old.tasks.held()].filter(({ state, via }) => state !== 'cancelling' && via !== service.leader);
  await Promise.all([
    ...assignments.slice(0, 50).map((holding) => complete(holding, 'stale_fence', 'unknown_task')),
    ...held.map(({ id, fence }) => complete({ task: id, fence }, 'ok')),
  ]);
}

/** A repeat gets its first answer if the file has the session, and is never executed. */
async function tryOldSessions(service: NodeService, old: ClusterState, write: Write, { lostWrite }: Aftermath): Promise<void> {
  for (const { sent, index } of lostWrite === undefined ? [write] : [write, lostWrite]) {
    const result = await sendInSession(service, sent);
    const isRight = old.sessions.has(sent.session) ? result.index === index : codeOf(result) === 'session_expired';
    check(isRight, () => `answers ${codeOf(result)} at ${result.index} to a repeat of the write at ${index}`);
  }
}

async function takeNewTask(service: NodeService, { highestFence }: Aftermath): Promise<void> {
  const name = 'restored';
  const agent = agentId(name);
  // The old queues may be paused.
  const queue = name;
  await service.submit({ op: 'PutQueue', queue, patch: '{}', paused: false, who: undefined, reason: undefined });
  await service.submit(submissionOf(taskId(name), { type: name, payload: name, requires: [name], queue }, () => name));
  const usual = { swarms: [], concurrency: 1, weight: 1, labels: {}, ttlMs: 3000, role: undefined, group: undefined, node: 'n1' };
  const registered = await service.submit({ op: 'RegisterAgent', agent, capabilities: [name], ...usual });
  const generation = registered.ok && registered.value.kind === 'agent' ? registered.value.generation : 0;
  const [task] = await service.claim({ agent, generation, max: 1, waitMs: 2000, types: [name] });
  check(task !== undefined && task.fence > highestFence, () => `gives out fence ${task?.fence}, and the old one ${highestFence}`);
}
