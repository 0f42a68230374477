import type { Answer } from '../../src/core/errors.ts';
import { majority } from '../../src/core/quorum.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { formatExpectation, formatStep, nameOf } from '../plan/plan-text.ts';
import type { Expectation, Plan, Step } from '../plan/plan.ts';
import { resolve } from './faults.ts';
import type { World } from './world.ts';

/** Thrown when a run does not do what its scenario expects. */
export class Unmet extends Error {
  override readonly name = 'Unmet';
}

const lookUs = 10_000;
/** Looks between two writes to each node. */
const looksPerWrite = 5;

/** A shrunk plan may end before some of its `expect` lines. */
const dueIn = ({ expectations = [], faultyMs }: Plan): readonly Expectation[] =>
  expectations.filter(({ afterMs, withinMs }) => afterMs + withinMs <= faultyMs);

/** An `expect` line that held. */
export interface Held {
  readonly line: string;
  /** The event, and how long after the start of the line's window it came. Both are absent for a line with `not`. */
  readonly happened?: string;
  readonly afterMs?: number;
}

/**
 * Schedules the checks of a plan's `expect` lines. Returns a list that gets each line once it has held.
 *
 * @param onUnmet gets the line and what happened instead.
 */
export function expectAll(world: World, plan: Plan, onUnmet: (words: string, expectation: Expectation) => void = fail): readonly Held[] {
  const held: Held[] = [];
  for (const expectation of dueIn(plan)) {
    const line = formatExpectation(expectation, plan.names);
    const unmet = (instead: string): void => onUnmet(`${line}: ${instead}`, expectation);
    const met = (happened: string | undefined): void =>
      void held.push(happened === undefined ? { line } : { line, happened, afterMs: world.queue.nowUs / 1000 - expectation.afterMs });
    world.queue.after(expectation.afterMs * 1000, () => watch(world, plan, expectation, unmet, met));
  }
  return held;
}

/** Fails a run with `expect` lines, because they prove nothing without the fault. */
export function onSkipped(plan: Plan, step: Step): void {
  const { names, isExact } = plan;
  if (dueIn(plan).length === 0) return;
  const hint = isExact === true ? '' : '; `exact faults` forces a crash or kill';
  fail(`${formatStep(step, names)}: skipped, because the cluster might not survive it now${hint}`);
}

function fail(words: string): never {
  throw new Unmet(words);
}

function watch(
  world: World,
  { names }: Plan,
  expectation: Expectation,
  unmet: (instead: string) => void,
  met: (happened?: string) => void,
): void {
  const { what, isNegated, who, afterMs, withinMs } = expectation;
  const { queue } = world;
  const nodes = who.length === 0 ? world.indices : resolve(world, who, []);
  const fromUs = queue.nowUs;
  let happened: string | undefined;
  let instead = 'no node answered';
  const now = (): string => `at ${((afterMs + (queue.nowUs - fromUs) / 1000) / 1000).toFixed(2)}s`;
  const look = (count: number): void => {
    if (what === 'leader') {
      const leader = workingLeader(world);
      instead = leader === undefined ? 'no node leads a majority' : `${nameOf(leader, names)} leads`;
      if (leader !== undefined && nodes.includes(leader)) happened = `${instead} ${now()}`;
    } else if (what === 'voters') {
      const { voters = [] } = world.observer.agreed.newestConfigurations.at(-1) ?? {};
      const voting = world.indices.filter((node) => voters.includes(world.machine(node).id));
      instead = `the voters are ${voting.map((node) => nameOf(node, names)).join(' ')}`;
      if (nodes.every((node) => voting.includes(node))) happened = `${instead} ${now()}`;
    } else if (count % looksPerWrite === 0) {
      for (const node of nodes)
        write(world, node, (answer) => {
          if (answer.ok) happened ??= `${nameOf(node, names)} acknowledged a write ${now()}`;
          else instead = `${nameOf(node, names)} answered ${answer.failure.code}`;
        });
    }
    const leftUs = fromUs + withinMs * 1000 - queue.nowUs;
    if (happened === undefined && leftUs > 0) queue.after(Math.min(lookUs, leftUs), () => look(count + 1));
    else if (happened !== undefined && isNegated) unmet(happened);
    else if (happened === undefined && !isNegated) unmet(what !== 'writable' ? `${instead} ${now()}` : `no write succeeded; ${instead}`);
    else met(happened);
  };
  look(0);
}

/** The node's replica, if its process can take a request now. */
export const listening = (world: World, node: number): Replica | undefined =>
  world.machine(node).isPaused ? undefined : world.replica(node);

/** Writes a key that no other client uses, with the node's default timeout. A node that is down never answers. */
export function write(world: World, node: number, done: (answer: Answer<unknown>) => void): void {
  const value = `probe ${++world.counts.probes}`;
  listening(world, node)?.requests.submit({ op: 'PutKey', key: 'probe', value, ifVersion: undefined }, undefined, undefined, (answer) =>
    done(answer.ok && !answer.value.ok ? answer.value : answer),
  );
}

/**
 * The leader, if a majority of the voters follows it and can exchange frames with it, directly or through one other
 * node. A leader that is cut off or paused believes for a while that it leads, which helps no client.
 */
export function workingLeader(world: World): number | undefined {
  const { leader, network, indices } = world;
  const own = leader === undefined ? undefined : listening(world, leader);
  if (leader === undefined || own === undefined) return undefined;
  const isOpen = (from: number, to: number): boolean =>
    network.isOpen(from, to) ||
    indices.some((via) => listening(world, via) !== undefined && network.isOpen(from, via) && network.isOpen(via, to));
  const { voters } = own.raft.configuration;
  const followers = indices.filter((node) => {
    const replica = listening(world, node);
    return replica?.raft.leader === own.id && voters.includes(replica.id) && isOpen(leader, node) && isOpen(node, leader);
  });
  return followers.length >= majority(voters.length) ? leader : undefined;
}
