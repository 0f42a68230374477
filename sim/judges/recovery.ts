import { defined } from '../../src/core/assert.ts';
import type { Random } from '../../src/core/random.ts';
import { strategyNames } from '../../src/tasks/strategies/all.ts';
import { hold } from '../violation.ts';
import { bad, drawHealth, drawSound, numbersTo, pick } from './draws.ts';
import { type DrawnAgent, FleetWorld } from './fleet-world.ts';

// Agents turn bad, slow and well again. A stated time after the last change, no verdict on a sound agent is left.

const name = 'sound-agents-recover';
/** The time after the last change within which each sound agent gets a task. */
const workWithinMs = 60_000;
/** The tasks after the last change within which a sound member gets the seat. Each bad one may have it twice first. */
const seatWithinTasks = 60;
const group = 'db';

/** Returns a source of tasks with a single attempt, one for each `gapMs`. */
const submitter =
  (world: FleetWorld, gapMs: number) =>
  (nowMs: number): void => {
    if (nowMs % gapMs === 0) world.submit({ name: `t${nowMs}`, fields: { maxAttempts: 1 } });
  };

/** Lets the agents change a few times. One of them is sound in the end. Returns the sound ones. */
function changeHealth(world: FleetWorld, agents: readonly DrawnAgent[], gapMs: number, random: Random): readonly DrawnAgent[] {
  for (let left = 1 + random.below(3); left > 0; left--) {
    for (const agent of agents) agent.health = drawHealth(random);
    world.pass(5000 + 1000 * random.below(15), submitter(world, gapMs));
  }
  const surelySound = pick(agents, random);
  const sound = agents.filter((agent) => agent === surelySound || random.below(2) === 0);
  for (const agent of agents) agent.health = sound.includes(agent) ? drawSound(random) : bad;
  return sound;
}

export function judgeRecoveryOfWork(random: Random, version: number): void {
  const world = new FleetWorld(version);
  const strategy = pick(strategyNames, random);
  const agents = numbersTo(2 + random.below(4)).map((i) => ({ name: `a${i}`, registration: { concurrency: 4 }, health: bad }));
  world.setQueue('default', { strategy });
  for (const agent of agents) world.add(agent);
  const sound = changeHealth(world, agents, 1000, random);
  const before = world.attempts.length;
  world.pass(workWithinMs, submitter(world, 1000));
  for (const { name: id } of sound)
    hold(
      world.attempts.slice(before).some(({ agent }) => agent === id),
      name,
      () => `${strategy} gives ${id} no task within ${workWithinMs} ms after it is well again`,
    );
}

export function judgeRecoveryOfSeat(random: Random, version: number): void {
  const world = new FleetWorld(version);
  const members = numbersTo(2 + random.below(3)).map(
    (i): DrawnAgent => ({
      name: `m${i}`,
      registration: { group, role: pick(['primary', 'backup'] as const, random), concurrency: 4 },
      health: bad,
      seq: random.below(3),
    }),
  );
  world.setQueue('default', { task: { attemptTimeoutMs: 5000 } });
  for (const member of members) world.add(member);
  // With the longer gap, one member's open time ends before the next has failed five tasks.
  const gapMs = pick([2000, 8000], random);
  const sound = changeHealth(world, members, gapMs, random);
  world.pass(seatWithinTasks * gapMs, submitter(world, gapMs));
  const holder = sound.find((member) => member.name === world.holderOf(group));
  hold(holder !== undefined, name, () => `${world.holderOf(group)} fails everything, and keeps the seat beside ${sound[0]?.name}`);

  // All get well, and no task proves it.
  for (const member of members) member.health = drawSound(random);
  world.pass(workWithinMs);
  const others = members.filter((member) => member !== holder);
  const newest = Math.max(...others.map(({ seq = 0 }) => seq));
  const before = world.holders.length;
  const end = pick(['drains', 'is lost', 'fails', 'hangs'] as const, random);
  if (end === 'drains') world.drain(holder.name);
  else if (end === 'is lost') world.lose(holder.name);
  else {
    holder.health = end === 'fails' ? bad : { latencyMs: Infinity, failingPercent: 0 };
    world.pass(20_000, submitter(world, 2000));
  }
  const heir = others.find((member) => member.name === world.holders[before]);
  hold(heir !== undefined, name, () => `${holder.name} ${end}, and keeps the seat`);
  hold(
    defined(heir.seq, 'a member has a state') === newest,
    name,
    () => `${holder.name} ${end}, and ${heir.name} gets the seat with state ${heir.seq} of ${newest}`,
  );
}
