import { subscribe } from 'node:diagnostics_channel';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import formats from 'ajv-formats';

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, { readonly responses: Readonly<Record<string, unknown>> }>>>>;
}

const ask = globalThis.fetch;
const mistakes: string[] = [];
const checks = new Set<Promise<void>>();
let description: Promise<Description> | undefined;

/**
 * A node's own OpenAPI document. Answers must match its descriptions. Undescribed fields count as mistakes here,
 * although clients must tolerate them.
 */
class Description {
  readonly #ajv = new Ajv2020({ strict: false });
  readonly #document: OpenApi;
  readonly #patterns: readonly (readonly [RegExp, string])[];
  readonly #validators = new Map<string, ValidateFunction>();

  constructor(text: string) {
    // In an ESM import of a CommonJS module, `default` is the module itself.
    (formats as never as { readonly default: typeof formats.default }).default(this.#ajv);
    this.#document = JSON.parse(text, (_key, value: unknown) =>
      typeof value === 'object' && value !== null && 'properties' in value && !('additionalProperties' in value)
        ? { ...value, additionalProperties: false }
        : value,
    ) as OpenApi;
    this.#ajv.addSchema(this.#document, 'openapi');
    this.#patterns = Object.keys(this.#document.paths)
      .toSorted((a, b) => a.split('{').length - b.split('{').length)
      .map((path) => [new RegExp(`^${path.replace('{key}', '.+').replaceAll(/\{\w+\}/g, '[^/]+')}$`), path] as const);
  }

  /** Returns the mistake in an answer, if any. */
  mistakeIn(method: string, path: string, status: number, type: string, body: unknown): string | undefined {
    const pattern = this.#patterns.find(([regexp]) => regexp.test(path))?.[1] ?? '';
    const operation = this.#document.paths[pattern]?.[method.toLowerCase()];
    const isKnown = operation?.responses[String(status)] !== undefined;
    if (!isKnown && status < 400) return 'no such answer is described';
    const at = isKnown
      ? `paths/${pattern.replaceAll('/', '~1')}/${method.toLowerCase()}/responses/${status}/content/${type.replace('/', '~1')}/schema`
      : 'components/schemas/Problem';
    const validate = this.#validators.get(at) ?? this.#ajv.compile({ $ref: `openapi#/${at}` });
    this.#validators.set(at, validate);
    return validate(body)
      ? undefined
      : JSON.stringify(validate.errors?.map(({ instancePath, message, params }) => [instancePath, message, params]));
  }
}

interface Asked {
  readonly origin: string;
  readonly pathname: string;
  readonly method: string;
}

interface Answered {
  readonly status: number;
  header(name: string): string | null | undefined;
  /** Undefined if the answer breaks off. */
  text(): Promise<string | undefined>;
}

const checkingFetch: typeof fetch = async (input, init) => {
  const answer = await ask(input, init);
  const { origin, pathname } = new URL(input instanceof Request ? input.url : input);
  const method = init?.method ?? (input instanceof Request ? input.method : 'GET');
  const text = (): Promise<string | undefined> =>
    answer
      .clone()
      .text()
      .catch(() => undefined);
  check({ origin, pathname, method }, { status: answer.status, header: (name) => answer.headers.get(name), text });
  return answer;
};

/** The commands and the client library use `node:http`. It publishes an answer before it reads the body. */
function onResponse(message: unknown): void {
  const { request, response } = message as { readonly request: ClientRequest; readonly response: IncomingMessage };
  const { protocol, host, path, method } = request;
  const { remotePort = Infinity } = response.socket;
  // Daemons have ports of `freePorts`. Servers that stand for a node let the system choose a higher one.
  if (remotePort >= 32_768) return;
  // `ws` aborts a refused handshake, and Node then drops the body of the answer.
  if (request.hasHeader('upgrade')) return;
  const origin = `${protocol}//${host}:${remotePort}`;
  const header = (name: string): string | undefined => response.headers[name]?.toString();
  check(
    { origin, pathname: path.replace(/\?.*/s, ''), method },
    { status: response.statusCode ?? 0, header, text: () => overhear(response) },
  );
}

/** From now on, compares each answer that a node gives to this process with `/openapi.json`. Replaces the global `fetch`. */
export function checkAnswers(): void {
  if (globalThis.fetch === checkingFetch) return;
  globalThis.fetch = checkingFetch;
  subscribe('http.client.response.finish', onResponse);
}

/** Copies the body as it arrives, because a listener for `data` would take it from its reader. */
function overhear(response: IncomingMessage): Promise<string | undefined> {
  const pieces: Buffer[] = [];
  const push: IncomingMessage['push'] = response.push.bind(response);
  return new Promise((resolve) => {
    const { socket } = response;
    const broken = () => resolve(undefined);
    socket.once('close', broken);
    response.push = (piece: Buffer | null) => {
      if (piece === null) {
        socket.off('close', broken);
        resolve(Buffer.concat(pieces).toString());
      } else pieces.push(piece);
      return push(piece);
    };
  });
}

/** Checks a JSON answer that a node has given to this process. */
function check(asked: Asked, answer: Answered): void {
  const [type = ''] = (answer.header('content-type') ?? '').split(';');
  // Benchmarks also ask etcd, and some tests Gitea or a server that stands for a node.
  const isOurs = !/^\/(v3|api)\//.test(asked.pathname) && answer.header('server') !== 'fake';
  if (!isOurs || !type.endsWith('json') || asked.method === 'HEAD') return;
  const examined = examine(asked, type, answer).finally(() => checks.delete(examined));
  checks.add(examined);
}

async function examine({ origin, pathname, method }: Asked, type: string, answer: Answered): Promise<void> {
  const text = await answer.text();
  if (text === undefined) return;
  // Only a node with cells describes this route.
  if (pathname === '/v1/cells') description = undefined;
  description ??= ask(`${origin}/openapi.json`).then(async (document) => new Description(await document.text()));
  const found = await description.catch(() => undefined);
  // That node has ended; the next one describes itself.
  if (found === undefined) description = undefined;
  const body: unknown = await Promise.resolve(text)
    .then(JSON.parse)
    .catch(() => undefined);
  const mistake = body === undefined ? 'the body is no JSON' : found?.mistakeIn(method, pathname, answer.status, type, body);
  if (mistake !== undefined) mistakes.push(`${method} ${pathname} → ${answer.status}: ${mistake}\n  ${text.slice(0, 300)}`);
}

/** @throws Error that lists the answers that don't match /openapi.json. */
export async function expectDescribed(): Promise<void> {
  await Promise.all(checks);
  const found = mistakes.splice(0);
  if (found.length > 0)
    throw new Error(
      `answers that /openapi.json does not describe; add their fields to src/contract/answers:\n${[...new Set(found)].slice(0, 10).join('\n')}`,
    );
}
