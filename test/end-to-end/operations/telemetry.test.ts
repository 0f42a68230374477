import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT_CONTEXT, defaultTextMapGetter } from '@opentelemetry/api';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { expect } from 'chai';
import * as z from 'zod';
import { publicKeyOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { createClient, createWorker } from '../../../src/client/index.ts';
import { verifySignature } from '../../../src/crypto/node.ts';
import { dataOf, joinAs, modernAt } from '../../support/api/mcp-clients.ts';
import { until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';
import { runWith } from '../../support/processes/run.ts';
import { type ReceivedSpan, spansIn, WebReceiver } from '../../support/processes/web-receiver.ts';
import { alertRules, namesIn, panelQueries, run, scalingQueries } from './monitoring-files.ts';

const secret = Buffer.from('a secret of thirty-two bytes ...');
const noticeSchema = z.object({ id: z.string(), node: z.string(), text: z.string(), data: z.record(z.string(), z.string()) });
const claimSchema = z.object({
  items: z.tuple([z.object({ fence: z.number(), traceparent: z.string(), baggage: z.string().optional() })]),
});
const parentOf = (digit: string, flags = '01'): string => `00-${digit.repeat(32)}-${'b'.repeat(16)}-${flags}`;
const whatOf = ({ name, attributes }: ReceivedSpan): string =>
  `${name} ${attributes['quorate.wait.reason'] ?? attributes['quorate.outcome'] ?? ''}`.trim();

describe('end to end: traces, notifications and metrics of a cluster with tokens', () => {
  const collector = new WebReceiver();
  const hook = new WebReceiver();
  const directory = mkdtempSync(join(tmpdir(), 'quorate-telemetry-'));
  let cluster: ProcessCluster;
  let token = '';
  let collectorUrl = '';
  let base = '';
  let generation = 0;
  let doomed: Awaited<ReturnType<typeof claim>>;

  const ask = (url: string, init: RequestInit = {}, headers = {}): Promise<Response> =>
    fetch(url, { ...init, headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers } });
  const call = async (method: string, path: string, body?: unknown, headers = {}): Promise<Record<string, unknown>> => {
    const response = await ask(base + path, { method, body: JSON.stringify(body) }, headers);
    const answer = (await response.json()) as Record<string, unknown>;
    expect(response.status, JSON.stringify(answer)).to.be.below(300);
    return answer;
  };
  const submit = (id: string, fields = {}, headers = {}) => call('POST', '/v1/tasks', { id, type: id, ...fields }, headers);
  const claim = async (type: string) =>
    claimSchema.parse(await call('POST', '/v1/agents/curl/claims', { generation, types: [type], waitMs: 20_000 })).items[0];
  const finish = async (id: string, fields = {}) => call('POST', `/v1/tasks/${id}/complete`, { fence: (await claim(id)).fence, ...fields });
  const ofTask = (id: string): ReceivedSpan[] => collector.spans.filter(({ attributes }) => attributes['messaging.message.id'] === id);
  const traceOf = (id: string): Promise<ReceivedSpan[]> =>
    until(`the trace of ${id}`, () => (ofTask(id).length > 0 ? ofTask(id) : undefined));
  const metricsOf = async (endpoint: string): Promise<string> => (await ask(`${endpoint}/metrics`)).text();
  const valueIn = (metrics: string, series: string): number =>
    Number(
      metrics
        .split('\n')
        .find((line) => line.startsWith(`${series} `))
        ?.split(' ')
        .at(-1),
    );
  const leader = (): Promise<string> =>
    until(
      'a leader',
      async () => z.object({ leader: z.object({ http: z.string() }) }).safeParse(await call('GET', '/v1/status')).data?.leader.http,
    );
  /** Runs a command that serves metrics until they match. */
  async function metricsOfCommand(wanted: RegExp, ...args: string[]): Promise<string> {
    const port = await freePorts(1);
    const stop = new AbortController();
    const ended = runWith({ interrupt: stop.signal }, ...args, '--endpoints', base, '--listen', String(port));
    const read = async () => [await metricsOf(`http://127.0.0.1:${port}`).catch(() => '')].find((text) => wanted.test(text));
    const text = await until(`the metrics of ${args[0]}`, read).finally(() => stop.abort());
    expect(await ended).to.include({ code: 0 });
    return text;
  }
  const notices = () => hook.accepted.map(({ body }) => noticeSchema.parse(JSON.parse(body)));

  before(async () => {
    collectorUrl = await collector.start();
    writeFileSync(join(directory, 'secret'), `whsec_${secret.toString('base64')}\n`);
    const settings = {
      OTEL_EXPORTER_OTLP_ENDPOINT: collectorUrl,
      OTEL_EXPORTER_OTLP_HEADERS: 'x-key=a%20b',
      OTEL_EXPORTER_OTLP_TIMEOUT: '1000',
      OTEL_SERVICE_NAME: 'swarm',
      OTEL_RESOURCE_ATTRIBUTES: 'deployment.environment.name=test',
    };
    Object.assign(process.env, settings);
    const keys = { auth: 'token', 'notify-secret-file': join(directory, 'secret') };
    const flags = ['--votes-auto-approve', 'routine', '--trace-sample', 'task=0', '--notify-url', `${await hook.start()}/secret-path`];
    // A new leader repeats the last spans and notices, so a stall must cause no election.
    cluster = await ProcessCluster.withKeys(keys, 4, ...flags, ...steady).finally(() => {
      for (const name of Object.keys(settings)) Reflect.deleteProperty(process.env, name);
    });
    token = readFileSync(join(cluster.directory, 'admin.token'), 'utf8').trim();
    base = cluster.endpoints[0] ?? '';
    const first = await leader();
    base = cluster.endpoints.find((endpoint) => endpoint !== first) ?? '';
    generation = Number((await call('PUT', '/v1/agents/curl', { capabilities: [], concurrency: 8, ttlMs: 300_000 }))['generation']);
    // It waits for a person from the start, so that no test has to wait for that.
    const vote = { method: 'POST', body: JSON.stringify({ subject: 'by-hand', kind: 'rare', timeoutMs: 600_000 }) };
    await until('a quorum to be reachable', async () => (await ask(`${base}/v1/votes`, vote)).ok || undefined);
    // The same for a lease that is to expire, but not before the claim is answered.
    await submit('doomed', { maxAttempts: 1, leaseMs: 3000 });
    doomed = await claim('doomed');
  });

  after(async () => {
    await cluster.down();
    await Promise.all([collector.stop(), hook.stop()]);
    rmSync(directory, { recursive: true });
  });

  it('makes one trace from the request through approval and two attempts, with baggage and correlation', async () => {
    const beganTs = Date.now();
    const fields = { approval: 'person', correlation: 'run-1', backoff: { baseMs: 100, factor: 1, maxMs: 100 } };
    await submit('report', fields, { traceparent: parentOf('a'), baggage: 'tenant=acme%20inc;p, user=7' });
    // A repeat is another span of the submitter, and still the same task.
    await submit('report', fields, { traceparent: parentOf('c') });
    await call('POST', '/v1/tasks/report/gates/approval', { open: true });
    const first = await claim('report');
    await call('POST', '/v1/tasks/report/fail', { fence: first.fence, error: 'no "data"' });
    const second = await claim('report');
    await call('POST', '/v1/tasks/report/complete', { fence: second.fence, usage: { usd: 0.25, input_tokens: 900 } });

    const [send, ...rest] = await traceOf('report');
    const attempts = rest.filter(({ kind }) => kind === 5);
    const waits = ['approval', 'no_agent'].map((why) => `wait report ${why}`);
    const retry = ['wait report backoff', 'wait report no_agent', 'process report succeeded'];
    expect(rest.map(whatOf)).to.deep.equal([...waits, 'process report failed', ...retry]);
    expect(send).to.include({ name: 'send report', kind: 4, traceId: 'a'.repeat(32), parentSpanId: 'b'.repeat(16) });
    expect(send?.startTimeUnixNano).to.be.within(beganTs - 1000, Date.now());
    expect(send?.resource).to.include({ 'service.name': 'swarm', 'deployment.environment.name': 'test' });
    expect(rest.map((span) => span.startTimeUnixNano)).to.deep.equal([send, ...rest.slice(0, -1)].map((span) => span?.endTimeUnixNano));
    for (const span of rest) expect(span).to.include({ traceId: send?.traceId, parentSpanId: send?.spanId });
    for (const span of rest) expect(span.attributes).to.include({ 'baggage.tenant': 'acme inc', 'quorate.correlation': 'run-1' });
    expect(attempts.map(({ traceId, spanId }) => `00-${traceId}-${spanId}-01`)).to.deep.equal([first.traceparent, second.traceparent]);
    expect(first.baggage).to.equal('tenant=acme%20inc;p, user=7');
    expect(attempts[0]).to.deep.include({
      status: { code: 2, message: 'no "data"' },
      links: [{ traceId: send?.traceId, spanId: send?.spanId }],
    });
    expect(attempts[0]?.attributes).to.include({
      'quorate.agent': 'curl',
      'quorate.attempt': 1,
      'quorate.fence': first.fence,
      'error.type': 'failed',
    });
    expect(attempts[1]?.attributes).to.include({
      'quorate.usage.usd': 0.25,
      'gen_ai.usage.input_tokens': 900,
      'gen_ai.agent.name': 'curl',
    });
    expect(collector.accepted[0]?.headers).to.include({ 'x-key': 'a b', 'content-type': 'application/json' });
  });

  it("hangs a span of OpenTelemetry's SDK in a handler under the attempt", async () => {
    const exporter = new OTLPTraceExporter({ url: `${collectorUrl}/v1/traces` });
    const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
    const client = createClient({ endpoints: [base], token });
    const worker = createWorker({ client, agent: { id: 'library', capabilities: ['think'] } });
    worker.onTask('think', ({ baggage }, { traceparent, tracestate }) => {
      const parent = new W3CTraceContextPropagator().extract(ROOT_CONTEXT, { traceparent, tracestate }, defaultTextMapGetter);
      provider.getTracer('agent').startSpan('chat', { attributes: { baggage } }, parent).end();
      return Promise.resolve(1);
    });
    await worker.start();

    await client.tasks.submit({
      id: 'think',
      type: 'think',
      requires: ['think'],
      traceparent: parentOf('d'),
      tracestate: 'v=1',
      baggage: 'k=v',
    });
    const attempt = (await traceOf('think')).at(-1);
    await Promise.all([worker.drain(), provider.shutdown()]);
    client.close();

    const chat = collector.spans.find(({ name }) => name === 'chat');
    expect(chat).to.deep.include({
      traceId: 'd'.repeat(32),
      traceState: 'v=1',
      parentSpanId: attempt?.spanId,
      attributes: { baggage: 'k=v' },
    });
  });

  it('gives a command the context of its attempt, so that a task which it submits hangs there', async () => {
    const env = { ...process.env, QUORATE_ENDPOINTS: base, QUORATE_TOKEN: token };
    const command = `'${process.execPath}' '${executable}' task submit child --id child --requires none --deadline 1ms --token ${token}`;
    const args = ['agent', 'run', '--id', 'shell', '--capabilities', 'shell', '--exec', command];
    const agent = spawn(process.execPath, [executable, ...args], { env, stdio: 'ignore' });

    await submit(
      'parent',
      { requires: ['shell'], traceparent: parentOf('e'), tracestate: 'v="1"', baggage: 'k=v' },
      { 'x-correlation-id': 'r-9' },
    );
    const [parent, child] = await Promise.all([traceOf('parent'), traceOf('child')]).finally(() => agent.kill());
    await once(agent, 'exit');

    for (const span of [...parent, ...child]) expect(span.traceState).to.equal('v="1"');
    for (const span of parent) expect(span.attributes).to.include({ 'quorate.correlation': 'r-9' });
    expect(child[0]).to.include({ traceId: 'e'.repeat(32), parentSpanId: parent.at(-1)?.spanId });
    expect(child.at(-1)?.attributes).to.include({ 'baggage.k': 'v', 'error.type': 'expired', 'quorate.task.state': 'expired' });
  });

  it('gives an agent over MCP the context of its attempt', async () => {
    const client = await modernAt(base, { token });
    const use = await joinAs(client, 'session', { capabilities: ['mcp'] });
    const items = [{ id: 'tool', type: 'tool', requires: ['mcp'] }];
    await client.callTool({
      name: 'submit_work',
      arguments: { items },
      _meta: { traceparent: parentOf('1'), tracestate: 'v=1', baggage: 'k=v' },
    });

    const taken = await client.callTool({ name: 'take_work', arguments: { me: use.me } });
    await use('finish', { work: dataOf(taken).work?.id, outcome: 'done' });
    await Promise.all([client.close(), call('DELETE', '/v1/agents/session')]);

    const attempt = (await traceOf('tool')).at(-1);
    expect(taken['_meta']).to.include({ traceparent: `00-${'1'.repeat(32)}-${attempt?.spanId}-01`, tracestate: 'v=1', baggage: 'k=v' });
  });

  it('leaves out a plain task, and keeps one that dies and a vote', async () => {
    await submit('plain', {}, { traceparent: 'broken', baggage: '=' });
    const plain = await claim('plain');
    await call('POST', '/v1/tasks/plain/complete', { fence: plain.fence });
    const { id } = await call('POST', '/v1/votes', { subject: 'deploy', kind: 'routine' });

    const spans = await traceOf('doomed');
    const vote = await until('the trace of the vote', () => collector.spans.find(({ name }) => name === 'decide deploy'));

    expect(plain.traceparent).to.match(/-00$/);
    expect(ofTask('plain')).to.deep.equal([]);
    expect(spans[0]).to.not.have.property('parentSpanId');
    expect(doomed.traceparent).to.equal(`00-${spans[0]?.traceId}-${spans.at(-1)?.spanId}-00`);
    expect(spans.at(-1)?.attributes).to.include({ 'error.type': 'lease_expired', 'quorate.task.state': 'dead' });
    expect(vote.attributes).to.include({ 'quorate.vote.id': id, 'quorate.vote.outcome': 'approve', 'quorate.vote.quorum': 3 });
  });

  it('posts each new item that waits for a person once, signed, and tries again after a failure', async () => {
    const seen = hook.seen;
    hook.answer = () => ({ status: hook.seen === seen ? 500 : 200 });
    await submit('publish', { approval: 'person', title: 'Go <!channel>' });
    await submit('question', { requires: ['person'] });
    await submit('sequel', { after: ['doomed'] });
    await call('PUT', '/v1/queues/paid', { budget: { usd: { limit: 1 } } });
    await submit('costly', { queue: 'paid' });
    await finish('costly', { usage: { usd: 2 } });
    await call('PUT', '/v1/queues/paid', { weight: 2 });
    await call('PUT', '/v1/queues/held', { paused: true });

    // The first test's approval may have come before its notice was sent.
    const items = () =>
      notices().flatMap(({ data: { gate, task, queue } }) => (task === 'report' || gate === 'vote' ? [] : `${gate} ${task ?? queue}`));
    const hasVote = () => notices().some(({ text }) => text.includes('the vote on by-hand'));
    await until('the notices', () => (items().includes('paused held') && hasVote() ? true : undefined));

    expect(items()).to.have.members(['approval publish', 'agent question', 'after sequel', 'budget paid', 'paused held']);
    // A stall may hold up the routine vote, and a late founder causes a renewal. Such votes get their own notice.
    const votes = notices().flatMap(({ data }) => data['vote'] ?? []);
    expect(votes).to.have.members([...new Set(votes)]);
    expect(notices().find(({ data }) => data['task'] === 'publish')?.text).to.match(/\(Go ‹!channel›\).*Next: quorate approve publish$/);
    for (const { headers, body } of hook.accepted) {
      const signed = Buffer.from(`${String(headers['webhook-id'])}.${String(headers['webhook-timestamp'])}.${body}`);
      const [shared, own = ''] = String(headers['webhook-signature']).split(' ');
      const key = publicKeyOf(noticeSchema.parse(JSON.parse(body)).node) ?? Buffer.alloc(0);
      expect(shared).to.equal(`v1,${createHmac('sha256', secret).update(signed).digest('base64')}`);
      expect(verifySignature(key, signed, Buffer.from(own.replace('v1a,', ''), 'base64'))).to.equal(true);
    }
    expect(JSON.stringify(await call('GET', '/v1/debug')))
      .to.include('notify-url')
      .and.not.include('secret-path');
  });

  it('has metrics that promtool accepts, with every name and label of the rules and panels', async () => {
    for (const id of ['kept', 'kept', 'ended']) await call('PUT', `/v1/sessions/${id}`, { data: 1, ttlMs: 60_000 });
    await call('DELETE', '/v1/sessions/ended');
    await submit('odd', { type: 'a "b"\\' });
    const { fence } = await claim('a "b"\\');
    await ask(`${base}/v1/tasks/odd/complete`, { method: 'POST', body: JSON.stringify({ fence: fence - 1 }) });
    await call('POST', '/v1/tasks/odd/complete', { fence });
    await ask(`${base}/v1/tasks`, {}, { origin: 'https://elsewhere.example' });

    const metrics = await metricsOf(base);

    const probeToken = (await call('POST', '/v1/tokens', { scopes: ['read', 'keys'], keys: 'quorate-probe' }))['token'];
    const others = await Promise.all([
      leader().then(metricsOf),
      metricsOfCommand(/^quorate_probe_rounds_total\{result="ok"\} [1-9]/m, 'probe', '--token', String(probeToken)),
      metricsOfCommand(/^quorate_plan_left_seconds\{resource="memory"\}/m, 'plan', '--sample', '1s', '--token', token),
    ]);

    for (const text of [metrics, ...others]) expect(run('promtool', ['check', 'metrics'], text)).to.deep.equal({ status: 0, output: '' });
    expect(['missing', 'margin'].map((name) => valueIn(others[0], `quorate_voters_${name}`))).to.deep.equal([0, 1]);
    const lines = [metrics, ...others].join('\n').split('\n');
    for (const query of [...alertRules().map(({ expr }) => expr), ...panelQueries(), ...scalingQueries()]) {
      const names = namesIn(query);
      const seriesOf = (name: string): string[] => lines.filter((line) => line.startsWith(`${name} `) || line.startsWith(`${name}{`));
      expect(names.metrics, query).to.not.be.empty;
      // Prometheus adds `up` and these labels.
      for (const name of names.metrics) if (name !== 'up') expect(seriesOf(name), name).to.not.be.empty;
      for (const label of names.labels.filter((each) => !['cluster', 'region', 'instance', 'job'].includes(each)))
        expect(names.metrics.flatMap(seriesOf).join(), query).to.match(new RegExp(`[{,]${label}=`));
    }
    const expected = {
      'task_attempts_total{type="report",outcome="failed"}': 1,
      'task_run_seconds_count{type="report"}': 2,
      'task_wait_seconds_count{queue="paid"}': 1,
      'usage_total{queue="paid",unit="usd"}': 2,
      'agents{status="available"}': 1,
      'auth_refused_total{reason="forbidden"}': 1,
      task_stale_fence_total: 1,
      leases_expired_total: 1,
      approvals_open: 1,
      sessions: 1,
      'region_info{region="(none)"}': 1,
    };
    for (const [series, value] of Object.entries(expected)) expect(valueIn(metrics, `quorate_${series}`), series).to.equal(value);
  });

  it('goes on while the collector hangs and counts the drops; the next leader sends the same spans', async () => {
    const first = await leader();
    const drops = async (): Promise<number> => valueIn(await metricsOf(first), 'quorate_spans_dropped_total');
    // The collector runs in this process, so it may have been late before.
    const dropsBefore = await drops();
    const lost: ReceivedSpan[] = [];
    collector.answer = ({ body }) => {
      lost.push(...spansIn(body));
      return 'hang';
    };
    await submit('unheard', { traceparent: parentOf('f') });
    await finish('unheard');
    await until('a request that hangs', () => lost[0]);
    await submit('meanwhile');
    await finish('meanwhile');
    const dropped = await until('the drop', async () => (await drops()) - dropsBefore || undefined);
    await submit('last', { traceparent: parentOf('9') });
    await finish('last');
    await until('the last request of this leader', () => lost.find(({ name }) => name === 'send last'));
    const noticesBefore = new Set(notices().map(({ id }) => id));

    process.kill(cluster.pid(cluster.endpoints.indexOf(first) + 1), 'SIGKILL');
    collector.answer = () => ({ status: 200 });

    expect(dropped).to.equal(3);
    expect(await traceOf('last')).to.deep.equal(lost.filter(({ traceId }) => traceId === '9'.repeat(32)));
    await submit('later', { approval: 'person' });
    await until('a notice of the next leader', () => notices().find(({ data }) => data['task'] === 'later'));
    expect(notices().filter(({ id }) => !noticesBefore.has(id))).to.have.length(1);
  });
});
