import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect } from 'chai';
import { createClient, createWorker, FatalTaskError } from '../../../src/client/index.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { BatchExporter } from '../../../src/node/telemetry/batch-exporter.ts';
import { otlpJson } from '../../../src/node/telemetry/otlp-json.ts';
import { collectorOf } from '../../../src/node/telemetry/otlp.ts';
import type { TraceSpan } from '../../../src/node/telemetry/spans.ts';
import { until } from '../../support/polling.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';
import { root } from './monitoring-files.ts';

const name = { traceId: 'a1'.repeat(16), spanId: 'b2'.repeat(8), traceState: 'vendor=1' };
const bare: TraceSpan = { ...name, parentSpanId: undefined, name: 'wait', kind: 'internal', startTs: 1, endTs: 2, attributes: [] };
const full: TraceSpan = {
  ...name,
  parentSpanId: 'c3'.repeat(8),
  name: `process "größe" \ud800 ${'x'.repeat(20_000)}`,
  kind: 'consumer',
  startTs: 1_800_000_000_123,
  endTs: 1_800_000_000_456,
  attributes: [
    { text: '', absent: undefined },
    { zero: 0, negative: -3, wide: 2 ** 31, large: 2 ** 52, fraction: 0.25 },
  ],
  error: 'it has failed',
  link: name,
};

/** The JSON of Protocol Buffers has ids in base64 and enums by name. OTLP's has them as hexadecimal and numbers. */
const enums: Record<string, number> = { SPAN_KIND_INTERNAL: 1, SPAN_KIND_PRODUCER: 4, SPAN_KIND_CONSUMER: 5, STATUS_CODE_ERROR: 2 };
const asOtlp = (key: string, value: unknown) =>
  typeof value !== 'string' ? value : key.endsWith('Id') ? Uint8Array.fromBase64(value).toHex() : (enums[value] ?? value);

describe("end to end: traces, read by OpenTelemetry's own decoder", () => {
  const requests: { protocol: string }[] = [];
  let collector: ChildProcess;
  let ports: Record<string, number>;

  before(async () => {
    const script = join(root, 'test/end-to-end/operations/otlp-collector.py');
    const child = spawn(process.env['OTEL_PYTHON'] ?? 'python3', ['-B', script], { stdio: ['ignore', 'pipe', 'ignore'] });
    collector = child;
    createInterface({ input: child.stdout }).on('line', (line) => requests.push(JSON.parse(line, asOtlp)));
    ports = (await until('the collector, which needs opentelemetry-proto and grpcio', () => requests.shift())) as never;
  });
  beforeEach(() => requests.splice(0));
  after(() => collector.kill());

  for (const protocol of ['http/protobuf', 'grpc'] as const) {
    it(`are over ${protocol} what they are in JSON, are repeated after a refusal, and counted if rejected`, async () => {
      const resource = { 'service.name': 'quorate' };
      const url = `http://127.0.0.1:${ports[protocol]}/v1/traces`;
      const receiver = collectorOf({ protocol, url, headers: { 'X-Key': 'k' }, resource, timeoutMs: 10_000 });
      const exporter = new BatchExporter(receiver, {
        leader: () => 'self',
        keepMs: 0,
        clock: { monotonicMs: () => 0 },
        logger: silentLogger,
      });

      exporter.add(() => [full, bare], 512);
      exporter.tick();
      await until('the response', () => exporter.counts.dropped || undefined).finally(() => exporter.stop());

      const json = JSON.parse(String(otlpJson.requestOf(resource, [full, bare])).replace(',"attributes":[]', ''));
      expect(await until('the request', () => requests[0])).to.deep.equal({ protocol, key: 'k', ...json });
      expect(exporter.counts).to.deep.equal({ sent: 511, dropped: 1 });
    });

    it(`leave a daemon over ${protocol}, if OTEL_EXPORTER_OTLP_PROTOCOL says so`, async () => {
      const variables = {
        OTEL_EXPORTER_OTLP_PROTOCOL: protocol,
        OTEL_EXPORTER_OTLP_ENDPOINT: `${protocol === 'grpc' ? '' : 'http://'}127.0.0.1:${ports[protocol]}`,
        OTEL_EXPORTER_OTLP_INSECURE: 'true',
      };
      Object.assign(process.env, variables);
      const cluster = await ProcessCluster.up(1).finally(() => Object.keys(variables).map((each) => delete process.env[each]));
      try {
        await using client = createClient({ endpoints: cluster.endpoints });
        const worker = createWorker({ client, agent: { id: 'greeter', capabilities: [] } });
        worker.onTask('greet', () => Promise.reject(new FatalTaskError('no greeting today')));
        await worker.start();

        await client.tasks.submit({ type: 'greet' });

        const request = await until('the trace', () => requests[0]).finally(() => worker.drain());
        expect(request).to.include({ protocol });
        expect(JSON.stringify(request)).to.match(/"send greet".*"process greet".*"no greeting today"/);
      } finally {
        await cluster.down();
      }
    });
  }
});
