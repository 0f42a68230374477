import { expect } from 'chai';
import { mergedKeys } from '../../../daemon/node/config.ts';
import { readTelemetry } from '../../../daemon/node/telemetry.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { silentLogger } from '../../../src/core/logger.ts';

const read = async (env: Environment, flags: Record<string, string> = {}, logger = silentLogger) =>
  await readTelemetry('/nowhere', mergedKeys({ env: {}, flags: { name: 'n', ...flags } }), env, logger);
const on = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector:4318/' };

describe('daemon: settings of traces and notifications', () => {
  it('follow the variables of OpenTelemetry', async () => {
    const cases = [
      on,
      { ...on, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'https://other/in' },
      { ...on, OTEL_SDK_DISABLED: 'TRUE' },
      { ...on, OTEL_TRACES_EXPORTER: 'None' },
      {},
    ];

    const urls = await Promise.all(cases.map(async (env) => (await read(env)).traces?.url));

    expect(urls).to.deep.equal(['http://collector:4318/v1/traces', 'https://other/in', undefined, undefined, undefined]);
  });

  it('keep the default share of a class that is left out', async () => {
    const { traces } = await read(on, { 'trace-sample': 'task=0.5, failed=0' });

    expect(traces?.shares).to.deep.equal({ failed: 0, retried: 1, slow: 1, decision: 1, task: 0.5, key: 0 });
  });

  for (const timeout of ['0', '99999999999'])
    it(`take the timeout ${timeout} for the longest that a timer has`, async () => {
      expect((await read({ ...on, OTEL_EXPORTER_OTLP_TIMEOUT: timeout })).traces?.timeoutMs).to.equal(2 ** 31 - 1);
    });

  for (const [name, value] of Object.entries({
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'collector:4318',
    OTEL_EXPORTER_OTLP_HEADERS: 'a=%0A',
    OTEL_EXPORTER_OTLP_TIMEOUT: '10s',
    OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: '-1',
    OTEL_EXPORTER_OTLP_PROTOCOL: 'thrift',
    OTEL_SDK_DISABLED: 'yes',
    OTEL_TRACES_SAMPLER: 'always_on',
  }))
    it(`ignore ${name}=${value} with a warning`, async () => {
      const warnings: string[] = [];

      const settings = await read({ ...on, [name]: value }, {}, { ...silentLogger, warn: (_, message) => void warnings.push(message) });

      expect(settings).to.deep.equal(await read(on));
      expect(warnings.join()).to.include(`${name} is ignored`);
    });

  const wrong: readonly (readonly [Environment, Record<string, string>, string])[] = [
    [{}, { 'trace-sample': 'task=2' }, 'shares from 0 to 1'],
    [{}, { 'trace-sample': 'tasks=1' }, 'the classes are failed'],
    [{}, { 'notify-url': 'hooks.example' }, 'must be a URL'],
    [{}, { 'notify-url': 'http://hooks.example', 'notify-secret-file': 'missing' }, "notify-secret-file can't be read"],
  ];
  for (const [env, flags, message] of wrong)
    it(`are refused with "${message}"`, async () => {
      expect(await read(env, flags).then(() => 'accepted', String)).to.include(message);
    });
});
