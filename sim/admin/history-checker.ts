import { taskId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { overlapsOf } from '../../src/history/stretches.ts';
import type { Assembly } from '../../src/node/assembly.ts';
import { members } from '../../src/raft/configuration.ts';
import { submissionOf } from '../../src/state/submission.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { promiseOf } from '../../src/storage/routine.ts';
import type { HistoryRecord } from '../../src/tasks/history-records.ts';
import { HistoryIsOfTheLog, HistoryKeepsPace } from '../invariants/history.ts';
import { type Action, calmDisk, type Plan } from '../plan/plan.ts';
import { hold, refusalOf } from '../violation.ts';
import { leaderOf } from '../world/leader-of.ts';
import type { Machine } from '../world/machine.ts';
import { streams } from '../world/streams.ts';
import type { World } from '../world/world.ts';
import { readHistory, type HistoryQuery } from './history-reader.ts';
import { beginAdminJob, pause } from './jobs.ts';

const stepMs = 100;
/** An erasure that LevelDB has dropped is carried out by the next check of all blocks. */
const patienceMs = 90_000;

/** Faults that neither slow a node nor touch its data. */
const mildFaults: ReadonlySet<Action['kind']> = new Set(['archive', 'crash', 'kill', 'stop', 'split', 'cut', 'transfer', 'upgrade']);
/** After these, a node may hand out false records: the history tolerates no lies. */
const lies: ReadonlySet<Action['kind']> = new Set(['attack', 'twist', 'betray', 'rewrite']);

const ownPrefix = 'archived-';
const secretOf = (id: string): string => `secret of ${id}.`;

/** Uses and damages the history of a world, and checks it against the log. */
export class HistoryChecker {
  readonly #world: World;
  readonly #random: Random;
  readonly #ofTheLog = new HistoryIsOfTheLog();
  readonly #pace: HistoryKeepsPace | undefined;
  readonly #hasLiars: boolean;
  #tasks = 0;

  constructor(world: World, { steps, disk, work }: Plan) {
    this.#world = world;
    this.#random = world.stream(streams.historyChecker);
    this.#hasLiars = steps.some(({ action }) => lies.has(action.kind));
    const isQuick = disk.maxWriteUs <= calmDisk.maxWriteUs && (disk.byteUs ?? disk.snapshotMs ?? work) === undefined;
    this.#pace =
      isQuick && steps.every(({ action }) => mildFaults.has(action.kind)) ? new HistoryKeepsPace(() => world.queue.nowUs) : undefined;
    if (!this.#hasLiars) for (const invariant of [this.#ofTheLog, this.#pace ?? []].flat()) world.observer.add(invariant);
  }

  begin(targets: readonly Machine[], forMs: number): void {
    if (this.#hasLiars) return;
    const world = this.#world;
    world.trace.event('archive', targets[0]?.index ?? 0);
    const untilUs = world.queue.nowUs + 1000 * forMs;
    for (const { id } of targets) this.#pace?.excused.add(id);
    beginAdminJob(world, async () => {
      for (; world.queue.nowUs < untilUs && !world.isHealed; await pause(world, stepMs)) {
        for (const target of targets) this.#damage(target);
        const node = this.#pick(world.machines.flatMap(servingNode));
        if (node !== undefined)
          this.#act(node)
            .catch(refusalOf)
            .catch((error: unknown) => world.queue.fail(error));
      }
    });
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items[this.#random.below(items.length || 1)];
  }

  async #act(node: Assembly): Promise<unknown> {
    const { service, history, replica } = node;
    this.#pace?.checkGaps(replica.id, (await promiseOf(history.coverage())).gaps);
    const { records } = this.#ofTheLog;
    const draw = this.#random.below(100);
    const some = this.#pick(records);
    const own = this.#pick(records.filter(({ id }) => id.startsWith(ownPrefix)));
    if (draw < 8 || some === undefined) return draw < 20 && (await this.#submit(node));
    if (draw < 14) return own && (await service.submit({ op: 'EraseTasks', ids: [{ task: own.id }] }));
    if (draw < 16) return await service.submit({ op: 'PutHistory', keepMs: undefined, floorTs: records[some.position >> 3]?.ts });
    if (draw >= 90) return own && (await this.#review(node, own));
    const queries: readonly HistoryQuery[] = [
      { id: some.id },
      { id: (own ?? some).id },
      { state: 'dead' },
      { state: 'expired' },
      { since: some.ts },
    ];
    return draw < 60 && (await readHistory(node, this.#pick(queries) ?? {}, this.#random, this.#ofTheLog));
  }

  /** Submits large tasks that no agent can do. One `Tick` ends them all, so that blocks end within a command. */
  #submit({ service }: Assembly): Promise<unknown> {
    const ids = Array.from({ length: 1 + this.#random.below(4) }, () => taskId(`${ownPrefix}${this.#tasks++}`));
    const bodyOf = (id: string) => ({ type: 'archived', requires: ['archive'], deadlineMs: 100, payload: secretOf(id).padEnd(600) });
    return Promise.all(ids.map((id) => service.submit(submissionOf(id, bodyOf(id), () => id))));
  }

  /** The reason has the task's secret, so an erasure must remove the review too. */
  #review({ service }: Assembly, { id, createdIndex, queue }: HistoryRecord): Promise<unknown> {
    const change = { task: id, createdIndex, queue, swarm: undefined, commit: 'c', author: undefined };
    return service.submit({ op: 'ReviewChange', ...change, verdict: 'rejected', who: undefined, reason: secretOf(id), revisions: [] });
  }

  #damage(machine: Machine): void {
    const { historyDisk: disk, replica } = machine;
    const world = this.#world;
    const random = this.#random;
    // A state that is damaged anyway makes false records too, as long as no other node would copy them.
    if (machine.hasCorruptState && replica !== undefined && world.counts.crashes + world.network.lost === 0)
      for (const task of replica.state.tasks)
        if (task.type === 'archived' && task.state === 'pending') replica.state.tasks.move(task, { error: 'false' });
    if (disk.fault !== 'none' || random.below(machine.isUp ? 30 : 4) > 0) return;
    disk.wasHarmed = true;
    const draw = random.below(6);
    if (draw < 2) disk.flip(random);
    else if (!machine.isUp && draw < 5) disk.dropWrite(random);
    else disk.fault = machine.isUp ? (draw < 4 ? 'full' : 'hung') : 'broken';
    if (disk.fault !== 'none') world.queue.after(1000 * random.below(9000), () => disk.mend());
  }

  /** Checks the history of a cluster that has healed. */
  end(): void {
    const leader = leaderOf(this.#world);
    if (this.#hasLiars || leader === undefined || leader.state.version < floorVersion) return;
    const machines = this.#world.machines.filter(({ id }) => members(leader.raft.configuration).includes(id));
    for (const { historyDisk } of machines) historyDisk.mend();
    this.#await('history-heals', () => lackIn(machines.flatMap(servingNode)));
    const nodes = machines.flatMap(servingNode);
    this.#finish(() => Promise.all(nodes.map((node) => readHistory(node, {}, this.#random, this.#ofTheLog).catch(refusalOf))));
    this.#await('erasures-reach-the-disks', () =>
      machines.map((machine) => this.#remainsAt(machine)).find((remains) => remains !== undefined),
    );
    if (this.#pace !== undefined) this.#tryToRemove(nodes);
  }

  #remainsAt({ id, historyDisk, replica }: Machine): string | undefined {
    if (replica !== undefined && replica.raft.status().firstIndex <= replica.state.history.erasedIndex) return `${id} has kept its log`;
    const files = historyDisk.contents.map((bytes) => new TextDecoder().decode(bytes)).join();
    const task = [...this.#ofTheLog.erased.ids].find((each) => files.includes(secretOf(each)));
    return task && `the history of ${id} still has the payload of ${task}`;
  }

  /** A voter that has just lost its history must not let a node that has it be removed. */
  #tryToRemove([voter, other]: readonly Assembly[]): void {
    if (voter === undefined || other === undefined || !voter.replica.raft.configuration.voters.includes(voter.replica.id)) return;
    this.#world.noteFault(0);
    voter.history.onWrongState();
    if (lackIn([voter, other], 'gaps') === undefined) return;
    this.#finish(async () => {
      const refusal = await voter.service.history.checkLeaving(other.replica.id).catch(refusalOf);
      hold(
        refusal !== undefined,
        'sources-stay',
        () => `${other.replica.id} may be removed, although ${voter.replica.id} needs its history`,
      );
    });
  }

  #finish(job: () => Promise<unknown>): void {
    let flaw: string | undefined = 'a read is not answered';
    beginAdminJob(this.#world, () => job().then(() => (flaw = undefined)));
    this.#await('history-heals', () => flaw);
  }

  /** Runs the world until there is no flaw. */
  #await(invariant: string, flawNow: () => string | undefined): void {
    const { queue } = this.#world;
    const lateUs = queue.nowUs + 1000 * patienceMs;
    while (flawNow() !== undefined && queue.nowUs < lateUs) this.#world.runUntil(queue.nowUs + 250_000);
    hold(flawNow() === undefined, invariant, () => `${patienceMs / 1000} s after the faults, ${flawNow()}`);
  }
}

/** The machine's node, if clients may use it and its release has a history. */
export const servingNode = ({ process, isPaused, isRewritten }: Machine): readonly Assembly[] =>
  process === undefined || isPaused || isRewritten || !('history' in process.node) ? [] : [process.node];

/** Names a node that lacks records which another one has, or that can't write. */
function lackIn(nodes: readonly Assembly[], only?: 'gaps'): string | undefined {
  const covered = nodes.flatMap(({ history }) => history.status().covered);
  for (const { history, replica } of nodes) {
    const { gaps, trouble } = history.status();
    if (overlapsOf(gaps, covered).length > 0) return `${replica.id} lacks records that another node has`;
    if (trouble !== undefined && only === undefined) return `${replica.id} can't write its history: ${trouble}`;
  }
  return undefined;
}
