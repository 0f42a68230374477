import type { NodeId } from '../../src/core/ids.ts';
import type { Split } from '../../src/partition/split-history.ts';
import { members } from '../../src/raft/configuration.ts';
import { jointVote } from '../../src/raft/quorum.ts';
import { listening } from '../world/expectations.ts';
import type { World } from '../world/world.ts';
import type { Episode, ToldFault } from './story.ts';

/** Nodes may notice a short fault only this long after its end. */
const aftermathMs = 500;

/** An episode that is being measured. It only reads the world, so a run is the same with and without it. */
export class OpenEpisode {
  readonly #world: World;
  readonly #names: readonly string[];
  readonly #faults: [ToldFault, ...ToldFault[]];
  readonly #leaderBefore: string | undefined;
  readonly #leadersAfter: { readonly node: string; readonly atMs: number }[] = [];
  /** The last record of each node's history that had ended before the first fault. */
  readonly #earlier: ReadonlySet<Split>;
  readonly #records = new Set<Split>();
  #term: number;
  #faultsEndMs: number;
  #lookedMs: number;
  #serving: readonly number[] = [];
  #isPaused = false;
  #pausedMs = 0;
  #detectedMs: number | undefined;

  /** @param before the leader before the fault, and its term. */
  constructor(world: World, names: readonly string[], fault: ToldFault, before: Leadership | undefined) {
    this.#world = world;
    this.#names = names;
    this.#faults = [fault];
    this.#leaderBefore = before && names[before.node];
    this.#term = before?.term ?? 0;
    this.#faultsEndMs = fault.atMs + fault.forMs;
    this.#lookedMs = fault.atMs;
    this.#earlier = new Set(this.#lastRecords().filter(({ endMs }) => endMs !== undefined));
  }

  add(fault: ToldFault): void {
    this.#faults.push(fault);
    this.#faultsEndMs = Math.max(this.#faultsEndMs, fault.atMs + fault.forMs);
  }

  look(nowMs: number): void {
    if (this.#isPaused) this.#pausedMs += nowMs - this.#lookedMs;
    const serving = servingNodes(this.#world);
    this.#isPaused = serving.length === 0;
    this.#lookedMs = nowMs;
    if (nowMs < this.#faultsEndMs || nowMs === this.#faults.at(-1)?.atMs) this.#serving = serving;
    const leader = leadershipIn(this.#world);
    if (leader !== undefined && leader.term > this.#term) {
      this.#term = leader.term;
      this.#leadersAfter.push({ node: this.#names[leader.node] ?? '', atMs: Math.round(nowMs) });
    }
    for (const split of this.#lastRecords()) if (!this.#earlier.has(split)) this.#records.add(split);
    if (this.#records.size > 0) this.#detectedMs ??= nowMs;
  }

  /** True if the faults have ended, writes go on, and all members are up and have finished their heals. */
  get isHealed(): boolean {
    const { leader, machines } = this.#world;
    const configuration = leader === undefined ? undefined : this.#world.replica(leader)?.raft.configuration;
    if (this.#lookedMs < this.#faultsEndMs || this.#isPaused || configuration === undefined) return false;
    return machines
      .filter(({ id }) => members(configuration).includes(id))
      .every(({ process, standing = 'healthy' }) => process?.node.partition.protocol.isHealing === false && standing === 'healthy');
  }

  /** True if no later event can belong to the episode. */
  get isOver(): boolean {
    return this.#lookedMs >= this.#faultsEndMs + aftermathMs && this.isHealed;
  }

  get episode(): Episode {
    const records = [...this.#records];
    const record = records.findLast(({ report }) => report !== undefined) ?? records.find((each) => each.class === 'simplex') ?? records[0];
    const report = record?.report;
    const { isHealed } = this;
    return {
      faults: this.#faults,
      leaderBefore: this.#leaderBefore,
      leadersAfter: this.#leadersAfter,
      serving: this.#serving.map((node) => this.#names[node] ?? ''),
      writesPausedMs: Math.round(this.#pausedMs),
      detected: record && {
        afterMs: Math.round((this.#detectedMs ?? 0) - this.#faults[0].atMs),
        class: record.class,
        sides: record.sides.map((side) => this.#namesOf(side)),
      },
      healed:
        report === undefined || !isHealed
          ? undefined
          : { durationMs: Math.round(report.durationMs), raft: report.raft, gossip: report.gossip, tasks: report.tasks },
      isOver: isHealed,
    };
  }

  #namesOf(ids: readonly NodeId[]): string[] {
    return this.#world.machines.flatMap(({ id, index }) => (ids.includes(id) ? (this.#names[index] ?? []) : []));
  }

  /** An earlier build also keeps records without a class. */
  #lastRecords(): Split[] {
    const last = this.#world.machines.flatMap(({ process }) => process?.node.partition.protocol.history.splits.at(-1) ?? []);
    return last.filter((split) => split.class !== 'none');
  }
}

export interface Leadership {
  readonly node: number;
  readonly term: number;
}

export function leadershipIn(world: World): Leadership | undefined {
  const { leader } = world;
  return leader === undefined ? undefined : { node: leader, term: world.replica(leader)?.raft.term ?? 0 };
}

/**
 * The nodes that can take a write now: they exchange frames with a leader that does so with a majority. A leader that
 * is cut off believes for a while that it leads, which helps no client.
 */
function servingNodes(world: World): readonly number[] {
  const { leader, indices } = world;
  const own = leader === undefined ? undefined : listening(world, leader);
  if (leader === undefined || own === undefined) return [];
  const followers = indices.filter(
    (node) => listening(world, node)?.raft.leader === own.id && arrives(world, leader, node) && arrives(world, node, leader),
  );
  const hasMajority = jointVote(own.raft.configuration, (id) => followers.some((node) => world.machine(node).id === id)) === 'won';
  return hasMajority ? followers.filter((node) => world.replica(node)?.requests.isMinority === false) : [];
}

/** True if the link works, or if the sender has noticed its loss and has a relay that works. */
function arrives(world: World, from: number, to: number): boolean {
  const { network, indices } = world;
  if (network.isOpen(from, to)) return true;
  const graph = world.machine(from).process?.node.partition.protocol.view?.graph;
  const isUp = (a: number, b: number): boolean => graph?.isUp(world.machine(a).id, world.machine(b).id) === true;
  const isRelay = (via: number): boolean =>
    isUp(from, via) && isUp(via, to) && listening(world, via) !== undefined && network.isOpen(from, via) && network.isOpen(via, to);
  return !isUp(from, to) && indices.some(isRelay);
}
