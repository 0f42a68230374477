import { defined } from '../../src/core/assert.ts';
import { nodeId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { type Observed, plan } from '../../src/placement/autopilot.ts';
import { type Finding, stateOf } from '../../src/placement/finding.ts';
import { type Layout, layoutFor, seatsOf } from '../../src/placement/layout.ts';
import { defaultPolicy } from '../../src/placement/policy.ts';
import { hold } from '../violation.ts';
import { pick } from './draws.ts';

// After any deaths and returns, autopilot's voters survive what the best voters among the living members would.

const name = 'repairs-keep-survival';
/** A cluster costs little, and few sequences make autopilot choose between spares. */
const clusters = 10;
const stepMs = 20_000;
const hourMs = 3_600_000;

interface Machine {
  readonly name: string;
  readonly labels: { readonly region: string; readonly zone: string };
  isVoter: boolean;
  isUp: boolean;
  /** When it last died or returned. */
  sinceMs: number;
  /** When autopilot has changed its role. */
  readonly changedMs: number[];
}

/** Drawn machines, whose roles the production rule of autopilot changes. */
class AutopilotCluster {
  readonly machines: readonly Machine[];
  readonly #layout: Layout;
  #nowMs = hourMs;

  constructor(random: Random) {
    const isRegional = random.below(4) > 0;
    const regions = isRegional ? ['a', 'b', 'c', 'd'].slice(0, 3 + random.below(2)) : ['a'];
    const nodes = Object.fromEntries(regions.map((region) => [region, isRegional ? 1 + random.below(3) : 4 + random.below(3)]));
    this.#layout = layoutFor(nodes, false);
    this.machines = seatsOf(nodes, this.#layout).map(({ region, number, isVoter }) => ({
      name: `${region}${number}`,
      labels: { region, zone: `z${isVoter ? number : 1 + random.below(4)}` },
      isVoter,
      isUp: true,
      sinceMs: 0,
      changedMs: [],
    }));
  }

  get voters(): readonly Machine[] {
    return this.machines.filter(({ isVoter }) => isVoter);
  }

  /** Whether a majority of these voters is left, whichever one region or zone is lost. */
  survives(voters: readonly Machine[]): boolean {
    const place = this.#layout.survive;
    const isLeft = (voter: Machine, lost: Machine): boolean => voter.isUp && voter.labels[place] !== lost.labels[place];
    return this.machines.every((lost) => 2 * voters.filter((voter) => isLeft(voter, lost)).length > voters.length);
  }

  /** A machine dies, or returns. */
  toggle(machine: Machine): void {
    machine.isUp = !machine.isUp;
    machine.sinceMs = this.#nowMs;
  }

  /** Lets autopilot work, and returns its last word. Without a majority there is no leader, and no word. */
  pass(ms: number): Finding | undefined {
    let finding: Finding | undefined;
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs || finding?.reason === 'exchange'; this.#nowMs += stepMs) {
      finding = this.#ask();
      const { old, new: spare } = finding?.reason === 'exchange' ? (finding.exchange ?? {}) : {};
      if (old !== undefined && spare !== undefined) this.#exchange(this.#named(old), this.#named(spare));
      // Nothing but the limit of changes depends on longer times.
      else if (this.machines.every(({ sinceMs }) => this.#nowMs > sinceMs + 3 * defaultPolicy.replaceAfterMs)) this.#nowMs += 10 * stepMs;
    }
    return finding;
  }

  #ask(): Finding | undefined {
    const up = this.voters.filter(({ isUp }) => isUp);
    if (up[0] === undefined || 2 * up.length <= this.voters.length) return undefined;
    return plan({
      policy: { ...defaultPolicy, mode: 'act' },
      layout: this.#layout,
      isGuarded: false,
      members: this.machines.map((machine) => this.#observed(machine)),
      leader: nodeId(up[0].name),
      servedMs: hourMs,
      isChanging: false,
      hasGuardLapsed: false,
      permit: undefined,
      split: 'none',
      calmMs: hourMs,
      approved: undefined,
    });
  }

  #observed({ name: id, labels, isVoter, isUp, sinceMs, changedMs }: Machine): Observed {
    const ms = this.#nowMs - sinceMs + 1;
    const changes = changedMs.filter((atMs) => this.#nowMs - atMs < hourMs).length;
    const role = isVoter ? 'voter' : 'spare';
    return { id: nodeId(id), name: id, labels, role, missedMs: isUp ? 0 : ms, healthyMs: isUp ? ms : 0, isCaughtUp: isUp, changes };
  }

  #exchange(old: Machine, spare: Machine): void {
    const votersWith = (other: Machine): readonly Machine[] => this.voters.map((voter) => (voter === old ? other : voter));
    // The voter itself counts too: no exchange is better than a harmful one. A spare may be new since the last moment.
    const isAtHand = (other: Machine): boolean =>
      other === old || (!other.isVoter && (this.#nowMs - other.sinceMs >= 2 * stepMs || !this.#isOverdue(old)));
    const better = this.machines.find((other) => isAtHand(other) && this.survives(votersWith(other)));
    hold(
      better === undefined || this.survives(votersWith(spare)),
      name,
      () =>
        `autopilot exchanges ${old.name} for ${spare.name}, but only with ${better?.name} the cluster survives a ${this.#layout.survive}`,
    );
    for (const machine of [old, spare]) {
      machine.isVoter = !machine.isVoter;
      machine.changedMs.push(this.#nowMs);
    }
  }

  /** Whether the voter has been dead for so long that any repair is better than a further wait. */
  #isOverdue({ isUp, sinceMs }: Machine): boolean {
    return isUp || this.#nowMs - sinceMs >= 2 * defaultPolicy.replaceAfterMs - stepMs;
  }

  #named(id: string): Machine {
    return defined(
      this.machines.find((machine) => machine.name === id),
      'autopilot names members',
    );
  }
}

/** All ways to choose so many of the items. */
const choicesOf = <Item>(items: readonly Item[], count: number): readonly (readonly Item[])[] =>
  count === 0 ? [[]] : items.flatMap((first, at) => choicesOf(items.slice(at + 1), count - 1).map((rest) => [first].concat(rest)));

export function judgeSurvival(random: Random): void {
  for (let left = clusters; left > 0; left--) judgeCluster(random);
}

function judgeCluster(random: Random): void {
  const cluster = new AutopilotCluster(random);
  for (let left = 3 + random.below(8); left > 0; left--) {
    const dead = cluster.machines.filter(({ isUp }) => !isUp);
    cluster.toggle(pick(random.below(3) < dead.length ? dead : cluster.machines, random));
    cluster.pass(pick([stepMs, 300_000, 400_000, 700_000], random));
  }
  const finding = cluster.pass(pick([900_000, 2 * hourMs], random));
  const living = cluster.machines.filter(({ isUp }) => isUp);
  const best = choicesOf(living, cluster.voters.length).find((voters) => cluster.survives(voters));
  const namesOf = (machines: readonly Machine[] = []): string => machines.map((machine) => machine.name).join(' ');
  // Only a call for a person says why not. To wait for a spare that is there says nothing.
  hold(
    best === undefined || cluster.survives(cluster.voters) || finding === undefined || stateOf(finding.reason) === 'stopped',
    name,
    () => `the voters ${namesOf(cluster.voters)} survive less than ${namesOf(best)} would, and autopilot says: ${finding?.detail}`,
  );
}
