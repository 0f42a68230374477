import { existsSync } from 'node:fs';
import { expect } from 'chai';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { until } from '../../support/polling.ts';
import { type Ended, runWith } from '../../support/processes/run.ts';

describe('work: commands', () => {
  let local: LocalNode;
  before(async () => {
    local = await localNode();
  });
  after(() => local.stop());

  /** Runs a command line as kim. Words are separated by spaces; `more` may contain some. */
  const piped = (stdin: string, line: string, ...more: string[]): Promise<Ended> =>
    runWith({ env: { USER: 'kim' }, readStdin: () => Promise.resolve(stdin) }, ...line.split(' '), ...more, '--endpoints', local.base);
  const quorate = (line: string, ...more: string[]): Promise<Ended> => piped('', line, ...more);
  const ok = async (line: string, ...more: string[]): Promise<string> => {
    const { code, out, err } = await quorate(line, ...more);
    expect(code, err).to.equal(0);
    return out;
  };
  const json = async (line: string): Promise<Record<string, unknown>> => JSON.parse(await ok(`${line} -o json`));
  const post = async (path: string, body: unknown): Promise<unknown> =>
    (await fetch(`${local.base}/v1/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
  /** Lets an agent take a task, and returns a function that ends the attempt. */
  const take = async (agent: string, task: string): Promise<(end: string, body?: object) => Promise<unknown>> => {
    await post(`agents/${agent}/claims`, { generation: (await json(`agent get ${agent}`))['generation'], task });
    const { fence } = await json(`task get ${task}`);
    return (end, body) => post(`tasks/${task}/${end}`, { fence, ...body });
  };
  const kill = async (task: string): Promise<void> => {
    await ok('agent register killer --capabilities none');
    await (await take('killer', task))('fail', { error: 'no such file', retryable: false });
  };

  describe('queue', () => {
    it('sends each setting, changes only those named, and unsets them', async () => {
      const limits = '--rate 2/s --burst 3 --intake 100/10m --intake-burst 7 --max-running 4 --max-waiting 50 --warn-at 0.5';
      const budget = '--budget usd=20,tokens=5M --reserve usd=0.5 --per 1d';
      const agents = '--weight 3 --strategy load-aware --weights load=1 --requires gpu --swarm blue';
      const tasks = '--priority 2 --max-attempts 9 --lease 1m --backoff 2s,3,1h';
      const failing = '--breaker-failures 2 --breaker-open 1m --breaker-trial 5s --dead-keep 10 --dead-for 1h';

      const set = await json(`queue set all ${limits} ${budget} ${agents} ${tasks} ${failing}`);
      const unset = await json('queue set all --unset rate,max-running,budget.tokens,reserve.usd,lease --weight 4');

      expect(set).to.deep.include({
        rate: { count: 2, perMs: 1000, burst: 3 },
        intake: { count: 100, perMs: 600_000, burst: 7 },
        maxRunning: 4,
        maxWaiting: 50,
        warnAt: 0.5,
        budget: { usd: { limit: 20, reserve: 0.5 }, tokens: { limit: 5e6, reserve: 250_000 }, perMs: 86_400_000 },
        weight: 3,
        strategy: 'load-aware',
        weights: { load: 1, latency: 0.3, failures: 0.2 },
        requires: ['gpu'],
        swarm: 'blue',
        task: { priority: 2, maxAttempts: 9, leaseMs: 60_000, backoff: { baseMs: 2000, factor: 3, maxMs: 3_600_000 } },
        breaker: { failures: 2, openMs: 60_000, trialMs: 5000 },
        dead: { keep: 10, forMs: 3_600_000 },
      });
      expect(unset).to.not.have.any.keys('rate', 'maxRunning');
      expect(unset).to.deep.include({ weight: 4, maxWaiting: 50, budget: { usd: { limit: 20, reserve: 1 }, perMs: 86_400_000 } });
      expect(unset['task']).to.include({ leaseMs: 10_000, priority: 2 });
      expect(await ok('queue list')).to.match(/^all +0 +0 +0 +- +0 of 20 usd +load-aware +-$/m);
    });

    for (const [flags, why] of [
      ['--rate 2', 'Expected a rate such as 2/s'],
      ['--budget usd=much', 'Expected a number such as'],
      ['--unset speed', 'Expected names of flags'],
      ['--unset rate --burst 2', '--unset and another flag both change rate'],
      ['--strategy best', 'least-used'],
      ['--burst 2', 'a burst needs a rate, and the queue has no rate — add --rate'],
      ['--reserve usd=1', 'add --budget usd=LIMIT'],
    ] as const)
      it(`ends ${flags} with 2`, async () => {
        const { code, err } = await quorate(`queue set bad ${flags}`);

        expect(err).to.contain(why);
        expect(code).to.equal(2);
      });

    it('says that a period without a budget has no effect', async () => {
      expect((await quorate('queue set free --per 1d')).err).to.contain('--per has no effect');
    });

    it('pauses with name and reason, resumes, and deletes', async () => {
      await ok('queue set slow');

      await ok('queue pause slow --reason', 'provider down');
      expect(await ok('queue get slow')).to.match(/paused by kim .* ago: "provider down"\n {2}next: quorate queue resume slow/);
      expect(await ok('waiting')).to.match(/^queue slow\n {2}gate paused/m);
      expect(await ok('queue resume slow')).to.equal('queue slow is resumed\n');
      expect(await ok('queue delete slow')).to.equal('queue slow deleted\n');

      expect(await quorate('queue pause slow')).to.include({ code: 3 });
    });
  });

  it('sets rules from YAML, takes back what it lists, and tests them', async () => {
    await ok('queue set gpu');
    await piped('- { id: render, when: { tenant: acme, type: { re: "render-.*" } }, to: gpu }', 'route set -');

    const listed = await ok('route list -o json');
    const again = await piped(listed, 'route set -');
    const stale = await piped('[]', `route set - --if-version ${JSON.parse(listed).version}`);

    expect([again.code, stale.code]).to.deep.equal([0, 5]);
    expect(await ok('route list')).to.match(/render +tenant=acme and type=~render-\.\* +gpu/);
    expect(await ok('route test --labels tenant=acme --type render-4k')).to.equal('queue gpu, by the rule render\n');
    expect(await ok('route test --labels tenant=acme')).to.equal('queue default, because no rule fits\n');
  });

  it('says what a condition must be if YAML has made a number of it', async () => {
    const { err } = await piped('- { id: new, when: { version: 2 }, to: default }', 'route set -');

    expect(err).to.contain('rules.0.when.version: must be a text');
  });

  it('sets, shows and deletes a schedule', async () => {
    await ok('schedule set nightly', '0 2 * * *', ...'--tz Asia/Tokyo --type report --overlap queue --missed all --lease 1m'.split(' '));

    const schedule = await json('schedule get nightly');
    expect(schedule).to.include({ overlap: 'queue', missed: 'all' });
    expect(schedule['task']).to.include({ type: 'report', leaseMs: 60_000 });
    expect(await ok('schedule list')).to.match(/nightly +0 2 \* \* \* +Asia\/Tokyo +report +\S+T17:00:00/);
    await ok('schedule delete nightly');
    expect(await quorate('schedule get nightly')).to.include({ code: 3 });
  });

  describe('task', () => {
    it('submits all fields, shows them, and opens both gates with the name of the person', async () => {
      const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
      await ok('queue set fields');
      await ok('task submit x --id first');
      const place = '--queue fields --labels a=b --after first --after-failure run --approval person --key k --in-order';
      await ok(`task submit x --id second --title Hello ${place} --correlation c7 --traceparent ${traceparent}`);

      const shown = (await ok('task get second')).replaceAll(/ +/g, ' ');
      for (const line of ['title Hello', 'queue fields', 'labels a=b', 'after first; after a failure: run', 'key k, in order', traceparent])
        expect(shown).to.contain(line);
      for (const filter of ['--correlation c7', '--queue fields'])
        expect(await ok(`task list ${filter}`)).to.match(/^TASK.*\nsecond .* blocked .* fields +after,approval\n$/);
      expect(await ok('task open second --gate after')).to.contain('still blocked');
      expect(await ok('approve second --reason fine')).to.equal('task second is approved, and is pending now\n');
      expect(await ok('task get second'))
        .to.contain('blocked: opened (kim)')
        .and.contain('pending: approved (kim: fine)');
      expect(await quorate('approve second')).to.include({ code: 5 });
    });

    it('cancels a task that is rejected', async () => {
      await ok('task submit x --id doubtful --approval person');

      await ok('approve doubtful --reject --by lee --reason no');

      expect(await ok('explain task doubtful'))
        .to.contain('a person rejected it')
        .and.contain('cancelled: rejected (lee: no)');
    });

    it('says how many tasks are before one', async () => {
      for (const flags of ['--id line-1', '--id line-2', '--id line-3', '--id urgent --priority 5']) await ok(`task submit line ${flags}`);

      expect(await ok('explain task line-2')).to.contain('it is behind 2 tasks of its kind');
      expect(await ok('explain task urgent')).not.to.contain('behind');
    });

    it('answers a question at no cost, and leaves no agent behind', async () => {
      await ok('queue set asked --budget usd=1');
      await ok('task submit ask --id which --queue asked --requires person,editor --swarm desk');
      await ok('task submit x --id no-question');
      expect(await ok('explain task which'))
        .to.contain('next: quorate answer which TEXT')
        .and.not.contain('agent run');

      expect((await quorate('answer which', 'x'.repeat(300_000))).code).to.equal(2);
      expect(await ok('task get which')).to.contain('pending  attempt 0');
      await ok('answer which', 'the second');

      expect(await ok('task get which')).to.match(/succeeded .* agent person-kim-\w+\nresult +"the second"/);
      expect(await ok('queue get asked')).to.contain('spent 0 of 1 usd');
      expect(await ok('agent list')).not.to.contain('person');
      expect([(await quorate('answer which again')).code, (await quorate('answer no-question yes')).code]).to.deep.equal([5, 2]);
    });
  });

  describe('flow', () => {
    it('quotes an id that a shell would expand', async () => {
      expect((await piped('- { type: t, id: "{1..3}" }', 'flow submit -')).err).to.contain("quorate task tree '{1..3}'");
    });

    it('says how to submit only the missing tasks after a full queue has taken some', async () => {
      const flow = '- { type: mail, queue: narrow }\n'.repeat(3);
      await ok('queue set narrow --max-waiting 2');
      const { code, err } = await piped(flow, 'flow submit -');
      await ok('queue set narrow --max-waiting 9');

      const [, again = ''] = /run it again with (--id \w+)/.exec(err) ?? [];
      const second = await piped(flow, `flow submit - ${again}`.trim());

      expect([code, second.code]).to.deep.equal([4, 0]);
      expect(err).to.contain('no task is submitted twice if each keeps its place in the list');
      expect(await json('queue get narrow')).to.include({ waiting: 3 });
    });

    it('submits no task if another task has the id of one', async () => {
      await ok('task submit other --id taken');

      const { code, err } = await piped('[{ id: fresh, type: t }, { id: taken, type: t }]', 'flow submit -');

      expect([code, (await quorate('task get fresh')).code]).to.deep.equal([5, 3]);
      expect(err).to.contain('the task id taken stands for another task');
    });

    it('draws a graph, and counts what it leaves out', async () => {
      const flow = ['a', 'b, after: [a]', 'c, after: [a]', 'd, after: [b, c]', 'e, after: [d]'].map((task) => `- { type: t, id: ${task} }`);
      expect((await piped(flow.join('\n'), 'flow submit -')).out).to.equal('submitted 5 tasks: 1 pending, 4 blocked\n');
      expect(await ok('task tree e --limit 0')).to.contain('under way before it: a (pending)');
      await kill('a');

      expect((await ok('task tree d')).split('\n')).to.deep.equal([
        'd  t  blocked',
        '',
        'it runs after 3 tasks: 2 blocked, 1 dead',
        '├─ b  t  blocked',
        '│  └─ a  t  dead at killer',
        '└─ c  t  blocked',
        '   └─ a  t  dead at killer  (also under b)',
        '',
        'it blocks 1 task: 1 blocked',
        '└─ e  t  blocked',
        '',
        'a is dead; next: quorate task retry a',
        '',
      ]);
      expect(await ok('task tree a --limit 1')).to.contain('├─ b  t  blocked\n│  └─ … 2 more: 2 blocked\n└─ … 1 more: 1 blocked\n');
    });

    for (const [flow, code, why] of [
      ['- { id: x', 2, 'stdin is not valid YAML or JSON'],
      ['id: x', 2, 'stdin has no list of tasks'],
      ['- { id: x }', 2, 'task 1 is not valid: type must be a text'],
      ['- { type: t, payload: 12345678901234567890 }', 2, "doesn't fit into a 64-bit float"],
      ['[{ id: x, type: t }, { id: x, type: u }]', 2, 'tasks 1 and 2 both have the id x'],
      ['[{ id: x, type: t, after: [y] }, { id: y, type: t }]', 2, "x is to run after y, which doesn't stand above it"],
      ['[{ id: x, type: t }, { id: y, type: t, priority: 10 }]', 2, 'task 2 (y): priority'],
      ['[{ id: x, type: t }, { id: y, type: t, after: [x, z] }]', 3, '2 of 2 tasks rejected: y is to run after z'],
    ] as const)
      it(`submits nothing of ${flow}`, async () => {
        const ended = await piped(flow, 'flow submit -');

        expect(ended.err).to.contain(why);
        expect([ended.code, (await quorate('task get x')).code]).to.deep.equal([code, 3]);
      });
  });

  it('lists, retries and deletes the dead tasks of one queue', async () => {
    for (const queue of ['left', 'right']) {
      await ok(`queue set ${queue}`);
      await ok(`task submit t --id ${queue}-1 --queue ${queue}`);
      await kill(`${queue}-1`);
    }

    expect(await ok('dlq list --queue left')).to.match(/^TASK.*\nleft-1 +t +left +1 +killer +no such file\n$/);
    expect(await ok('dlq get left-1')).to.contain('dead (killer): not_retryable');
    expect(await quorate('dlq retry')).to.include({ code: 2 });
    expect(await ok('dlq retry --queue left')).to.equal('requeued 1 dead task\n');
    expect(await ok('dlq purge --queue left')).to.equal('deleted 0 dead tasks\n');
    expect(await ok('queue delete right')).to.equal(
      'queue right deleted; it leaves 1 dead task: right-1\nto retry dead tasks, create their queue again: quorate queue set right\n',
    );
    expect(await ok('dlq purge --queue right')).to.equal('deleted 1 dead task\n');
  });

  for (const verb of ['list', 'retry', 'purge'])
    it(`says that the queue of dlq ${verb} is unknown`, async () => {
      const { code, err } = await quorate(`dlq ${verb} --queue typo`);

      expect(err).to.contain('there is no queue typo');
      expect(code).to.equal((await quorate('queue get typo')).code);
    });

  it('shows a seat, moves it, and watches only its group', async () => {
    await ok('agent register db-1 --capabilities db --group db --role primary');
    const { index } = await json('agent register db-2 --capabilities db --group db --role backup');
    await ok('agent register web-1 --capabilities web --group web');
    expect(await ok('explain agent db-2'))
      .to.contain('held by db-1, and only the holder gets tasks')
      .and.not.contain('when it claims');

    expect(await quorate('group move db --to db-2 --fence 1')).to.include({ code: 5 });
    expect(await ok('group move db --to db-2')).to.contain('db-2 holds the seat');

    expect(await ok('group get db')).to.match(/held by db-2[^]*db-1 \(primary\)/);
    expect(await ok('group list')).to.match(/^db +db-2 +\d+ +2$/m);
    const stop = new AbortController();
    const lines = new Array<string>();
    const out = (line: string): void => void (lines.push(line) && stop.abort());
    await runWith({ interrupt: stop.signal, out }, 'group', 'watch', 'db', '--from', String(index), '--endpoints', local.base);
    expect(lines[0]).to.match(/seat +group=db +holder=db-2 .* former=db-1/);
  });

  it('explains that the only able agent drains, and does not call a stranger the closest', async () => {
    await ok('agent register smith --capabilities forge');
    await ok('agent register baker --capabilities oven');
    await ok('agent drain smith');
    await ok('task submit t --id nail --requires forge');

    expect(await ok('explain task nail'))
      .to.contain('gate agent: no agent that can do it is up: smith is draining')
      .and.not.contain('closest');
  });

  it('explains an open breaker', async () => {
    await ok('queue set touchy --breaker-failures 1 --strategy learned');
    for (const agent of ['flaky', 'fine']) await ok(`agent register ${agent} --capabilities touchy`);
    for (const id of ['touchy-1', 'touchy-2', 'touchy-3']) await ok(`task submit t --id ${id} --queue touchy --requires touchy`);
    await take('fine', 'touchy-3');

    await (await take('flaky', 'touchy-1'))('fail', { error: 'timeout' });

    expect(await ok('explain agent flaky'))
      .to.contain('its breaker is open, after 1 failure in a row')
      .and.contain('learned cost');
    expect(await ok('explain task touchy-2'))
      .to.contain('gate agent: 2 agents can do it')
      .and.contain('1 with an open breaker');
  });

  for (const kind of ['agent', 'swarm'])
    it(`${kind} drain says for each task whether it finished or moved`, async () => {
      const name = `old-${kind}`;
      await ok(`agent register ${name} --capabilities x --swarms ${name} --concurrency 2`);
      for (const id of ['quick', 'slow']) await ok(`task submit t --id ${id}-${kind}`);
      const quick = await take(name, `quick-${kind}`);
      const slow = await take(name, `slow-${kind}`);

      const drained = ok(`${kind} drain ${name} --within 1m`);
      await until('the drain', async () => ((await ok(`explain agent ${name}`)).includes('move to others') ? true : undefined));
      await quick('complete');
      await slow('release');

      expect((await drained).split('\n').slice(1)).to.deep.equal([
        `task quick-${kind} of ${name}: finished`,
        `task slow-${kind} of ${name}: moved`,
        'drained: 1 finished, 1 moved',
        '',
      ]);
    });

  it('agent run gives its command the queue, the trace and earlier results, and reports its usage', async () => {
    const traceparent = `00-${'c'.repeat(32)}-${'d'.repeat(16)}-01`;
    const exec = `echo '{"usd":0.25}' > "$QUORATE_USAGE_FILE"
      if [ -z "$QUORATE_AFTER_FILE" ]; then echo "none$TRACEPARENT"; exit; fi
      echo "$QUORATE_USAGE_FILE $QUORATE_AFTER_FILE $QUORATE_QUEUE $QUORATE_CORRELATION $TRACEPARENT $(cat "$QUORATE_AFTER_FILE")"`;
    const stop = new AbortController();
    const parts = { interrupt: stop.signal, env: { PATH: process.env['PATH'], TRACEPARENT: 'of the worker' } };
    const flags = '--id sh --capabilities sh --swarms sh --group shells --role primary --weight 3'.split(' ');
    await ok('queue set shell --budget usd=9 --swarm sh --priority 9');
    await ok('task submit t --id one --queue shell');
    await ok(`task submit t --id two --queue shell --after one --correlation c9 --traceparent ${traceparent}`);

    const worker = runWith(parts, 'agent', 'run', ...flags, '--exec', exec, '--endpoints', local.base);
    const [{ result }, { weight }] = await json('task wait two')
      .then(async (task) => [task, await json('agent get sh')] as const)
      .finally(() => stop.abort());

    const [usageFile = '', afterFile = '', ...rest] = String(result).split(' ');
    expect((await worker).err).to.contain('agent sh holds the seat of group shells');
    expect(weight).to.equal(3);
    expect(rest).to.deep.equal(['shell', 'c9', traceparent, '[{"id":"one","state":"succeeded","result":"none"}]']);
    expect(await ok('queue get shell')).to.contain('spent 0.5 of 9 usd');
    expect([usageFile, afterFile].filter(existsSync)).to.deep.equal([]);
  });
});
