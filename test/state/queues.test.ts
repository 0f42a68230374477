import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { refusalOf } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { Rule } from '../../src/tasks/rule.ts';
import { registration, tokenCreation } from '../support/state/log.ts';
import { settings, work, WorkLog } from '../support/state/work-log.ts';

const routes = (...rules: readonly (Omit<Rule, 'by'> & Partial<Rule>)[]) =>
  ({ op: 'PutRoutes', rules: rules.map((rule) => ({ by: undefined, ...rule })), ifVersion: undefined }) as const;

describe('state: queues', () => {
  it('change only the settings that a patch names, and null gives one its default again', () => {
    const log = new WorkLog();
    log.must(settings('q', { maxRunning: 2, rate: { count: 5, perMs: 1000 }, task: { backoff: { factor: 3 } } }, true));

    log.must(settings('q', { maxRunning: null, rate: { count: 7 }, task: { leaseMs: 500 } }));

    const queue = log.state.queues.get('q');
    expect(queue?.settings).to.deep.include({ maxRunning: undefined, rate: { count: 7, perMs: 1000, burst: undefined } });
    expect(queue?.settings.task).to.deep.include({ leaseMs: 500, backoff: { baseMs: 1000, factor: 3, maxMs: 60_000 } });
    expect(queue?.pause).to.not.equal(undefined);
  });

  for (const [what, patch] of [
    ['an unknown setting', '{"colour":1}'],
    ['a rate without its time', '{"rate":{"count":1}}'],
    [
      'a fifth unit',
      JSON.stringify({ budget: { units: Object.fromEntries(['a', 'b', 'c', 'd', 'e'].map((unit) => [unit, { limit: 1 }])) } }),
    ],
    ['a list', '[]'],
    ['half a character', '{"swarm":"\\ud800"}'],
    ['deep nesting', `${'{"a":'.repeat(5000)}1${'}'.repeat(5000)}`],
    ['a prototype', '{"__proto__":{"weight":2}}'],
  ] as const)
    it(`reject ${what}, and are not created by it`, () => {
      const log = new WorkLog();

      expect(log.refusal({ ...settings('q', {}), patch })).to.equal('invalid_argument');
      expect(log.state.queues.has('q')).to.equal(false);
    });

  // If a new strategy fails this test, see "A strategy" in CONTRIBUTING.md. Sessions store the text.
  for (const version of [3, 4, 5])
    it(`know the same strategies at state version ${version} in every release`, () => {
      const names = ['round-robin', 'weighted', 'least-connections', 'least-used', 'load-aware', 'adaptive', 'learned', 'q-learning'];
      const log = new WorkLog();
      log.state = new ClusterState({}, version);

      const result = log.apply({ ...settings('q', {}), patch: '{"strategy":"best"}' });

      expect(result).to.have.nested.property('failure.detail', `strategy: text of 4 characters; expected ${names.join(' or ')}`);
    });

  it('keep the period of a budget that has no unit yet, and name a missing setting', () => {
    const log = new WorkLog();

    log.must(settings('q', { budget: { perMs: 1000 } }));

    expect(log.state.queues.get('q')?.settings.budget).to.deep.equal({ perMs: 1000, units: {} });
    expect(log.apply(settings('q', { rate: { burst: 1 } }))).to.have.nested.property('failure.detail', 'rate: count is missing');
  });

  it('give their defaults to a task, unless it has its own', () => {
    const log = new WorkLog();
    log.must(settings('q', { task: { maxAttempts: 9, priority: 4 }, requires: ['gpu'], swarm: 'red' }));

    log.submit('plain', { queue: 'q', requires: ['x'] });
    log.submit('own', { queue: 'q', maxAttempts: 3, own: ['maxAttempts'], priority: 1 });

    expect(log.task(taskId('plain'))).to.deep.include({ maxAttempts: 9, priority: 4, requires: ['x', 'gpu'], swarm: 'red' });
    expect(log.task(taskId('own'))).to.include({ maxAttempts: 3, priority: 1 });
    expect(log.refusal(work('other', { queue: 'q', swarm: 'blue' }))).to.equal('invalid_argument');
    expect(log.refusal(work('other', { queue: 'misspelt' }))).to.equal('not_found');
  });

  it('reject submissions when they are full, but never a task that comes back', () => {
    const log = new WorkLog();
    log.must(settings('default', { maxWaiting: 10 }));
    log.failNew('dead');
    log.submit('held');
    log.starts('held');
    for (let i = 0; i < 10; i++) log.submit(`t${i}`);

    expect(log.refusal(work('late'))).to.equal('overloaded');
    log.must({ op: 'ReleaseTask', ...log.holding('held') });
    log.must({ op: 'RetryTask', task: taskId('dead') });
    expect(log.state.tasks.of('default').waiting).to.equal(12);
    for (let i = 0; i < 6; i++) log.starts(`t${i}`);
    expect(log.changesOf('default')).to.deep.equal(['set', 'warning', 'full', 'warning', 'normal']);
  });

  it('take tied tasks together: beyond the burst if the bucket is full, and never beyond their bound', () => {
    const log = new WorkLog();
    log.must(settings('default', { maxWaiting: 5, intake: { count: 2, perMs: 1000 } }));
    const chain = (count: number) => ({ op: 'SubmitTasks', tasks: Array.from({ length: count }, (_, i) => work(`t${i}`)) }) as const;

    expect(log.refusal(chain(6))).to.equal('invalid_argument');
    log.must(chain(4));
    log.must(settings('default', { weight: 2 }));
    log.later(1499);
    expect(log.apply(work('next'))).to.have.nested.property('failure.data.retryAfterMs', 1);
    log.later(1);
    log.submit('next');
  });

  it('are deleted only when nothing needs them', () => {
    const log = new WorkLog();
    log.must(settings('q', {}));
    log.submit('t', { queue: 'q' });
    const deletion = { op: 'DeleteQueue', queue: 'q' } as const;

    expect(log.refusal(deletion)).to.equal('wrong_state');
    log.must({ op: 'CancelTask', task: taskId('t') });
    log.must(routes({ id: 'r', when: {}, to: 'q' }));
    expect(log.refusal(deletion)).to.equal('wrong_state');
    log.must(routes());
    log.must(deletion);
    expect(log.refusal({ op: 'RetryTask', task: taskId('t') })).to.equal('not_found');
    expect(log.refusal({ op: 'DeleteQueue', queue: 'default' })).to.equal('wrong_state');
  });

  it('keep their newest dead tasks for their time, and say when one goes', () => {
    const log = new WorkLog();
    log.must(settings('q', { dead: { keep: 2, forMs: 60_000 } }));
    log.failNew('elsewhere');
    for (const id of ['a', 'b', 'c']) log.failNew(id, 'a1', { queue: 'q' });

    expect(['a', 'b', 'c'].map((id) => log.stateOf(id))).to.deep.equal([undefined, 'dead', 'dead']);
    log.later((log.state.nextDueTs() ?? 0) - log.ts);
    log.tick();
    expect(['b', 'c', 'elsewhere'].map((id) => log.stateOf(id))).to.deep.equal([undefined, undefined, 'dead']);
    expect(log.changesOf('q')).to.deep.equal(['set', 'dropped', 'dropped', 'dropped']);
  });

  it('drop no dead task from before state version 3', () => {
    const log = new WorkLog();
    log.state = new ClusterState({}, 2);
    log.join('a1');
    for (let i = 0; i < 1005; i++) log.failNew(`t${i}`);

    log.must({ op: 'SetStateVersion', version: 3 });
    log.tick();

    expect(log.state.tasks.dead.size).to.equal(1005);
  });

  it('are unknown to state version 2, whose submissions keep their bytes', () => {
    expect(refusalOf(work('t'), 2)).to.equal(undefined);
    for (const command of [work('t', { queue: 'q' }), work('t', { key: 'k' }), settings('q', {})])
      expect(refusalOf(command, 2)?.code).to.equal('upgrade_unfinished');
    expect([...new ClusterState({}, 2).snapshot()].map(([kind]) => kind)).to.deep.equal(['state', 'end']);
  });

  it("are closed to a token of another swarm, and so are that swarm's results", () => {
    const log = new WorkLog();
    log.must(tokenCreation({ token: 'red', scopes: ['submit', 'work'], swarm: 'red' }));
    log.must(settings('shared', {}));
    log.must(settings('own', { swarm: 'red' }));
    log.submit('secret', { swarm: 'blue' });
    const codeOf = (fields: Parameters<typeof work>[1]): unknown =>
      Object(log.applyBy('red', work('t', { swarm: 'red', ...fields }))).failure?.code;

    expect([codeOf({ queue: 'shared' }), codeOf({ after: ['secret'] }), codeOf({ queue: 'own' })]).to.deep.equal([
      'forbidden',
      'forbidden',
      undefined,
    ]);
    const person = registration({ capabilities: ['person'], swarms: ['red'] });
    expect(log.applyBy('red', person)).to.have.nested.property('failure.data.scope', 'approve');
  });
});

