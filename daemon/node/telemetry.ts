import { readFile } from 'node:fs/promises';
import { validateHeaderName, validateHeaderValue } from 'node:http';
import { resolve } from 'node:path';
import { baggageOf } from '../../src/core/baggage.ts';
import type { Logger, TelemetrySettings } from '../../src/index.ts';
import { messageOf, usageError } from '../cli/errors.ts';
import type { Environment } from '../cli/settings.ts';
import { isHttpUrl, type NodeKeys, sharesIn } from './keys.ts';

const minSecretBytes = 16;

/** Reads where traces and notifications go. @throws CliError if a variable or the file of the secret is not valid. */
export async function readTelemetry(dataDir: string, keys: NodeKeys, env: Environment, logger: Logger): Promise<TelemetrySettings> {
  const { 'notify-url': url, 'notify-secret-file': file } = keys;
  const secret = url === undefined || file === undefined ? undefined : await readSecret(resolve(dataDir, file));
  return { traces: tracesOf(keys, env, logger), notify: url === undefined ? undefined : { url, secret } };
}

/** By the variables of OpenTelemetry, in which empty text counts as absent. */
function tracesOf(keys: NodeKeys, env: Environment, logger: Logger): TelemetrySettings['traces'] {
  const given = (name: string): string | undefined => env[`OTEL_${name}`]?.trim() || undefined;
  const setting = (name: string): string | undefined => given(`EXPORTER_OTLP_TRACES_${name}`) ?? given(`EXPORTER_OTLP_${name}`);
  const base = given('EXPORTER_OTLP_ENDPOINT');
  const url = given('EXPORTER_OTLP_TRACES_ENDPOINT') ?? (base && `${base.replace(/\/$/, '')}/v1/traces`);
  if (url === undefined || given('SDK_DISABLED')?.toLowerCase() === 'true' || given('TRACES_EXPORTER') === 'none') return undefined;
  if (!isHttpUrl(url))
    throw usageError('the endpoint in OTEL_EXPORTER_OTLP_ENDPOINT is not a URL', 'write it like http://127.0.0.1:4318, or leave it out');
  if (setting('PROTOCOL') === 'grpc') logger.warn({}, 'traces are sent by OTLP over HTTP, not gRPC: name the port for HTTP, usually 4318');
  const timeoutMs = Number(setting('TIMEOUT') ?? 10_000);
  if (!Number.isInteger(timeoutMs) || timeoutMs < 1 || timeoutMs > 600_000)
    throw usageError(`OTEL_EXPORTER_OTLP_TIMEOUT is ${setting('TIMEOUT')}`, 'write milliseconds, from 1 to 600000');
  const service = given('SERVICE_NAME');
  const resource = Object.fromEntries(baggageOf(given('RESOURCE_ATTRIBUTES') ?? ''));
  if (service !== undefined) resource['service.name'] = service;
  const headers = headersIn(setting('HEADERS') ?? '');
  logger.info({ collector: new URL(url).origin, sample: keys['trace-sample'] }, 'sending traces');
  return { url, headers, resource, timeoutMs, shares: sharesIn(keys['trace-sample']), slowMs: keys['trace-slow'] };
}

function headersIn(text: string): Readonly<Record<string, string>> {
  const headers = baggageOf(text);
  try {
    for (const [name, value] of headers) {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    }
  } catch (error) {
    throw usageError(`OTEL_EXPORTER_OTLP_HEADERS: ${messageOf(error)}`, 'write comma-separated name=value pairs');
  }
  return Object.fromEntries(headers);
}

/** Text is the key itself, unless it has the form of Standard Webhooks: `whsec_`, and the key in base64. */
async function readSecret(path: string): Promise<Uint8Array> {
  const next = `write one: echo "whsec_$(openssl rand -base64 32)" > ${path}`;
  const text = await readFile(path, 'utf8').catch((error: unknown) => {
    throw usageError(`notify-secret-file can't be read: ${messageOf(error)}`, next);
  });
  const key = text.startsWith('whsec_') ? Buffer.from(text.slice('whsec_'.length), 'base64') : Buffer.from(text.trim());
  if (key.length < minSecretBytes) throw usageError(`the secret in ${path} has ${key.length} bytes; it needs ${minSecretBytes}`, next);
  return key;
}
