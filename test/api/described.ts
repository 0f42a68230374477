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

/** Checks the JSON answers that nodes give to the `fetch` of this process. */
globalThis.fetch = async (input, init) => {
  const answer = await ask(input, init);
  const url = new URL(input instanceof Request ? input.url : input);
  const method = init?.method ?? (input instanceof Request ? input.method : 'GET');
  const [type = ''] = (answer.headers.get('content-type') ?? '').split(';');
  // Benchmarks also ask etcd, and some tests a server that stands for a node.
  const isOurs = !url.pathname.startsWith('/v3/') && answer.headers.get('server') !== 'fake';
  if (isOurs && type.endsWith('json') && method !== 'HEAD') {
    const check = examine(url, method, type, answer.clone()).finally(() => checks.delete(check));
    checks.add(check);
  }
  return answer;
};

async function examine({ origin, pathname }: URL, method: string, type: string, answer: Response): Promise<void> {
  const text = await answer.text().catch(() => undefined);
  if (text === undefined) return;
  description ??= ask(`${origin}/openapi.json`).then(async (document) => new Description(await document.text()));
  const found = await description.catch(() => undefined);
  // That node has ended; the next one describes itself.
  if (found === undefined) description = undefined;
  const mistake = found?.mistakeIn(method, pathname, answer.status, type, JSON.parse(text));
  if (mistake !== undefined) mistakes.push(`${method} ${pathname} → ${answer.status}: ${mistake}\n  ${text.slice(0, 300)}`);
}

/** @throws Error that lists the answers that don't match /openapi.json. */
export async function expectDescribed(): Promise<void> {
  await Promise.all(checks);
  const found = mistakes.splice(0);
  if (found.length > 0)
    throw new Error(
      `answers that /openapi.json does not describe; add their fields to src/api/answers.ts:\n${[...new Set(found)].slice(0, 10).join('\n')}`,
    );
}
