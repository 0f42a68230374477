import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { sample, SeededRandom } from '../../src/core/random.ts';
import { claimOf, FieldLiar } from '../attacks/field-liar.ts';
import { Trace } from '../trace.ts';
import { countEvaluations, hold, Violation } from '../violation.ts';
import { simulatedKeys } from '../world/simulated-keys.ts';
import { clusterTag } from './gossip-process.ts';
import { LargeWorld } from './large-world.ts';
import type { GossipResult } from './run-gossip.ts';

/** A node sends only two frames of SWIM a second, so one liar would reach few of their fields. */
const liarCount = 8;

/**
 * Runs a cluster with more than 64 nodes, in which one calls others dead for a second. Then one is cut off from half
 * of the others for a while. During both faults, liars change single fields of their frames. Soon after each, no honest
 * node may doubt another.
 */
export function runLarge(seed: number, nodes: number, onLine?: (line: string) => void): GossipResult {
  const evaluations = countEvaluations(['fair-suspicion', 'liars-kill-nobody', 'no-false-loss']);
  const run = new LargeRun(seed, nodes, onLine);
  let ending: Pick<GossipResult, 'verdict' | 'violation' | 'invariant'> = { verdict: 'ok', violation: undefined, invariant: undefined };
  let calmMs = 0;
  try {
    run.accuse();
    calmMs = run.cut();
  } catch (error) {
    ending =
      error instanceof Violation
        ? { verdict: error.invariant === 'no-false-loss' ? 'stuck' : 'unsafe', violation: error.message, invariant: error.invariant }
        : { verdict: 'crash', violation: error instanceof Error ? error.stack : String(error), invariant: undefined };
  }
  const { world, trace, lies } = run;
  for (const { by, peer } of world.news) trace.event('link', world.ids.indexOf(by), world.ids.indexOf(peer));
  const messages = world.sent.partition + world.sent.gossip + world.sent.pings;
  const counts = { messages, lost: 0, crashes: 0, writes: 0, lies, suspected: world.blamed.length, events: trace.count };
  return { seed, n: nodes, ...ending, traceHash: trace.hash(), calmMs, counts, evaluations: evaluations() };
}

class LargeRun {
  readonly world: LargeWorld;
  readonly trace: Trace;
  lies = 0;
  readonly #random: SeededRandom;
  readonly #liars: ReadonlyMap<NodeId, FieldLiar>;
  readonly #honest: readonly NodeId[];
  #isLying = false;

  constructor(seed: number, nodes: number, onLine?: (line: string) => void) {
    this.world = new LargeWorld({ seed, nodes, twist: (from, to, frame) => this.#twist(from, to, frame) });
    this.trace = new Trace(() => this.world.nowMs * 1000, { onLine });
    this.#random = new SeededRandom(seed);
    this.#liars = new Map(sample(this.world.ids, liarCount, this.#random).map((id) => [id, new FieldLiar(this.#random)]));
    this.#honest = this.world.ids.filter((id) => !this.#liars.has(id));
  }

  accuse(): void {
    const { world } = this;
    const liar = this.#anyOf([...this.#liars.keys()]);
    this.#isLying = true;
    world.run(3000);
    for (let i = 0; i < 10; i++, this.lies++) {
      world.accuse(liar, this.#anyOf(this.#honest));
      world.run(100);
    }
    this.#settle(3000, 'the lies');
  }

  /** Returns the time from the end of the cut until no node doubts another. */
  cut(): number {
    const { world } = this;
    const cutOff = this.#anyOf(this.#honest);
    const far = new Set(world.ids.filter(() => this.#random.below(2) === 0));
    this.#isLying = true;
    world.hears = (a, b) => !(a === cutOff && far.has(b)) && !(b === cutOff && far.has(a));
    world.run(5000);
    world.hears = () => true;
    const calmMs = this.#settle(10_000, `the cut of ${cutOff}`);
    const linked = new Set(this.#honest.filter((id) => id !== cutOff));
    for (const { by, peer, state } of world.news)
      if (linked.has(by) && linked.has(peer))
        hold(state !== 'down', 'liars-kill-nobody', () => `${by} declares ${peer} down, which is well`);
    for (const { by, peer, why } of world.blamed)
      hold(this.#liars.has(peer), 'fair-suspicion', () => `${by} blames ${peer}, which is honest: ${why}`);
    return calmMs;
  }

  /** Ends the lies. Returns how long it takes until no honest node doubts another. A liar may have silenced itself. */
  #settle(withinMs: number, fault: string): number {
    this.#isLying = false;
    const doubterOf = (peer: NodeId) => this.#honest.find((id) => this.world.partition(id).detector.state(peer) !== 'up');
    let ms = 0;
    do {
      this.world.run(500);
      ms += 500;
    } while (ms < withinMs && this.#honest.some((peer) => doubterOf(peer) !== undefined));
    for (const peer of this.#honest)
      hold(doubterOf(peer) === undefined, 'no-false-loss', () => `${doubterOf(peer)} doubts ${peer} ${ms} ms after ${fault}`);
    return ms;
  }

  #twist(id: NodeId, to: NodeId, frame: () => Uint8Array): Uint8Array | undefined {
    const liar = this.#isLying ? this.#liars.get(id) : undefined;
    if (liar === undefined) return undefined;
    const { ids } = this.world;
    const sender = { id, clusterId: 'simulated', clusterTag, keys: simulatedKeys(id), others: ids.filter((other) => other !== id) };
    const lie = liar.twist(sender, frame(), () => true);
    if (lie === undefined) return undefined;
    this.lies++;
    this.trace.bytes(lie.frame);
    this.trace.note(ids.indexOf(id), () => `tells ${to} that ${claimOf(lie)}`);
    return lie.frame;
  }

  #anyOf(ids: readonly NodeId[]): NodeId {
    return defined(ids[this.#random.below(ids.length)], 'a node');
  }
}