describe('state: rules', () => {
  const logWith = (...queues: readonly string[]): WorkLog => {
    const log = new WorkLog();
    for (const queue of queues) log.must(settings(queue, {}));
    return log;
  };
  let count = 0;
  const queueOf = (log: WorkLog, fields: Parameters<typeof work>[1]): string => {
    log.submit(`t${++count}`, fields);
    return log.task(taskId(`t${count}`)).queue;
  };

  it('choose by the first rule whose conditions all match the whole value', () => {
    const log = logWith('gpu', 'search');
    log.must(
      routes(
        { id: 'render', when: { tenant: 'acme', type: 'render-*' }, to: 'gpu' },
        { id: 'search', when: { path: { re: '/v[12]/(search|ask)/.*' } }, to: 'search' },
        { id: 'inherited', when: { constructor: '*' }, to: 'gpu' },
      ),
    );

    expect([
      queueOf(log, { type: 'render-4k', labels: { tenant: 'acme', path: '/v1/ask/x' } }),
      queueOf(log, { type: 'mail', labels: { tenant: 'acme', path: '/v1/ask/x' } }),
      queueOf(log, { labels: { path: 'x/v1/ask/x' } }),
      queueOf(log, { type: 'render-4k', labels: { tenant: 'acme' }, queue: 'search' }),
    ]).to.deep.equal(['gpu', 'search', 'default', 'search']);
  });

  it('reject regular expressions that a label, or compiling them, could make slow', () => {
    const log = logWith('a');
    const detailOf = (re: string, rules = 1): unknown =>
      Object(log.apply(routes(...Array.from({ length: rules }, (_, i) => ({ id: `r${i}`, when: { path: { re } }, to: 'a' }))))).failure
        ?.detail;

    expect(detailOf('.*/.{1,100}[.]json')).to.contain('the limit is 100');
    expect(detailOf('[0-9a-f]{64}', 32)).to.contain('more than 1024 instructions');
    expect(detailOf('(?i)[B-\u{1e942}]')).to.contain('only of ASCII');
    expect([detailOf('(?i)[0-9a-f]{64}', 8), detailOf('/v[12]/(search|ask)/.*', 32)]).to.deep.equal([undefined, undefined]);
  });

  it('forget their cache with every new table, and keep the old one if the new one is not valid', () => {
    const log = logWith('a', 'b');
    log.must(routes({ id: 'r', when: { type: '*' }, to: 'a' }));
    const before = [queueOf(log, {}), queueOf(log, {})];

    log.must(routes({ id: 'r', when: { type: '*' }, to: 'b' }));
    const flawed = [{ type: { re: '(?<=a)b' } }, { type: { re: '(a{900}){1}b{900}' } }].map((when) => routes({ id: 'r', when, to: 'a' }));
    const codes = [...flawed, routes({ id: 'r', when: {}, to: 'none' }), { ...routes(), ifVersion: 1 }].map((each) => log.refusal(each));

    expect([...before, queueOf(log, {})]).to.deep.equal(['a', 'a', 'b']);
    expect(log.state.rules.lookups).to.deep.equal({ hits: 1, misses: 2 });
    expect(codes).to.deep.equal(['invalid_argument', 'invalid_argument', 'invalid_argument', 'version_mismatch']);
  });

  it('move only the users that they must if the sum of the weights stays, as the reference advises', () => {
    const log = logWith('old', 'new');
    const usersOfNew = (old: number, fresh: number): number[] => {
      const to = [
        { queue: 'old', weight: old },
        { queue: 'new', weight: fresh },
      ];
      log.must(routes({ id: 'r', when: {}, to, by: 'user' }));
      return Array.from({ length: 200 }, (_, i) => i).filter((i) => queueOf(log, { labels: { user: `user ${i}` } }) === 'new');
    };

    expect(usersOfNew(80, 20)).to.include.members(usersOfNew(90, 10));
    expect(usersOfNew(9, 1)).not.to.deep.equal(usersOfNew(90, 10));
  });

  it('share by weight, keep a user with one queue, and pass over a paused one unless the task has a key', () => {
    const log = logWith('old', 'new');
    const to = [
      { queue: 'old', weight: 3 },
      { queue: 'new', weight: 1 },
    ];
    log.must(routes({ id: 'r', when: {}, to, by: 'user' }));
    const users = Array.from({ length: 400 }, (_, i) => `user ${i}`);
    const chosen = () => users.map((user) => queueOf(log, { labels: { user } }));
    const keyed = () => users.slice(0, 20).map((key) => queueOf(log, { key }));
    const first = chosen();
    const keys = keyed();

    expect(first.filter((queue) => queue === 'new').length).to.be.within(75, 125);
    log.restore();
    expect(chosen()).to.deep.equal(first);
    log.must(settings('old', {}, true));
    expect(new Set(chosen())).to.deep.equal(new Set(['new']));
    expect(keyed()).to.deep.equal(keys).and.to.include('old');
  });
});
