import * as z from 'zod';
import { problemAnswer } from '../contract/answers/general.ts';
import { maxAgeQuery } from '../contract/requests/general.ts';
import { bytesType } from '../core/bytes.ts';
import { isReadQuery, type Route } from './route.ts';

type Json = Record<string, unknown>;

/** The OpenAPI 3.1 document, generated from the schemas of requests and responses. */
export function openApi(routes: readonly Route[], version: string): Json {
  const schemas = new Schemas();
  const problem = { description: 'Error', content: problemContent(schemas) };
  const paths: Record<string, Json> = {};
  for (const route of routes) {
    const path = route.path.replace('*', '{key}').replaceAll(/:(\w+)/g, '{$1}');
    (paths[path] ??= {})[route.method.toLowerCase()] = operation(route, path, schemas);
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Quorate',
      version,
      description: 'Tasks, agents and keys of a Quorate cluster. Any node accepts any request.',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    servers: [{ url: '/' }],
    paths,
    components: {
      schemas: schemas.named,
      headers: readHeaders,
      parameters: { IdempotencyKey: idempotencyKey },
      responses: { Problem: problem },
      securitySchemes,
    },
  };
}

const header = (description: string, type = 'integer'): Json => ({ description, schema: { type } });

const readHeaders = {
  'Quorate-Index': header('Log index that the response reflects'),
  'Quorate-Cell': header('The cell whose log `Quorate-Index` counts; absent if the cluster has one cell'),
  'Quorate-Term': header('Raft term at that time'),
  'Quorate-Consistency': header('Consistency of the read', 'string'),
  'Quorate-Age-Ms': header(
    'With `consistency=local`: how long ago the node last heard from a leader. With `maxAge`: the most that the state is behind',
  ),
};

const problemContent = (schemas: Schemas) => ({ 'application/problem+json': { schema: schemas.of(problemAnswer, 'output') } });

const bearer = (description: string): Json => ({ type: 'http', scheme: 'bearer', description });

const securitySchemes = {
  token: bearer('A token of `POST /v1/tokens` with this scope, or with `admin`; needed if the node has `auth = "token"`'),
  operator: bearer('The `operator.token` in the data directory of the node that answers'),
};

const idempotencyKey = {
  name: 'Idempotency-Key',
  in: 'header',
  description: 'A repeat with the same key returns the first answer',
  schema: { type: 'string', maxLength: 256 },
};

function operation(route: Route, shownPath: string, schemas: Schemas): Json {
  const { method, path, needs, summary, params, query, body, maxUploadBytes, answers } = route;
  const isRead = isReadQuery(query);
  const parameters = [
    ...fields(params, 'path', schemas),
    ...fields(query, 'query', schemas),
    ...fields(isRead ? maxAgeQuery : undefined, 'query', schemas),
    ...(method === 'GET' ? [] : [{ $ref: '#/components/parameters/IdempotencyKey' }]),
  ];
  const headers = Object.keys(readHeaders).filter((name) => isRead || (path.startsWith('/v1/') && name === 'Quorate-Index'));
  const responses = Object.entries(answers).map(([status, answer]) => [
    status,
    {
      description: status === '201' ? 'Created' : 'OK',
      headers: {
        ...Object.fromEntries(headers.map((name) => [name, { $ref: `#/components/headers/${name}` }])),
        ...(status === '201' ? { Location: header('Path of the created resource, if it has one', 'string') } : {}),
      },
      content:
        typeof answer === 'string'
          ? { [answer]: { schema: { type: 'string' } } }
          : { 'application/json': { schema: schemas.of(answer, 'output') }, ...(Number(status) >= 400 && problemContent(schemas)) },
    },
  ]);
  return {
    summary,
    operationId: operationIdOf(method, shownPath),
    security: needs === 'nothing' ? [] : needs === 'operator' ? [{ operator: [] }] : [{ token: needs === 'token' ? [] : [needs] }],
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined
      ? {}
      : {
          requestBody: {
            required: !body.safeParse(undefined).success,
            content:
              maxUploadBytes === undefined
                ? { 'application/json': { schema: schemas.of(body, 'input') } }
                : { [bytesType]: { schema: { type: 'string' } } },
          },
        }),
    responses: { ...Object.fromEntries(responses), default: { $ref: '#/components/responses/Problem' } },
  };
}

/** `GET /v1/agents/{id}` is `getAgentsById`. */
const operationIdOf = (method: string, path: string): string =>
  `${method.toLowerCase()}${path
    .replace('/v1', '')
    .replaceAll('{', 'by-')
    .replaceAll(/[^A-Za-z]+([A-Za-z])?/g, (_, letter: string | undefined) => (letter ?? '').toUpperCase())}`;

function fields(schema: z.ZodType | undefined, where: 'path' | 'query', schemas: Schemas): Json[] {
  if (!(schema instanceof z.ZodObject)) return [];
  return Object.entries(schema.shape).map(([name, field]) => ({
    name: name === '*' ? 'key' : name,
    in: where,
    required: where === 'path',
    schema: field instanceof z.ZodType ? schemas.of(field, 'input') : {},
  }));
}

/** Converts schemas to JSON Schema. Named schemas are collected and referenced. */
class Schemas {
  readonly named: Record<string, unknown> = {};

  of(schema: z.ZodType, io: 'input' | 'output'): unknown {
    // Wrap the schema in an object, so that a named schema becomes a reference too.
    const wrapped = z.toJSONSchema(z.object({ schema }), {
      io,
      unrepresentable: 'any',
      override: ({ jsonSchema }) => open(jsonSchema, io),
    });
    const text = JSON.stringify(wrapped).replaceAll('#/$defs/', '#/components/schemas/');
    const { $defs = {}, properties } = z
      .object({ $defs: z.record(z.string(), z.looseObject({})).optional(), properties: z.object({ schema: z.unknown() }) })
      .parse(JSON.parse(text));
    for (const [name, { id: _, ...definition }] of Object.entries($defs)) this.named[name] = definition;
    return properties.schema;
  }
}

/** Allows unknown fields in responses, because later versions may add some. */
function open(schema: { additionalProperties?: unknown }, io: 'input' | 'output'): void {
  if (io === 'output' && schema.additionalProperties === false) delete schema.additionalProperties;
}
