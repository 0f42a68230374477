import type { NodeId, Term } from '../../../src/core/ids.ts';
import { Assembly } from '../../../src/node/assembly.ts';
import type { Split } from '../../../src/partition/split-history.ts';
import type { Invariant, NodeView } from '../../invariants/invariant.ts';
import { type Action, isUsual, type Plan } from '../../plan/plan.ts';
import { hold } from '../../violation.ts';
import type { Machine } from '../machine.ts';
import type { LinkedWorld } from './links-are-known.ts';

const lookUs = 20_000;
/** A leader is known to all nodes so long after its election. */
const knownUs = 500_000;
/** A node knows when it last heard the others, but not when the fault began or ended. */
const toleranceMs = 400;

const plainFaults: ReadonlySet<Action['kind']> = new Set(['split', 'crash', 'kill']);

/** The true course, from the first fault in a calm cluster on. */
interface Episode {
  readonly faults: number;
  readonly leader: NodeId;
  readonly term: Term;
  /** For each node, the time in which it could take no writes. */
  readonly pausedUs: number[];
  /** The processes at the fault. A later one has not seen its beginning. */
  readonly processes: ReadonlySet<Machine['process']>;
  /** The records that nodes had before, and those that are checked. */
  readonly known: Set<Split>;
}

/**
 * The record of a single split or crash says what the simulator has done (docs/internals/network.md, "Healing"): it
 * names the leader before the fault and the one after it, and the time in which its node could take no writes.
 */
export class SplitRecordsAreTrue implements Invariant {
  readonly name = 'split-records-are-true';
  readonly #world: LinkedWorld;
  readonly #isPlain: boolean;
  readonly #leaders = new Map<Term, NodeId>();
  #electedUs = 0;
  #lookedUs = 0;
  /** The last look, if the cluster was calm at it. */
  #calm: Omit<Episode, 'pausedUs'> | undefined;
  #episode: Episode | undefined;

  constructor(world: LinkedWorld, plan: Plan) {
    const { network, disk, steps, nodes, founders } = plan;
    const isQuick = Math.max(network.maxDelayUs, disk.maxWriteUs) <= 20_000 && network.lossChance + network.tailChance === 0;
    const hasPlainFaults = steps.length > 0 && steps.every(({ action }) => plainFaults.has(action.kind));
    this.#world = world;
    this.#isPlain = isQuick && hasPlainFaults && isUsual(plan) && founders === nodes && plan.watch !== 'off' && plan.work === undefined;
  }

  onElected({ id, replica }: NodeView): void {
    this.#leaders.set(replica.raft.term, id);
    this.#electedUs = this.#world.queue.nowUs;
  }

  afterTurn(): void {
    const { queue, machines, network, counts } = this.#world;
    const passedUs = queue.nowUs - this.#lookedUs;
    if (!this.#isPlain || passedUs < lookUs) return;
    this.#lookedUs = queue.nowUs;
    // The processes of an earlier build keep other records.
    if (machines.some(({ process }) => process !== undefined && !(process.node instanceof Assembly))) return;
    const faults = network.faultsBegun + counts.crashes;
    // A further fault belongs to no episode, because records may join it with the first.
    if (faults !== this.#episode?.faults) this.#episode = this.#episodeAt(faults);
    this.#calm = this.#calmAt(faults);
    const episode = this.#episode;
    if (episode === undefined) return;
    for (const machine of machines) {
      if (!this.#canWrite(machine)) episode.pausedUs[machine.index] = (episode.pausedUs[machine.index] ?? 0) + passedUs;
      const split = lastSplitOf(machine);
      if (split?.report === undefined || episode.known.has(split) || !episode.processes.has(machine.process)) continue;
      episode.known.add(split);
      this.#check(machine, split, episode);
    }
  }

  #episodeAt(faults: number): Episode | undefined {
    const calm = this.#calm;
    return calm === undefined || calm.faults === faults ? undefined : { ...calm, faults, pausedUs: [] };
  }

  #calmAt(faults: number) {
    const { machines, leader } = this.#world;
    const raft = machines[leader ?? -1]?.process?.node.replica.raft;
    const isWhole = machines.every((machine) => this.#canWrite(machine) && machine.process?.node.partition.protocol.isSettled === true);
    if (raft?.leader === undefined || !isWhole || this.#lookedUs - this.#electedUs < knownUs) return undefined;
    const known = new Set(machines.flatMap((machine) => lastSplitOf(machine) ?? []));
    return { faults, leader: raft.leader, term: raft.term, processes: new Set(machines.map(({ process }) => process)), known };
  }

  /** True if the node follows the true leader, and that one reaches it and a majority. */
  #canWrite({ index }: Machine): boolean {
    const { machines, network, leader } = this.#world;
    if (leader === undefined) return false;
    const followers = machines.filter(
      ({ index: node, process }) => process?.node.replica.raft.leader === machines[leader]?.id && network.isOpen(leader, node),
    );
    return 2 * followers.length > machines.length && followers.some((machine) => machine.index === index);
  }

  #check({ id, index }: Machine, { report, writesPausedMs }: Split, { leader, term, pausedUs }: Episode): void {
    if (report === undefined) return;
    const { leaderBefore, termBefore, leaderAfter, termAfter } = report;
    hold(
      leaderBefore === leader && termBefore === term && this.#leaders.get(termAfter) === leaderAfter,
      this.name,
      () => `${id} reports ${leaderBefore} in term ${termBefore} and ${leaderAfter} in term ${termAfter}, but ${leader} led term ${term}`,
    );
    const trueMs = (pausedUs[index] ?? 0) / 1000;
    hold(
      Math.abs(writesPausedMs - trueMs) <= toleranceMs,
      this.name,
      () => `${id} reports that its writes paused for ${writesPausedMs} ms, but they paused for ${Math.round(trueMs)} ms`,
    );
  }
}

const lastSplitOf = ({ process }: Machine): Split | undefined => process?.node.partition.protocol.history.splits.at(-1);
