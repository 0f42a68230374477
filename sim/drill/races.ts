import { agentId, taskId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { restoreForeign } from '../../src/replica/liars/contradictions.ts';
import type { Command } from '../../src/state/commands.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { job } from '../clients/work/tenants.ts';
import { StepsHold } from '../invariants/steps/all.ts';
import { checkIndexes } from '../invariants/tables/indexes.ts';
import { RaceBook } from '../invariants/tables/race-book.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { Bench } from './bench.ts';
import { work } from './work-steps.ts';

const batch = taskId('heat');
const tools = ['claude', 'codex', 'local/model'];

/** Runs a batch of races with every gate, at times in a state that is full, or soon forgets ended tasks. */
export function drillRaces(random: Random, steps: number): void {
  const tight = { maxTasks: 9, maxTerminal: 2, maxDead: 2, maxMovesPerTick: 2 };
  const bench = new Bench(random, random.below(3) === 0 ? tight : {});
  const { state } = bench;
  const rules = new StepsHold();
  const book = new RaceBook(batch, rules.diaries);
  bench.onDeed = (deed) => rules.take(deed, state);
  bench.onAccepted = (_command, events) => book.take(events, state);
  for (const [at, tool] of tools.entries())
    bench.send({ ...registrationOf(agentId(`hand-${at}`)), concurrency: 2, capabilities: ['job', 'db', tool] });
  for (let step = 1; step <= steps; step++) {
    bench.ts += bench.below(1000);
    if (bench.below(5) < 2) work(bench, false);
    else bench.send(bench.oneIn(3) ? drawOrder(bench) : bench.oneIn(2) ? { op: 'Tick' } : drawAssignments(bench));
    if (step % 40 !== 0) continue;
    checkIndexes(state, random);
    restoreForeign(beginRoundTrip(state)().snapshot());
  }
}

/** Offers every pending task to every agent, so that `apply` has to choose. */
function drawAssignments({ state: { tasks, registry } }: Bench): Command {
  const pending = [...tasks].filter(({ state }) => state === 'pending');
  const agents = [...registry.all()];
  return {
    op: 'AssignTasks',
    assignments: pending.flatMap(({ id: task }) => agents.map(({ id: agent, generation }) => ({ task, agent, generation }))),
  };
}

function drawOrder(bench: Bench): Command {
  const { tasks, batches } = bench.state;
  const [failed, blocked] = [bench.recent('dead', 'cancelled', 'expired'), bench.recent('blocked')];
  if (batches.get(batch)?.isPaused === true) return { op: 'SteerBatch', batch, change: 'resume' };
  if (failed !== undefined && bench.oneIn(4)) return { op: 'RetryTask', task: failed.id };
  if (blocked === undefined || tasks.live < 3 + bench.below(8)) return drawRace(bench);
  return bench.pick<Command>([
    { op: 'SteerBatch', batch, change: 'pause' },
    { op: 'CancelTask', task: bench.pick([...tasks]).id },
    { op: 'PutTaskBudget', task: blocked.id, budget: { usd: 9 } },
    { op: 'SignalTask', task: blocked.id, name: 'race', value: '1' },
    {
      op: 'OpenGate',
      task: blocked.id,
      gate: blocked.extras?.asked === undefined ? 'after' : 'approval',
      open: true,
      who: undefined,
      reason: undefined,
    },
  ]);
}

function drawRace(bench: Bench): Command {
  const before = bench.maybe(4, bench.one(bench.state.tasks));
  const race = job(taskId(`${batch}-${bench.state.index}`), {
    type: 'fix',
    race: tools.slice(bench.below(2)),
    maxAttempts: 1 + bench.below(2),
    delayMs: bench.maybe(5, 1000),
    deadlineMs: bench.maybe(5, 6000),
    approval: bench.maybe(8, 'person'),
    budget: bench.maybe(4, { usd: 0.5 }),
    ...(before && { after: [before.id], afterFailure: bench.pick(['wait', 'cancel', 'run']) }),
  });
  return { ...race, options: { ...race.options, batch } };
}
