import { calmPlan } from '../../../sim/plan/plan.ts';
import { GatedWorld } from '../../../sim/world/gated-world.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import { isJoint, members } from '../../../src/raft/configuration.ts';
import type { MemberChange } from '../../../src/raft/configuration-change.ts';
import { Raft } from '../../../src/raft/raft.ts';
import type { Replica } from '../../../src/replica/replica.ts';

/** A small cluster whose members change, with faults at the steps of each change. The seed decides everything. */
export class BrokenChanges {
  readonly world: GatedWorld;
  readonly #story: string[] = [];
  readonly #random: SeededRandom;
  readonly #founders: number;
  /** The end of each leader's log when it was first seen after the faults. */
  readonly #written = new Map<string, number>();
  readonly #struck = new Set<Machine>();
  #writes = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    const nodes = Math.min(5, 2 + this.#random.below(6));
    this.#founders = Math.max(1, Math.min(nodes - this.#random.below(3), this.#oneIn(2) ? 3 : 5));
    this.world = new GatedWorld({ seed, plan: { ...calmPlan, nodes, founders: this.#founders, watch: 'off', hasGates: true } });
    this.world.noteFault(1e6);
    this.#story.push(`${this.#founders} founders of ${nodes}`);
  }

  /** Returns what stays undone after the faults although the living could do it, and how it came about. */
  run(): string | undefined {
    const { world } = this;
    this.#found();
    this.#change();
    if (this.#oneIn(3)) this.#change();
    this.#heal();
    if (world.until(8000, () => this.#undone() === undefined)) return undefined;
    const undone = [this.#undone(), ...this.#story, ...world.machines.map((machine) => this.#shown(machine))].join('\n');
    if (world.machines.every(({ isUp }) => isUp)) return undone;
    // A change that was in flight may need the dead. Then open gates don't help either.
    world.gates = 'open';
    return world.until(5000, () => this.#undone() === undefined) ? undone : undefined;
  }

  get #leader(): Replica | undefined {
    return this.world.leader === undefined ? undefined : this.world.replica(this.world.leader);
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #any(): Machine {
    return this.world.machine(this.#random.below(this.world.size));
  }

  /** The others join as learners, each with the leader's roster. */
  #found(): void {
    const { world } = this;
    for (const machine of world.machines.slice(0, this.#founders)) machine.start();
    world.until(5000, () => this.#undone() === undefined);
    const away = this.#any();
    if (this.#founders > 2 && away.index < this.#founders && away.index !== world.leader && this.#oneIn(2)) this.#isolate(away);
    for (const machine of world.machines.slice(this.#founders)) {
      const { id } = machine;
      const member = { nodeId: id, name: id, http: `http://${id}:7401`, peer: `${id}:7400`, promote: false };
      this.#leader?.requests.submit({ op: 'PutMember', member }, undefined, 1000, () => {});
      world.until(1000, () => this.#leader?.state.members.get(id) !== undefined);
      this.#propose([{ type: 'add-learner', node: id }]);
      world.until(1000, () => this.#leader?.raft.configuration.learners.includes(id) === true);
      machine.disk.files.roster = world.machine(world.leader ?? 0).process?.node.peers.answer('join').roster;
      machine.start();
      world.until(300, () => false);
    }
  }

  /** Past the leader's checks of who is reachable, since a fault may come right after them. */
  #propose(changes: readonly MemberChange[]): void {
    raftOf(this.#leader)?.proposeConfigChange({ transition: 'auto', context: '', changes });
    this.#write();
  }

  #write(): void {
    this.#leader?.requests.submit({ op: 'PutKey', key: 'a', value: `${this.#writes++}`, ifVersion: undefined }, undefined, 1000, () => {});
  }

  #change(): void {
    const { world } = this;
    world.until(1500, () => pendingAt(this.#leader) === 0);
    const configuration = this.#leader?.raft.configuration;
    if (configuration === undefined || isJoint(configuration) || members(configuration).length === 1) return;
    const changes = members(configuration).flatMap((node): MemberChange[] => {
      if (!configuration.voters.includes(node)) return this.#oneIn(8) ? [] : [{ type: this.#oneIn(10) ? 'remove' : 'add-voter', node }];
      return this.#oneIn(3) ? [] : [{ type: this.#oneIn(6) ? 'add-learner' : 'remove', node }];
    });
    const stays = configuration.voters.some((voter) => changes.every(({ node }) => node !== voter));
    if (changes.length === 0 || !(stays || changes.some(({ type }) => type === 'add-voter'))) return this.#change();
    this.#story.push(`${this.#leader?.id} proposes ${changes.map(({ type, node }) => `${type} ${node}`).join(', ')}`);
    const away = world.machine(this.#random.below(this.#oneIn(4) ? world.size : this.#founders));
    if (away.index !== world.leader && this.#struck.size === 0) this.#isolate(away);
    const leader = world.machine(world.leader ?? 0);
    this.#propose(changes);
    if (this.#oneIn(3)) this.#strikeAtSteps();
    else this.#strikeAtCommit(leader);
    if (this.#oneIn(2)) for (const machine of world.machines) machine.start();
  }

  /** The leader alone learns that a step is committed. It has the longest log, and crashes before it saves the commit. */
  #strikeAtCommit(leader: Machine): void {
    const { world } = this;
    const nextStep = (): void => {
      const before = leader.replica?.raft.configuration;
      world.until(100, () => leader.replica?.raft.configuration !== before);
    };
    if (!this.#oneIn(4)) nextStep();
    if (!world.until(20, () => (pendingAt(leader.replica) ?? 0) > 0)) return;
    const others = world.indices.filter((index) => index !== leader.index);
    for (const other of others) world.clog(other, leader.index, true);
    world.until(20, () => false);
    for (const other of others) if (!this.#oneIn(6)) world.cut(leader.index, other);
    if (!this.#oneIn(4)) this.#write();
    world.until(20, () => false);
    for (const other of others) world.clog(other, leader.index, false);
    nextStep();
    world.until(this.#oneIn(4) ? 20 : 0, () => false);
    this.#crash(leader);
  }

  /** Crashes and cuts within milliseconds of any step of any node. */
  #strikeAtSteps(): void {
    const { world } = this;
    const steps = world.machines.map(stepOf);
    const rarity = 2 + this.#random.below(6);
    world.until(this.#oneIn(3) ? 1500 : 150, () => {
      for (const machine of world.machines) {
        if (steps[machine.index] === stepOf(machine)) continue;
        steps[machine.index] = stepOf(machine);
        if (this.#oneIn(2)) this.#write();
        if (this.#oneIn(rarity)) world.queue.after(this.#random.below(this.#oneIn(2) ? 50 : 3000), () => this.#strike(machine));
      }
      return false;
    });
  }

  #strike(machine: Machine): void {
    if (this.world.isHealed) return;
    const kind = this.#random.below(6);
    if (kind === 0) return this.#isolate(machine);
    if (kind === 1) return this.world.cut(machine.index, this.#any().index);
    if (kind === 2) this.#isolate(machine);
    this.#crash(machine);
  }

  #crash(machine: Machine): void {
    this.#story.push(`${machine.id} crashes at ${stepOf(machine)}`);
    this.#struck.add(machine);
    machine.crash();
  }

  #isolate(machine: Machine): void {
    const { id, index } = machine;
    this.#struck.add(machine);
    this.#story.push(`${id} is cut off`);
    for (const other of this.world.indices) {
      this.world.cut(index, other);
      this.world.cut(other, index);
    }
  }

  /** All start again, but some that Raft can spare stay dead. Rosters may pass long before the first frame. */
  #heal(): void {
    const { world } = this;
    let living = world.indices;
    for (const machine of world.machines) {
      const others = living.filter((index) => index !== machine.index);
      // The death of a node that has had no fault makes the others depend on those that have.
      const dies = this.#struck.has(machine) === this.#oneIn(6) && world.canGoOn(others);
      if (dies) living = others;
      if (dies || this.#oneIn(4)) machine.crash();
    }
    world.gates = 'shut';
    for (const a of world.machines) for (const b of world.machines) a.loseLink(b.id);
    world.heal(living);
    world.until(this.#oneIn(3) ? 0 : 2500, () => false);
    world.gates = 'own';
    world.every(200, () => this.#write());
  }

  #undone(): string | undefined {
    const leader = this.#leader;
    if (leader === undefined) return 'no leader';
    const { configuration, commitIndex } = leader.raft;
    if (isJoint(configuration) || pendingAt(leader) !== 0) return 'the change is not finished';
    if (this.world.isHealed && commitIndex <= this.#healedIndex(leader)) return 'nothing is committed';
    const behind = this.world.machines.find(
      ({ id, replica }) => members(configuration).includes(id) && (replica?.appliedIndex ?? Infinity) < commitIndex,
    );
    return behind && `${behind.id} is left behind`;
  }

  /** A leader that has yet to notice that it is alone must not pass, so each one has to commit a write. */
  #healedIndex({ id, raft }: Replica): number {
    const key = `${id} ${raft.term}`;
    const index = this.#written.get(key) ?? raft.status().lastIndex;
    this.#written.set(key, index);
    return index;
  }

  #shown(machine: Machine): string {
    const { id, process } = machine;
    if (process === undefined) return `${id} is dead`;
    const links = this.world.machines.flatMap((peer) => process.connections.member(peer.id) ?? []);
    const texts = links.map(({ nodeId, dialOnly, listenOnly }) => `${nodeId}${dialOnly ? ' (out)' : ''}${listenOnly ? ' (in)' : ''}`);
    const roster = process.node.peers.members().map(({ nodeId }) => nodeId);
    return `${id}: ${stepOf(machine)}, log ${machine.end.index}, roster ${roster.join()}, links ${texts.join()}`;
  }
}

const raftOf = (replica: Replica | undefined): Raft | undefined => (replica?.raft instanceof Raft ? replica.raft : undefined);
/** The number of changes that a node has in its log and has not applied. */
const pendingAt = (replica: Replica | undefined): number | undefined => raftOf(replica)?.changesUpTo().length;

/** How far a node has come in a change. */
function stepOf({ replica }: Machine): string {
  if (replica === undefined) return 'down';
  const { voters, outgoing, learners } = replica.raft.configuration;
  return `${[voters, outgoing, learners].map((ids) => ids.join()).join('/')} ${pendingAt(replica)} pending`;
}
