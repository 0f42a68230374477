import { expect } from 'chai';
import { IdempotencyCache } from '../../src/api/repeats/idempotency-cache.ts';
import { submitMany, submitOne } from '../../src/api/submitting.ts';
import { taskBody, tasksBody } from '../../src/contract/requests/tasks.ts';
import { failure, type FailureCode, QuorateError } from '../../src/core/errors.ts';
import type { Command } from '../../src/state/commands.ts';
import type { CommandResult } from '../../src/state/results.ts';
import { ClusterState } from '../../src/state/state.ts';
import { Log } from '../support/state/log.ts';
import { WorkLog } from '../support/state/work-log.ts';

/** So large that each is a command of its own. */
const large = { type: 'work', payload: 'x'.repeat(40_000) };
const bodies = [tasksBody.parse([large, large, large])].flat();

/** A node that accepts the first `room` commands and rejects the rest. */
function nodeWithRoomFor(room: number, code: FailureCode = 'overloaded') {
  let taken = 0;
  const submit = async (): Promise<CommandResult> => {
    if (taken === room) throw new QuorateError(failure(code, 'too many commands wait at this node'));
    taken++;
    return { ok: true, index: taken, value: { kind: 'none' } };
  };
  return submit;
}

/** A cluster that has room for so many tasks, and says in the log that it has none for the rest. */
function clusterWithRoomFor(room: number) {
  let index = 0;
  return async (): Promise<CommandResult> =>
    ++index > room
      ? { ok: false, index, failure: failure('overloaded', 'there are as many tasks as this cluster keeps') }
      : { ok: true, index, value: { kind: 'none' } };
}

const node = { state: () => new ClusterState(), logTs: () => 0, now: () => 0, waitForRoom: async () => {} };
const submit = (take: ReturnType<typeof nodeWithRoomFor>) =>
  submitMany({ node, submit: take, key: undefined, header: () => undefined, waitMs: 0, signal: new AbortController().signal }, bodies);

describe('api: many tasks in one request', () => {
  it('names those that the node had no room for in their place, so that no one repeats the others', async () => {
    const { body } = await submit(nodeWithRoomFor(2));

    const items = Object(body).items as { code?: string }[];
    expect(items.map(({ code }) => code)).to.deep.equal([undefined, undefined, 'overloaded']);
  });

  it('executes a repeated request again when some tasks were refused for now', async () => {
    const answers = new IdempotencyCache();
    const ask = (room: number) => answers.give(['key'], () => submit(nodeWithRoomFor(room)));

    const first = await ask(2);
    const again = await ask(3);
    const kept = await ask(0);

    expect(first.body).to.include('overloaded');
    expect(again.body).to.not.include('overloaded');
    expect(kept).to.equal(again);
  });

  it('executes a repeated request again when another node answered it with an error', async () => {
    const answers = new IdempotencyCache();
    const ask = (status: number) => answers.give(['key'], () => ({ status, body: 'of a voter' }));

    const statuses = [(await ask(503)).status, (await ask(201)).status, (await ask(503)).status];

    expect(statuses).to.deep.equal([503, 201, 201]);
  });

  it('executes a repeated request again when the cluster had no room for some tasks', async () => {
    const answers = new IdempotencyCache();
    const ask = (room: number) => answers.give(['key'], () => submit(clusterWithRoomFor(room)));

    const first = await ask(2);
    const again = await ask(3);

    expect(first.body).to.include('overloaded');
    expect(again.body).to.not.include('overloaded');
  });

  for (const [who, full] of [
    ['the node', nodeWithRoomFor(0)],
    ['the cluster', clusterWithRoomFor(0)],
  ] as const)
    it(`is refused as a whole when ${who} took none`, async () => {
      const error = await submit(full).catch((thrown: unknown) => thrown);

      expect(error).to.be.instanceOf(QuorateError).and.to.include({ code: 'overloaded' });
    });
});

describe('api: small tasks in one request', () => {
  const small = [tasksBody.parse([{ type: 'a' }, { type: 'b', queue: 'unknown' }, { type: 'c' }])].flat();

  async function itemsOf(log: Log, take = async (command: Command, key?: string) => log.apply(command, key)) {
    const request = { key: 'once', header: () => undefined, waitMs: 0, signal: new AbortController().signal };
    const { body } = await submitMany({ ...request, node: { ...node, state: () => log.state }, submit: take }, small);
    return (Object(body).items as { code?: string; index?: number }[]).map(({ code, index }) => code ?? index);
  }

  it('are one command, in which each has its own answer', async () => {
    expect(await itemsOf(new Log())).to.deep.equal([1, 'not_found', 1]);
  });

  it('do not fail because the node refuses one of them', async () => {
    const log = new Log();
    const take = async (command: Command): Promise<CommandResult> => {
      if (JSON.stringify(command).includes('unknown')) throw new QuorateError(failure('forbidden', 'not for this queue'));
      return log.apply(command);
    };

    expect(await itemsOf(log, take)).to.deep.equal([1, 'forbidden', 2]);
  });
});

describe('api: a repeated submission', () => {
  it('waits for a turn before it shows the result, because one entry may have thousands of repeats', async () => {
    const log = new WorkLog();
    let turns = 0;
    const submitter = {
      node: { ...node, state: () => log.state },
      submit: async (command: Command) => log.apply(command),
      key: undefined,
      header: () => undefined,
      waitMs: 0,
      signal: new AbortController().signal,
    };
    const repeat = () => submitOne(submitter, taskBody.parse({ id: 't', type: 'work' }), async () => void turns++);
    await repeat();
    log.starts('t');
    log.complete('t');

    const { body } = await repeat();

    expect(body).to.include({ state: 'succeeded', result: 1 });
    expect(turns).to.equal(1);
  });

  it('does not show a later task that has got the same id', async () => {
    const log = new WorkLog({ maxTerminal: 1, maxPurgedIds: 1 });
    const submitter = {
      node: { ...node, state: () => log.state },
      submit: async (command: Command, key?: string) => log.applyBy(undefined, command, key),
      header: () => undefined,
      waitMs: 0,
      signal: new AbortController().signal,
    };
    const send = (key?: string) => submitOne({ ...submitter, key }, taskBody.parse({ id: 't', type: 'work' }), async () => {});
    await send();
    await send('kept');
    for (const id of ['t', 'u', 'v', 'w']) {
      if (id !== 't') log.submit(id);
      log.starts(id);
      log.complete(id);
    }
    log.submit('t', { swarm: 'other', payload: '"hush"' });

    const { body } = await send('kept');

    expect(JSON.stringify(body)).not.to.contain('hush');
  });
});
