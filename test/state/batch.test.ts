import { expect } from 'chai';
import * as fc from 'fast-check';
import { taskId } from '../../src/core/ids.ts';
import { permitKey } from '../../src/core/permit.ts';
import { deedsOf } from '../../src/node/disk/audited-log.ts';
import { countRejected, resultsIn } from '../../src/state/batch-results.ts';
import {
  type Batch,
  batchTargetOf,
  type Command,
  commandsIn,
  readCommand,
  refusalOf,
  type SingleCommand,
  writeCommand,
} from '../../src/state/commands.ts';
import { Flaw } from '../../src/state/field.ts';
import { type CommandResult, weightOfResult } from '../../src/state/results.ts';
import { ClusterState } from '../../src/state/state.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { decodeSessionCommand, encodeEntry, encodeSessionCommand, readResult, resultFields } from '../../src/wire/commands.ts';
import { Log, registration, submission, t1, t2, t3, tokenCreation } from '../support/state/log.ts';

const put = (key: string, value = 'v', ifVersion?: number): SingleCommand => ({ op: 'PutKey', key, value, ifVersion });
const batch = (...commands: SingleCommand[]): Batch => ({ op: 'Batch', commands });
const many = (length: number, make: (name: string) => SingleCommand): Batch => batch(...Array.from({ length }, (_, at) => make(`n${at}`)));
const encoded = (command: Command) => encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });

function decoded(command: Command): readonly SingleCommand[] {
  const read = decodeSessionCommand(encoded(command));
  return read instanceof Flaw ? expect.fail(read.detail) : commandsIn(read.command);
}

/** A log with a token for some keys, and an agent that holds two tasks. */
function prepared(): Log {
  const log = new Log({ maxTasks: 4, maxKeys: 3 });
  for (const command of [tokenCreation({ keys: 'a' }), registration(), submission(), submission({ task: t2 })]) log.must(command);
  for (const task of [t1, t2]) log.assign(task);
  return log;
}

const { constant, constantFrom: oneOf } = fc;
const key = oneOf('a1', 'a2', 'a3', 'b1', 'b2');
const task = oneOf(t1, t2, t3, taskId('t4'), taskId('t5'));
const fence = oneOf(...[...prepared().state.tasks].map((each) => each.fence));
const usage = oneOf(undefined, { usd: 1 });
const kinds: readonly fc.Arbitrary<SingleCommand>[] = [
  fc.record({ op: constant('PutKey'), key, value: oneOf('', 'é'), ifVersion: oneOf(undefined, 0), ttlMs: oneOf(undefined, 500) }),
  fc.record({ op: constant('DeleteKey'), key, ifVersion: oneOf(undefined, 0) }),
  fc.record({ op: constant('CompleteTask'), task, fence, result: oneOf('1', '2'), usage }),
  fc.record({ op: constant('ReleaseTask'), task, fence, usage }),
  fc
    .record({
      task,
      digest: oneOf('a', 'b'),
      requires: fc.subarray(['gpu', 'db']),
      backoff: fc.record({ baseMs: oneOf(1, 2), factor: oneOf(1, 2), maxMs: constant(2) }),
      queue: oneOf(undefined, 'default', 'unknown'),
      options: oneOf(undefined, { labels: { a: '1' } }, { labels: { a: '2' } }),
    })
    .map((fields) => submission(fields)),
];
const runs = fc.oneof(...kinds.map((kind) => fc.uniqueArray(kind, { minLength: 1, maxLength: 5, selector: batchTargetOf })));

/** As JSON, without all that follows from an index. */
const timeless = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (name, part: unknown) => (['index', 'version', 'detail'].includes(name) ? undefined : part)));

describe('state: the layout of a batch', () => {
  it('gives each command as it is read singly', async () => {
    await fc.assert(
      fc.property(runs, (run) => void expect(timeless(decoded(batch(...run)))).to.deep.equal(timeless(run.flatMap(decoded)))),
    );
  });

  it('has a field that all commands share once', () => {
    expect(writeCommand(batch(put('a'), put('b')))).to.deep.equal([78, 2, 2, null, [['a', 'b'], ['v'], [null], [null]]]);
  });

  it('lets commands share the objects that are equal', () => {
    const tasks = [t1, t2, t3].map((id) => submission({ task: id, requires: ['gpu'], options: { labels: { odd: `${id === t2}` } } }));

    const read = decoded(batch(...tasks)).filter((each) => each.op === 'SubmitTask');

    expect((['requires', 'backoff', 'options'] as const).map((name) => new Set(read.map((each) => each[name])).size)).to.deep.equal([
      1, 1, 2,
    ]);
  });

  const flawed: readonly (readonly [string, Batch])[] = [
    ['the same key or task', batch(put('a', '1'), put('a', '2'))],
    ['position 1 must be sent singly', batch(put('a'), put(permitKey))],
    ['position 0 must be sent singly', batch(submission({ options: { approval: 'vote' } }))],
    ['key: text of 0 characters', batch(put('a'), put(''))],
    ['from 1 to 1000', many(1001, put)],
    ['characters of text; the limit is', many(600, (name) => put(name, 'v'.repeat(2000)))],
    ['2 different idempotency keys', { ...many(2, put), idempotencyKeys: ['k', 'k'] }],
  ];
  for (const [rule, command] of flawed)
    it(`is refused by the rule "${rule}"`, () => {
      expect(refusalOf(command, newestVersion)?.detail).to.contain(rule);
    });

  it('has no other batch, no other kind, and no column of another length', () => {
    const layouts = [
      [78, 78, 1, null, []],
      [78, 8, 1, null, [['t']]],
      [78, 3, 3, null, [['a', 'b'], [null]]],
      [78, 3, 1, null, [['a']]],
    ];

    for (const values of layouts) expect(readCommand(values, 0)).to.be.instanceOf(Flaw);
  });
});

