import { execSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Ajv } from 'ajv';

/** GitHub's own description of its API. Its package has 400 MB, so it is no dependency, and one file is unpacked. */
function readDescription() {
  const cwd = mkdtempSync(join(tmpdir(), 'quorate-openapi-'));
  const file = 'package/generated/api.github.com.json';
  execSync(`npm pack --silent --prefer-offline @octokit/openapi@24.0.0 && tar xzf *.tgz ${file}`, { cwd });
  // Ajv takes `nullable` only beside a type, and wants null among the values of an enum.
  const parsed = JSON.parse(readFileSync(join(cwd, file), 'utf8'), (_key, value) =>
    value?.nullable === true ? { anyOf: [{ type: 'null' }, { ...value, nullable: undefined }] } : value,
  );
  rmSync(cwd, { recursive: true });
  return parsed;
}

type Json = ReturnType<typeof JSON.parse>;

let description: Json;

/** An answer's fields that matter. The mock adds the others that GitHub requires. Lists have one item on each page. */
export type GitHubHandler = (request: { readonly url: URL; readonly body: Json }) => Json;

/** A mock of GitHub. It checks each request, and each of its own answers, against `@octokit/openapi`. */
export class GitHubMock {
  /** By the ids of GitHub's operations. */
  handlers: Record<string, GitHubHandler> = {};
  readonly flaws: string[] = [];
  readonly calls: { readonly operation: string; readonly status: number; readonly atMs: number }[] = [];
  /** The seconds of a rate limit that the next request meets. */
  limit: number | undefined;
  /** The operations for which the token lacks the right. */
  forbidden: readonly string[] = [];
  readonly #description = (description ??= readDescription());
  readonly #ajv = new Ajv({ strict: false, validateFormats: false, validateSchema: false });
  readonly #server = createServer((request, response) => {
    this.#serve(request, response).catch((error: unknown) => {
      this.flaws.push(`${request.method} ${request.url}: ${String(error)}`);
      response.writeHead(400).end(JSON.stringify({ message: String(error) }));
    });
  });

  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(`http://${request.headers.host}${request.url}`);
    const body = JSON.parse((await text(request)) || 'null');
    const { operationId: operation, responses } = this.#operationOf(request.method ?? '', url, body);
    if (request.headers['x-github-api-version'] !== '2022-11-28') throw new Error('the version of the API is not named');
    const send = (status: number, headers: Record<string, string>, json?: string) => {
      this.calls.push({ operation, status, atMs: Date.now() });
      response.writeHead(status, headers).end(json);
    };
    const { limit } = this;
    this.limit = undefined;
    if (limit !== undefined) return send(403, { 'retry-after': `${limit}` }, '{"message": "You have exceeded a secondary rate limit."}');
    if (this.forbidden.includes(operation)) return send(403, {}, '{"message": "Resource not accessible by personal access token"}');
    if (responses[302] !== undefined && responses[200] === undefined)
      return send(302, { location: this.handlers[operation]?.({ url, body }) });
    const status = body === null ? 200 : 201;
    const page = Number(url.searchParams.get('page') ?? 1);
    const all = this.handlers[operation]?.({ url, body });
    const { schema } = this.#resolved(responses[status]).content['application/json'];
    const answer = this.#completed(schema, Array.isArray(all) ? all.slice(page - 1, page) : all);
    this.#check(schema, answer);
    url.searchParams.set('page', `${page + 1}`);
    const headers = { etag: `"${hash('sha1', JSON.stringify(answer))}"`, ...(all?.length > page && { link: `<${url.href}>; rel="next"` }) };
    return request.headers['if-none-match'] === headers.etag ? send(304, headers) : send(status, headers, JSON.stringify(answer));
  }

  #operationOf(method: string, { pathname, searchParams }: URL, body: unknown): Json {
    const { paths } = this.#description;
    const path = Object.keys(paths).find((each) => new RegExp(`^${each.replaceAll(/\{.*?}/g, '[^/]+')}$`).test(pathname));
    const operation = paths[path ?? ''][method.toLowerCase()];
    for (const [name, value] of searchParams) {
      const { schema } = operation.parameters.map((each: Json) => this.#resolved(each)).find((each: Json) => each.name === name);
      this.#check(schema, schema.type === 'integer' ? Number(value) : value);
    }
    if (body !== null) this.#check({ ...operation.requestBody.content['application/json'].schema, additionalProperties: false }, body);
    return operation;
  }

  #resolved(part: Json): Json {
    const [, , kind, name] = part.$ref?.split('/') ?? [];
    return name === undefined ? part : this.#resolved(this.#description.components[kind][name]);
  }

  readonly #inlined = new Map<object, object>();

  #check(schema: object, value: unknown): void {
    // Examples have fields named `id`, which Ajv would take for those of schemas.
    const inlined =
      this.#inlined.get(schema) ??
      JSON.parse(JSON.stringify(schema, (key, part) => (key === 'example' ? undefined : part && this.#resolved(part))));
    this.#inlined.set(schema, inlined);
    if (!this.#ajv.validate(inlined, value)) throw new Error(this.#ajv.errorsText());
  }

  /** Throws for a field that GitHub doesn't have. */
  #completed(part: Json, given: Json): Json {
    const schema = this.#resolved(part);
    const choices = schema.anyOf ?? schema.oneOf ?? schema.allOf;
    if (choices !== undefined) return this.#completed(choices.at((given ?? null) === null ? 0 : -1), given);
    if (schema.type === 'array') return (given ?? []).map((item: Json) => this.#completed(schema.items, item));
    if (schema.type !== 'object')
      return given ?? schema.enum?.[0] ?? { null: null, string: '', boolean: false, integer: 0, number: 0 }[schema.type as 'null'];
    const names = [...(schema.required ?? []), ...Object.keys(given ?? {})];
    return Object.fromEntries(names.map((name) => [name, this.#completed(schema.properties[name], given?.[name])]));
  }
}
