import { createServer } from 'node:http';
import { expect } from 'chai';
import { localNode } from '../../support/api/local-node.ts';
import { soundStatus } from '../../support/api/sound-status.ts';
import { runWith } from '../../support/processes/run.ts';

type Answer = readonly [status: number, body: unknown] | 'hang' | 'interrupt';

const members = ['n1', 'n2'].map((name) => ({ nodeId: name, name, http: '', peer: '', voter: true }));
const statusAt = (http: string): object => ({
  ...soundStatus,
  nodeId: 'n1',
  name: 'n1',
  clusterId: 'c',
  version: '1.0.0',
  role: 'leader',
  term: 1,
  leader: { nodeId: 'n1', http },
  commitIndex: 1,
  appliedIndex: 1,
  members: members.map((member) => ({ ...member, http })),
  partition: { state: 'healthy', reachable: ['n1', 'n2'] },
});

/** Runs a command against one node. `answer` is given each request like `GET /v1/status`, and how often it came before. */
async function against(answer: (asked: string, before: number, url: string, target: string) => Answer, ...args: string[]) {
  const stop = new AbortController();
  const requests = new Array<string>();
  const server = createServer(({ method = '', url = '', headers }, response) => {
    const asked = `${method} ${url.split('?')[0]}`;
    const given = answer(asked, requests.filter((each) => each === asked).length, `http://${headers.host}`, url);
    requests.push(asked);
    if (given === 'interrupt') stop.abort();
    else if (given !== 'hang') response.writeHead(given[0]).end(JSON.stringify(given[1]));
  });
  await new Promise<void>((done) => {
    server.listen(0, '127.0.0.1', done);
  });
  const address = server.address();
  const url = `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
  const input = args[0] === 'flow' ? '[{ id: named, type: t }, { type: t }]' : '{"type":"t"}';
  const ended = await runWith({ interrupt: stop.signal, readStdin: async () => input }, '--no-learn-voters', ...args, '--endpoints', url);
  server.closeAllConnections();
  server.close();
  return ended;
}

describe('Ctrl-C while the members are checked @slow', () => {
  for (const command of ['status', 'doctor'])
    it(`ends ${command} with 130, and calls no member silent`, async () => {
      const ended = await against((_asked, before, url) => (before === 0 ? [200, statusAt(url)] : 'interrupt'), command);

      expect(ended).to.include({ code: 130, out: '' });
    });

  it('ends doctor with 130 during its last checks', async () => {
    const answer = (asked: string, _before: number, url: string): Answer =>
      asked === 'GET /v1/secrets' ? 'interrupt' : asked === 'GET /v1/status' ? [200, statusAt(url)] : [404, { code: 'not_found' }];

    expect(await against(answer, 'doctor')).to.include({ code: 130, out: '' });
  });
});

describe('doctor with a removed node among its endpoints @slow', () => {
  const answers: Record<string, (url: string) => Answer> = {
    knows: (url) => [200, { ...statusAt(url), removed: true }],
    "doesn't know": () => [503, { code: 'unavailable', detail: 'this node was removed from the cluster; ask another' }],
  };
  for (const [knows, answer] of Object.entries(answers))
    it(`warns that it gets a token which it ${knows}`, async () => {
      const ended = await against((_asked, _before, url) => answer(url), 'doctor');

      expect(ended.out).to.match(/no +endpoints .* was removed from the cluster.* take it out of all endpoints/);
    });
});

describe('status --wait at a node that hangs @slow', () => {
  it('ends soon after that time, however long a request may take', async () => {
    const wait = (...more: string[]) => against(() => 'hang', 'status', '--wait', '1ms', '--timeout', '1h', ...more);

    const [cluster, probe] = await Promise.all([wait(), wait('--check', 'live')]);

    expect([cluster.code, probe.code]).to.deep.equal([4, 4]);
  });
});

const task = { type: 't', attempt: 1, maxAttempts: 1, priority: 0, requires: [], fence: 1 };

describe('task wait at a node that restarts @slow', () => {
  const starting: Answer = [503, { code: 'unavailable' }];

  it('goes on waiting', async () => {
    const answers: Answer[] = [[200, { ...task, id: 'a', state: 'running' }], starting, [200, { ...task, id: 'a', state: 'succeeded' }]];

    expect(await against((_asked, before) => answers[before] ?? starting, 'task', 'wait', 'a')).to.include({ code: 0 });
  });

  it('fails at once if the node has never answered', async () => {
    expect(await against(() => starting, 'task', 'wait', 'a')).to.include({ code: 4 });
  });
});

describe('--follow at a node that restarts @slow', () => {
  const starting: Answer = [503, { code: 'unavailable' }];
  const output = (state: string, text: string): Answer => [200, { state, fence: 1, offset: 0, end: 1, text }];

  it('goes on with the output of a task', async () => {
    const answers = [output('running', 'a'), starting, output('succeeded', '')];

    expect(await against((_asked, before) => answers[before] ?? starting, 'task', 'output', 'a', '-f')).to.include({ code: 0 });
  });

  it('goes on with the audit log', async () => {
    const local = await localNode();
    const part: unknown = await (await fetch(`${local.base}/v1/audit`)).json();
    await local.stop();
    const answers: Answer[] = [[200, part], starting];

    expect(await against((_asked, before) => answers[before] ?? 'interrupt', 'audit', 'tail', '-f')).to.include({ code: 130 });
  });

  it('keeps its place in the audit log while the node is behind', async () => {
    const asked: string[] = [];
    const answer = (_asked: string, before: number, _url: string, target: string): Answer => {
      const index = [4, 3][before];
      asked.push(target);
      const part = { clusterId: 'c', after: { index, chain: '0'.repeat(64) }, entries: [], heads: [], sessions: [], renewals: [] };
      return index === undefined ? 'interrupt' : [200, part];
    };

    await against(answer, 'audit', 'tail', '-f');

    expect(asked.at(-1)).to.equal('/v1/audit?after=4');
  });

  it('fails at once if the node has never answered', async () => {
    expect(await against(() => starting, 'task', 'output', 'a', '-f')).to.include({ code: 4 });
    expect(await against(() => starting, 'audit', 'tail', '-f')).to.include({ code: 4 });
  });
});

describe('dlq retry of many tasks @slow', () => {
  it('says how many it has requeued when it fails on the way', async () => {
    const items = ['a', 'b', 'c'].map((id) => ({ ...task, id, state: 'dead' }));
    const answer = (asked: string): Answer =>
      asked === 'GET /v1/tasks' ? [200, { items }] : asked === 'POST /v1/tasks/a/retry' ? [503, { code: 'no_quorum' }] : [200, {}];

    const { code, err } = await against(answer, 'dlq', 'retry', '--type', 't');

    expect(code).to.equal(4);
    expect(err).to.contain('at least 2 of 3 dead tasks were requeued');
  });

  it('goes on past the tasks of other swarms', async () => {
    const items = Array.from({ length: 41 }, (_, i) => ({ ...task, id: `t${i}`, state: 'dead' }));
    const answer = (asked: string): Answer =>
      asked === 'GET /v1/tasks' ? [200, { items }] : asked === 'POST /v1/tasks/t40/retry' ? [200, {}] : [403, { code: 'forbidden' }];

    const { code, out, err } = await against(answer, 'dlq', 'retry', '--type', 't', '-o', 'json');

    expect(code).to.equal(7);
    expect(err).to.contain('40 of 41 were rejected');
    expect(JSON.parse(out)).to.deep.equal({ retried: 1, refused: 40 });
  });
});

describe('task submit --from @slow', () => {
  it('names the lines whose outcome is unknown if no answer comes', async () => {
    const answer = (asked: string): Answer => (asked === 'POST /v1/tasks' ? 'hang' : [200, { items: [] }]);

    const { err } = await against(answer, 'task', 'submit', '--from', '-', '--timeout', '300ms');

    expect(err).to.contain('perhaps those of lines 1 to 1');
  });
});

describe('flow submit with a task whose outcome is unknown @slow', () => {
  const submit = (named: object, code: string) =>
    against(
      () => [
        200,
        {
          items: [
            { id: 'named', ...named },
            { id: 'p-2', code },
          ],
        },
      ],
      'flow',
      'submit',
      '-',
      '--id',
      'p',
    );

  for (const code of ['outcome_unknown', 'timeout', 'aborted'])
    it(`names the --id after ${code}`, async () => {
      const { err } = await submit({ state: 'pending' }, code);

      expect(err).to.contain('run it again with --id p');
      expect(err).to.contain('1 of 2 tasks rejected or unconfirmed');
    });

  it('advises no new id for it if another task has a conflict', async () => {
    const { err } = await submit({ code: 'id_conflict' }, 'outcome_unknown');

    expect(err).to.contain('give new ids only to the rejected tasks, such as named');
  });
});

describe('agent drain --within @slow', () => {
  it('says at Ctrl-C that the drain goes on', async () => {
    const answers: Readonly<Record<string, Answer>> = {
      'GET /v1/status': [200, { appliedIndex: 1 }],
      'GET /v1/tasks': [200, { items: [{ ...task, id: 'a', state: 'running', agent: 'w' }] }],
      'POST /v1/agents/w/drain': [200, {}],
    };

    const { code, err } = await against((asked) => answers[asked] ?? 'interrupt', 'agent', 'drain', 'w', '--within', '1m');

    expect(code).to.equal(130);
    expect(err).to.contain('interrupted; the drain goes on');
  });
});

describe('Ctrl-C while a node has the request @slow', () => {
  const upTo = (last: string) => (asked: string, _before: number, url: string) =>
    asked.startsWith(last) ? 'interrupt' : ([200, statusAt(url)] as const);

  it('says that a write may have taken effect, and not so of a read', async () => {
    const write = await against(upTo('DELETE'), 'dlq', 'purge');
    const read = await against(upTo('GET'), 'dlq', 'list');

    expect([write.code, read.code]).to.deep.equal([130, 130]);
    expect(write.err).to.contain('may have taken effect');
    expect(read.err).to.equal('quorate: dlq list: interrupted\n');
  });

  for (const verb of ['drain', 'leave'])
    it(`says that it does not call member ${verb} off`, async () => {
      const { code, err } = await against(upTo('POST'), 'member', verb);

      expect(code).to.equal(130);
      expect(err).to.contain('goes on and stops');
    });
});

describe('member add @slow', () => {
  it('speaks of members, not of tasks, if the name is taken', async () => {
    const flags = ['--name', 'n1', '--http', 'http://h:1', '--peer', 'h:2'];

    const { code, err } = await against(() => [409, { code: 'id_conflict', detail: 'the name is used' }], 'member', 'add', 'id', ...flags);

    expect(code).to.equal(5);
    expect(err).to.contain('choose another --name').and.not.contain('task');
  });
});
