import { validateHeaderName, validateHeaderValue } from 'node:http';
import { resolve } from 'node:path';
import type { Environment } from '../../src/core/environment.ts';
import { baggageOf } from '../../src/core/trace-headers.ts';
import type { Logger, TelemetrySettings } from '../../src/index.ts';
import { readWebhookSecret } from '../cli/webhook-secret.ts';
import { isHttpUrl, type NodeKeys, sharesIn } from './keys.ts';

/** A timer with more fires at once. */
const maxTimerMs = 2 ** 31 - 1;

/** Reads where traces and notifications go. @throws CliError if the file of the secret is not valid. */
export async function readTelemetry(dataDir: string, keys: NodeKeys, env: Environment, logger: Logger): Promise<TelemetrySettings> {
  const { 'notify-url': url, 'notify-secret-file': file } = keys;
  const secret =
    url === undefined || file === undefined ? undefined : await readWebhookSecret(resolve(dataDir, file), 'notify-secret-file');
  return { traces: tracesOf(keys, env, logger), notify: url === undefined ? undefined : { url, secret } };
}

/**
 * By the variables of OpenTelemetry. Empty text counts as absent. So does an invalid value, with a warning: these
 * variables are often set for all programs of a machine, and must not keep a node from starting.
 */
function tracesOf(keys: NodeKeys, env: Environment, logger: Logger): TelemetrySettings['traces'] {
  const given = (name: string): string | undefined => env[`OTEL_${name}`]?.trim() || undefined;
  const valid = (name: string, { accepts, wanted }: Form): string | undefined => {
    const text = given(name);
    if (text === undefined || accepts(text)) return text;
    // Without the value, which may be a secret.
    logger.warn({}, `OTEL_${name} is ignored: it must be ${wanted}`);
    return undefined;
  };
  const setting = (name: string, form: Form) => valid(`EXPORTER_OTLP_TRACES_${name}`, form) ?? valid(`EXPORTER_OTLP_${name}`, form);
  if (valid('SDK_DISABLED', forms.boolean)?.toLowerCase() === 'true') return undefined;
  if (valid('TRACES_EXPORTER', forms.exporter)?.toLowerCase() === 'none') return undefined;
  const named = setting('PROTOCOL', forms.protocol)?.toLowerCase();
  const protocol = protocols.find((each) => each === named) ?? 'http/json';
  const urlIn = (name: string): string | undefined => {
    const text = given(name);
    // The endpoint of gRPC may lack its scheme.
    if (protocol !== 'grpc' || text === undefined || !/^[^/@]+:\d+$/.test(text)) return valid(name, forms.url);
    const url = `${setting('INSECURE', forms.boolean)?.toLowerCase() === 'true' ? 'http' : 'https'}://${text}`;
    return isHttpUrl(url) ? url : valid(name, forms.url);
  };
  const base = urlIn('EXPORTER_OTLP_ENDPOINT');
  const url = urlIn('EXPORTER_OTLP_TRACES_ENDPOINT') ?? (base && `${base.replace(/\/$/, '')}/v1/traces`);
  if (url === undefined) return undefined;
  for (const [name, instead] of unsupported) if (given(name) !== undefined) logger.warn({}, `OTEL_${name} is ignored: ${instead}`);
  const timeoutMs = Math.min(Number(setting('TIMEOUT', forms.timeout) ?? 10_000) || Infinity, maxTimerMs);
  const service = given('SERVICE_NAME');
  const resource = Object.fromEntries(baggageOf(given('RESOURCE_ATTRIBUTES') ?? ''));
  if (service !== undefined) resource['service.name'] = service;
  const headers = Object.fromEntries(baggageOf(setting('HEADERS', forms.headers) ?? ''));
  logger.info({ collector: new URL(url).origin, protocol, sample: keys['trace-sample'] }, 'sending traces');
  return { protocol, url, headers, resource, timeoutMs, shares: sharesIn(keys['trace-sample']), slowMs: keys['trace-slow'] };
}

const protocols = ['http/json', 'http/protobuf', 'grpc'] as const;

interface Form {
  readonly accepts: (text: string) => boolean;
  readonly wanted: string;
}

const forms = {
  boolean: { accepts: (text) => /^(true|false)$/i.test(text), wanted: 'true or false' },
  exporter: { accepts: (text) => /^none$|\botlp\b/i.test(text), wanted: 'otlp or none' },
  url: { accepts: isHttpUrl, wanted: 'a URL such as http://127.0.0.1:4318' },
  protocol: { accepts: (text) => protocols.some((each) => each === text.toLowerCase()), wanted: protocols.join(' or ') },
  timeout: { accepts: (text) => /^\d+$/.test(text), wanted: 'a number of milliseconds, or 0 for no limit' },
  headers: { accepts: areHeaders, wanted: 'comma-separated name=value pairs' },
} satisfies Record<string, Form>;

const unsupported = [
  ['TRACES_SAMPLER', 'set trace-sample'],
  ['EXPORTER_OTLP_CERTIFICATE', 'set NODE_EXTRA_CA_CERTS'],
  ['EXPORTER_OTLP_CLIENT_CERTIFICATE', 'send the traces through a local collector'],
] as const;

function areHeaders(text: string): boolean {
  const headers = [...baggageOf(text)];
  try {
    for (const [name, value] of headers) {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    }
    return headers.length > 0;
  } catch {
    return false;
  }
}
