import { type Random, sample } from '../../../src/core/random.ts';
import { type Agent, registrationLength } from '../../../src/registry/agent.ts';
import type { Registry } from '../../../src/registry/registry.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { heirOf } from '../../../src/tasks/task.ts';
import { hold } from '../../violation.ts';
import { differenceOf } from '../difference.ts';
import { idsOf } from './contents.ts';

function same(what: string, found: unknown, expected: unknown): void {
  const difference = differenceOf(found, expected);
  hold(difference === undefined, 'indexes-match', () => `${what}${difference}`);
}

const namesOf = (agents: Iterable<Agent>): readonly string[] => Array.from(agents, ({ id }) => id);
const distinct = (names: readonly string[]): readonly string[] => [...new Set(names)].toSorted();
const textOf = (agents: readonly Agent[]): number => agents.reduce((sum, agent) => sum + registrationLength(agent), 0);
const isBroken = ({ breaker }: Agent): boolean => breaker?.trialTs !== undefined;

/** The indexes of agents and of pending tasks answer like a search of all records (ARCHITECTURE.md, "Invariants"). */
export function checkIndexes(state: ClusterState, random: Random): void {
  const agents = [...state.registry.all()];
  checkRegistry(state.registry, agents);
  for (let left = 4; left > 0; left--) checkQuery(state.registry, agents, random);
  checkPending(state, agents);
}

function checkRegistry(registry: Registry, agents: readonly Agent[]): void {
  const byAge = agents.toSorted((a, b) => a.registeredIndex - b.registeredIndex);
  const up = byAge.filter(({ state }) => state === 'up');
  const down = byAge.filter(({ state }) => state === 'down');
  same('agents', [namesOf(agents), registry.size], [distinct(namesOf(agents)), agents.length]);
  same('text', registry.text, { all: textOf(agents), down: textOf(down) });
  // Agents that went down before state version 9 have no time of that, and go first.
  const [first] = down.toSorted((a, b) => (a.loss?.downTs ?? 0) - (b.loss?.downTs ?? 0));
  same('oldestDown', registry.oldestDown()?.loss?.forgetTs, first?.loss?.forgetTs);
  if (first?.loss === undefined) same('oldestDown', registry.oldestDown()?.id, first?.id);
  same('areMostBroken', registry.areMostBroken, up.filter(isBroken).length > up.length / 2);
  same('upCapabilities', [...registry.upCapabilities()].toSorted(), distinct(up.flatMap(({ capabilities }) => capabilities)));
  same('groups', [...registry.groups()].toSorted(), distinct(up.flatMap(({ group }) => group ?? [])));
  const swarms = distinct(agents.flatMap((agent) => agent.swarms));
  for (const [at, name] of ['', ...swarms].entries()) same(`swarmsAfter(${name})`, [...registry.swarmsAfter(name)], swarms.slice(at));
  for (const name of distinct(agents.flatMap(({ group }) => group ?? []))) {
    const members = up
      .filter(({ group }) => group === name)
      .toSorted((a, b) => Number(isBroken(a)) - Number(isBroken(b)) || Number(b.role === 'primary') - Number(a.role === 'primary'));
    const found = [namesOf(registry.upIn(name)), registry.countUpIn(name), registry.hasPrimary(name)];
    same(`group ${name}`, found, [namesOf(members), members.length, members.some(({ role }) => role === 'primary')]);
  }
}

function checkQuery(registry: Registry, agents: readonly Agent[], random: Random): void {
  const some = <T>(items: readonly T[], most: number): T[] => sample(items, random.below(most + 1), random);
  const names = distinct(agents.flatMap(({ capabilities }) => capabilities));
  const [swarm] = some(distinct(agents.flatMap(({ swarms }) => swarms)), 1);
  const [after] = some(agents, 1);
  const [like] = some(agents, 1);
  const query = { all: some(names, 2), any: some(names, 2), none: some(names, 1), swarm, state: like?.state };
  const able = agents.filter(
    ({ capabilities, swarms }) => query.all.every((name) => capabilities.includes(name)) && (swarm === undefined || swarms.includes(swarm)),
  );
  const matching = able.filter(({ id, capabilities, state }) => {
    const has = (name: string): boolean => capabilities.includes(name);
    return (
      id > (after?.id ?? '') && (query.state ?? state) === state && (query.any.length === 0 || query.any.some(has)) && !query.none.some(has)
    );
  });
  const asked = JSON.stringify(query);
  same(`query(${asked})`, namesOf(registry.query(query, after?.id)), namesOf(matching));
  same(`able(${asked})`, [...registry.able(query.all, swarm)].toSorted(), namesOf(able.filter(({ state }) => state === 'up')));
}

function checkPending({ tasks, ts }: ClusterState, agents: readonly Agent[]): void {
  const pending = [...tasks].filter(({ state, extras }) => state === 'pending' && extras?.race === undefined);
  const times = pending.map(({ notBeforeTs }) => notBeforeTs).filter((dueTs) => dueTs > ts);
  same('nextDueTs', tasks.pending.nextDueTs() ?? Infinity, Math.min(...times));
  same('questions', idsOf(tasks.pending.questions()), idsOf(pending.filter(({ requires }) => requires.includes('person'))));
  const named = new Set(pending.map(heirOf));
  for (const { id } of agents) same(`waitsFor(${id})`, tasks.pending.waitsFor(id), named.has(id));
  const ready = pending
    .filter(({ notBeforeTs, extras }) => notBeforeTs <= ts && extras?.key === undefined)
    .toSorted((a, b) => b.priority - a.priority || a.notBeforeTs - b.notBeforeTs);
  for (const [at, task] of ready.entries()) {
    const before = ready.slice(0, at).filter(({ signature }) => signature === task.signature);
    same(`countBefore(${task.id})`, tasks.pending.countBefore(task, 3), Math.min(before.length, 3));
  }
}
