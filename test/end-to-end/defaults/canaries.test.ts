import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect } from 'chai';
import { ScriptedModel } from '../../support/executor/scripted-model.ts';
import { until } from '../../support/polling.ts';
import { WebReceiver } from '../../support/processes/web-receiver.ts';
import { Journeys } from './journeys.ts';
import { answersTo, answersToAnotherUser, logsIn, watchCommandLines } from './sinks.ts';

/** Each sink, with a harmless text that it must have. That shows that the judge has looked at the right place. */
const controls = {
  'a log': '"leader"',
  'a command line': 'browser ',
  'an answer to a token that reads': 'The tool has seen',
  'an answer to another user': 'ok',
  'a commit': 'changed.txt',
  'a trace': 'process trace',
  'a request to a model': 'Ada',
  'a request to a proxy': '/livez',
};

describe('end to end: the journeys of the README leak no planted secret', function () {
  this.timeout(600_000);
  const found = new Map<string, string>();
  const note = (sink: keyof typeof controls, text: string): void => void found.set(sink, (found.get(sink) ?? '') + text);
  const collector = new WebReceiver();
  const model = new ScriptedModel(({ messages }) => {
    note('a request to a model', JSON.stringify(messages));
    return { content: 'fine' };
  });
  const proxy = createServer((socket) =>
    socket
      .on('error', () => {})
      .on('data', (bytes) => {
        note('a request to a proxy', String(bytes));
        // It plays the node too, so that it sees the request within a tunnel.
        if (String(bytes).startsWith('CONNECT')) socket.write('HTTP/1.1 200 OK\r\n\r\n');
        else socket.end('HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n');
      }),
  );
  let journeys: Journeys | undefined;

  before(async function () {
    // Another user, and the command lines of all.
    if (process.getuid?.() !== 0 || process.platform !== 'linux') this.skip();
    journeys = new Journeys();
    const { env, home } = journeys.machine;
    for (const name of ['ANTHROPIC_API_KEY', 'AWS_SECRET_ACCESS_KEY', 'OPENAI_API_KEY']) env[name] = journeys.plant(name);
    env['OTEL_EXPORTER_OTLP_ENDPOINT'] = await collector.start();
    await once(proxy.listen(0, '127.0.0.1'), 'listening');

    await journeys.quickStart();
    const { dev } = journeys.urls;
    note('an answer to another user', await answersToAnotherUser([`${dev}/livez`, `${dev}/v1/tasks/diary`, `${dev}/v1/history?full=true`]));
    await journeys.programsBehind(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    const reader = await journeys.ownCluster();
    const commandLines = watchCommandLines();
    note('a command line', await journeys.dashboard());
    await journeys.tasks();
    await journeys.spreadsheet(await model.start());
    note('a commit', await journeys.night());

    note('a command line', commandLines());
    const ids = ['traced', 'mistake', 'staff', 'staff-1', 'night', 'night-1', 'tracer', 'coder', 'default'];
    note('an answer to a token that reads', await answersTo(journeys.urls.own, reader, ids));
    await until('a trace', () => collector.spans.find(({ name }) => name === 'process trace'));
    note('a trace', collector.accepted.map(({ body }) => body).join());
    note('a log', logsIn(home) + journeys.printed.join('\n'));
  });

  after(async () => {
    await journeys?.end();
    await collector.stop();
    model.stop();
    proxy.close();
  });

  it('have planted the tokens of the administrator and of a worker', () => {
    expect([...(journeys?.marks.keys() ?? [])]).to.include.members(['token 1', 'token 2']);
  });

  for (const [sink, control] of Object.entries(controls))
    it(`into ${sink}`, () => {
      const text = found.get(sink) ?? '';

      const leaked = [...(journeys?.marks ?? [])].filter(([, mark]) => text.includes(mark)).map(([name]) => name);

      expect(leaked).to.deep.equal([]);
      expect(text.includes(control), `it has "${control}"`).to.equal(true);
    });
});