describe('state: a batch', () => {
  it('has the results, events and keys of its commands one after the other @slow', async () => {
    const steps = fc.array(fc.record({ run: runs, by: oneOf(undefined, 'ci'), once: oneOf(undefined, 'x', 'y'), copies: oneOf(1, 2) }));
    const property = fc.property(steps, (all) => {
      const joined = prepared();
      const single = prepared();
      for (const { run, by, once } of all.flatMap((step) => Array.from({ length: step.copies }, () => step))) {
        const command = { ...batch(...run), idempotencyKeys: once && run.map((_, at) => `${once}/${at}`) };
        const result = joined.applyBy(by, command);
        const expected = run.map((each, at) => single.applyBy(by, each, command.idempotencyKeys?.[at]));

        expect(timeless(resultsIn(command, result))).to.deep.equal(timeless(expected));
        expect(readResult(resultFields(result))).to.deep.equal(result);
      }
      const seen = ({ events, state }: Log) => timeless([events, [...state.keys], [...state.idempotency]]);
      expect(seen(joined)).to.deep.equal(seen(single));
    });

    await fc.assert(property, { numRuns: 200 });
  });

  it('keeps one result for neighbours that fare alike', () => {
    const log = new Log({ maxTasks: 60 });

    const result = log.apply(many(100, (name) => submission({ task: taskId(name) })));

    expect([weightOfResult(result), countRejected(result, 'overloaded')]).to.deep.equal([2, 40]);
  });

  const mixed = batch(put('a'), put('b', 'v', 9), put('c'), put('d'));

  it('gets its first results when it is repeated, also after a snapshot', () => {
    const log = new Log();
    const session = log.openSession();
    const first = log.applyIn(session, 1, 0, mixed);

    log.state = ClusterState.restore(log.state.snapshot());

    expect(log.applyIn(session, 1, 0, mixed)).to.deep.equal(first);
    expect([log.events.length, log.state.sessions.results]).to.deep.equal([3, 3]);
  });

  it('is in a snapshot as it was, although its tasks change while that is read', () => {
    const log = new Log();
    log.must(many(3, (name) => submission({ task: taskId(name) })));
    const expected = [...log.state.snapshot()];

    const records = Array.from(log.state.freeze().records, (record) => {
      if (record[0] === 'task') log.must({ op: 'CancelTask', task: taskId('n0') });
      return record;
    });

    expect(records).to.deep.equal(expected);
  });

  it("takes a session's room by its different results, until they are acknowledged", () => {
    const log = new Log({ maxSessionResults: 3 });
    const session = log.openSession();
    log.applyIn(session, 1, 0, mixed);

    expect([log.applyIn(session, 2, 0, put('e')).ok, log.applyIn(session, 3, 2, put('e')).ok]).to.deep.equal([false, true]);
    expect(log.state.sessions.results).to.equal(1);
  });

  it('keeps the texts of only a few long failures', () => {
    const command = many(50, (name) => put(name.padEnd(1000, '.')));
    const isLong = (result: CommandResult): boolean => !result.ok && result.failure.detail.length > 1000;

    const result = prepared().applyBy('ci', command);

    expect([countRejected(result, 'forbidden'), resultsIn(command, result).filter(isLong).length]).to.deep.equal([50, 16]);
  });

  it('lets the successors of its tasks go on', () => {
    const log = prepared();
    log.must(submission({ task: t3, options: { after: [t1, t2] } }));

    log.must(batch(...[t1, t2].map((id) => ({ op: 'CompleteTask', task: id, fence: log.task(id).fence, result: '1' }) as const)));

    expect(log.task(t3).state).to.equal('pending');
  });

  it('is rejected as a whole before state version 6, with a key of its own, or if the rules would take too long', () => {
    const log = new Log();
    log.must({
      op: 'PutRoutes',
      rules: [{ id: 'r', when: { a: { re: '[a-z]{60}' } }, to: 'default', by: undefined }],
      ifVersion: undefined,
    });
    const slow = many(1000, (name) => submission({ task: taskId(name), options: { labels: { a: name.padEnd(256, 'x') } } }));

    expect([new Log({}, 5).refusal(mixed), log.refusal(slow), log.apply(mixed, 'once').ok]).to.deep.equal([
      'upgrade_unfinished',
      'too_large',
      false,
    ]);
  });

  it('has a line in the audit for each command', () => {
    const deeds = deedsOf({ index: 7, term: 1, count: 1, kind: 'command', data: encodeEntry(1, [encoded(many(2, put))]) });

    expect(deeds.map(({ index, what, about }) => [index, what, about['key']].join(' '))).to.deep.equal(['7 PutKey n0', '7 PutKey n1']);
  });
});
