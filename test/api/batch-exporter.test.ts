import { expect } from 'chai';
import { silentLogger } from '../../src/core/logger.ts';
import { BatchExporter } from '../../src/node/telemetry/batch-exporter.ts';
import { collectorOf } from '../../src/node/telemetry/otlp.ts';
import type { SpanSource } from '../../src/node/telemetry/spans.ts';
import { until } from '../support/polling.ts';
import { WebReceiver } from '../support/processes/web-receiver.ts';

describe('api: spans on their way to a collector', () => {
  let receiver: WebReceiver;
  let exporter: BatchExporter<SpanSource>;
  let leader: 'self' | 'other' | 'none';
  let nowMs = 0;
  let made = 0;

  const add = (name: string, size = 1): void => {
    const span = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), parentSpanId: undefined, name, startTs: 1, endTs: 2, attributes: [] };
    const source: SpanSource = () => {
      made++;
      return [{ ...span, kind: 'internal' }];
    };
    exporter.add(source, size);
  };
  const tickAfter = (ms: number): void => {
    nowMs += ms;
    exporter.tick();
  };

  beforeEach(async () => {
    receiver = new WebReceiver();
    leader = 'self';
    made = 0;
    const collector = collectorOf({
      protocol: 'http/json',
      url: `${await receiver.start()}/v1/traces`,
      headers: {},
      resource: {},
      timeoutMs: 10_000,
    });
    exporter = new BatchExporter(collector, {
      leader: () => leader,
      keepMs: 5000,
      clock: { monotonicMs: () => nowMs },
      logger: silentLogger,
    });
  });

  afterEach(async () => {
    await receiver.stop();
    await exporter.stop();
  });

  it('a follower makes none, and as the new leader sends those of the last seconds and of the time without a leader', async () => {
    leader = 'other';
    add('old');
    tickAfter(4000);
    add('recent \ud800');
    tickAfter(2000);
    leader = 'none';
    tickAfter(60_000);
    expect(made).to.equal(0);

    leader = 'self';
    await exporter.stop();

    expect(receiver.spans.map(({ name }) => name)).to.deep.equal(['recent \ufffd']);
  });

  it('a batch that cannot be made is dropped and counted, and the next one is sent', async () => {
    exporter.add(() => expect.fail('a bug'), 512);
    add('next');

    await exporter.stop();

    expect(exporter.counts).to.deep.equal({ sent: 1, dropped: 512 });
  });

  it('beyond the limit they are dropped and counted, and never made, while one request hangs', async () => {
    receiver.answer = () => 'hang';
    add('first', 512);
    tickAfter(0);
    await until('the request', () => receiver.seen || undefined);

    for (let i = 0; i < 20_000; i++) add('more');
    tickAfter(1000);

    expect({ ...exporter.counts, made }).to.deep.equal({ sent: 0, dropped: 20_000 - 16_384, made: 1 });
    nowMs += 10_000;
  });

  for (const [form, retryAfter] of Object.entries({
    seconds: (): string => '1800',
    'a date': () => new Date(Date.now() + 1_800_000).toUTCString(),
  }))
    it(`a collector that asks for a pause by ${form} gets nothing before its end, and then all`, async () => {
      receiver.answer = () => (receiver.seen === 0 ? { status: 429, headers: { 'retry-after': retryAfter() } } : { status: 200 });
      add('first', 512);
      add('second', 512);
      // A stop sends all that is due, and waits for the answers.
      await exporter.stop();

      nowMs += 1_700_000;
      await exporter.stop();
      expect(receiver.seen).to.equal(1);
      nowMs += 100_000;
      await exporter.stop();

      expect(receiver.spans.map(({ name }) => name)).to.deep.equal(['first', 'second']);
    });

  it('a busy collector gets them again, one that refuses them does not, and a part that it rejects is counted', async () => {
    const answers = [{ status: 503 }, { status: 200, body: '{"partialSuccess":{"rejectedSpans":"12"}}' }, { status: 400 }];
    receiver.answer = () => answers.shift() ?? 'hang';

    add('first', 512);
    add('second', 512);
    tickAfter(0);

    await until('both batches', () => (exporter.counts.dropped > 12 ? true : undefined));
    expect({ ...exporter.counts, requests: receiver.seen }).to.deep.equal({ sent: 500, dropped: 524, requests: 3 });
  });
});
