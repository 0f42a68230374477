import { expect } from 'chai';
import { changePlan } from '../../../sim/explore/change-plan.ts';
import { Explorer, type Trial } from '../../../sim/explore/explorer.ts';
import { neverReached } from '../../../sim/explore/never-reached.ts';
import { Coverage } from '../../../sim/invariants/coverage.ts';
import { drawAttackedPlan, drawPlan } from '../../../sim/plan/draw-plan.ts';
import { formatPlan, parsePlan } from '../../../sim/plan/plan-text.ts';
import type { Plan } from '../../../sim/plan/plan.ts';
import { SeededRandom } from '../../../src/core/random.ts';

const draw = (seed: number): Plan => drawPlan(seed, 3, 3000);

/**
 * Stands for a program with a deep state, since true runs take too long here. Each crash of the leader leads one step
 * deeper.
 */
const depthsOf = ({ plan }: Trial): string[] =>
  plan.steps.filter(({ action }) => action.kind === 'crash' && action.who[0] === 'leader').map((_, depth) => `depth ${depth}`);

function explored(next: (explorer: Explorer) => Trial): { readonly reached: number; readonly last: string } {
  const explorer = new Explorer(1, draw);
  let trial = next(explorer);
  for (let runs = 0; runs < 300; runs++, trial = next(explorer)) explorer.learn(trial, depthsOf(trial));
  return { reached: explorer.reached.size, last: formatPlan(trial.plan) };
}

describe('sim: exploring', () => {
  it('gets deeper than as many plain draws, and the same way each time @slow', () => {
    const steered = explored((explorer) => explorer.next());

    expect(steered.reached).to.be.above(1.5 * explored((explorer) => explorer.drawn()).reached);
    expect(explored((explorer) => explorer.next())).to.deep.equal(steered);
  });

  it('keeps only plans that reached something new and passed', () => {
    const explorer = new Explorer(1, draw);
    const trial = explorer.next();

    const news = [explorer.learn(trial, ['a']), explorer.learn(trial, ['a']), explorer.learn(trial, ['a', 'b'], true)];

    expect(news).to.deep.equal([['a'], [], ['b']]);
    expect(explorer.kept).to.equal(1);
  });

  it('loses no production store of a guarded cluster', () => {
    const random = new SeededRandom(1);
    const donor = parsePlan('every 1s lose n1\nevery 1s crash n2');
    let plan = parsePlan('storage level\nclients deciders 1');

    const kinds = Array.from({ length: 50 }, () => (plan = changePlan(plan, donor, random)).steps.map(({ action }) => action.kind));

    expect([...new Set(kinds.flat())]).to.deep.equal(['crash']);
  });

  it('changes plans into scenarios that can be read back, with the same liars and no other voters', () => {
    const random = new SeededRandom(1);
    const first = drawAttackedPlan(1, 4, 3000);
    const delicate = ({ steps }: Plan) => steps.filter(({ action }) => ['attack', 'lie', 'usurp', 'members'].includes(action.kind));
    let plan = first;

    for (let seed = 0; seed < 100; seed++) {
      plan = changePlan(plan, drawPlan(seed, 7, 6000), random);
      expect(parsePlan(formatPlan(plan)).steps).to.deep.equal(plan.steps);
    }

    expect(delicate(plan)).to.deep.equal(delicate(first));
    expect(plan.steps).to.not.deep.equal(first.steps);
  });

  it('expects nothing of a changed plan', () => {
    const plan = parsePlan('nodes 3\nexpect writable within 3s after 1s');

    expect(formatPlan(changePlan(plan, draw(1), new SeededRandom(1)))).to.not.include('expect');
  });

  it('counts a log message once, whichever nodes and numbers it names', () => {
    const coverage = new Coverage();

    coverage.logged({}, 'the logs of n1, n2 and n3 differ at 17');
    coverage.logged({}, 'the logs of n4 differ at 1024');
    coverage.logged({ state: 'minority', peer: 'n2' }, 'partition');

    expect(coverage.names()).to.deep.equal(['log partition: minority', 'log the logs of # differ at #']);
  });

  it('names what the program has and no run reached', () => {
    const never = neverReached(['command SubmitTasks ok', 'log snapshot taken', 'raft leader Heartbeat follower', 'task dead failed']);

    expect(never).to.include.members(['command SubmitTask', 'log snapshot installed', 'raft leader HeartbeatResponse', 'task expired']);
    for (const name of ['command SubmitTasks', 'log snapshot taken', 'raft leader Heartbeat', 'task dead'])
      expect(never).to.not.include(name);
  });
});
