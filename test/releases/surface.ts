import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Command, Help } from 'commander';
import type { Build } from '../support/build.ts';
import type { Fact } from './facts.ts';
import { typeFacts } from './type-facts.ts';

/** All that a build offers to programs (docs/compatibility.md). Starts a node of it. */
export async function surfaceOf(build: Build): Promise<readonly Fact[]> {
  return [...typeFacts(build), ...commandFacts(await programOf(build), 'quorate'), ...pythonFacts(build), ...(await nodeFacts(build))];
}

async function programOf(build: Build): Promise<Command> {
  const { createProgram } = (await build.import('dist/daemon/program.js')) as { createProgram: (context: object) => Promise<Command> };
  return await createProgram({ env: {}, interrupt: new AbortController().signal });
}

/** Each setting is a flag of `start`, a key of node.toml and a variable, all from one table. Hidden names are left out. */
function* commandFacts(command: Command, path: string): Generator<Fact> {
  const subject = path === 'quorate start' ? 'settings and command quorate start' : `command ${path}`;
  const given = command.registeredArguments;
  const options = command.options.filter(({ hidden }) => !hidden);
  for (let count = given.filter(({ required }) => required).length; count <= given.length; count++) yield [subject, `${count} arguments`];
  if (given.some(({ variadic }) => variadic)) yield [subject, 'more arguments'];
  if (!options.some(({ mandatory }) => mandatory)) yield [subject, 'no flag'];
  for (const { long, short, required, optional, argChoices = [] } of options)
    for (const flag of [long, short].filter((name) => name !== undefined)) {
      if (!required) yield [subject, flag];
      for (const value of required || optional ? ['VALUE', ...argChoices] : []) yield [subject, `${flag} ${value}`];
    }
  const shown = new Help().visibleCommands(command).filter((each) => command.commands.includes(each));
  for (const each of shown) yield* commandFacts(each, `${path} ${each.name()}`);
}

function* pythonFacts({ root }: Build): Generator<Fact> {
  const file = join(root, 'sdk', 'quorate.py');
  const source = readFileSync(file, 'utf8');
  let owner = '';
  for (const [, indent, kind, name = '', list = ''] of source.matchAll(/^( {4})?(?:async )?(class|def) (\w+)(?:\((.*?)\)(?= ->|:))?/gms)) {
    if (indent === undefined) owner = kind === 'class' ? name : '_';
    const path = indent === undefined ? name : `${owner}.${name}`;
    if (/^_|\._(?!_)/.test(path)) continue;
    yield [`python ${path}`, kind ?? ''];
    for (const [, parameter = ''] of list.replaceAll(/\[[^:=]*\]/g, '').matchAll(/(?:^|,)\s*(\w+)/g)) yield [`python ${path}`, parameter];
  }
}

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

interface Operation {
  readonly parameters?: readonly { readonly $ref?: string; readonly name: string; readonly in: string; readonly schema?: Schema }[];
  readonly requestBody?: Content;
  readonly responses?: Readonly<Record<string, Content>>;
}

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

/** Routes, metrics and the tools of MCP. */
async function nodeFacts(build: Build): Promise<readonly Fact[]> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-surface-'));
  try {
    const [url] = await build.createCluster(directory, 1);
    const read = async (path: string, init?: RequestInit): Promise<string> => await (await fetch(`${url}${path}`, init)).text();
    const headers = { 'content-type': 'application/json', accept: 'application/json, text/event-stream' };
    const listed = await read('/mcp', { method: 'POST', headers, body: '{"jsonrpc":"2.0","id":1,"method":"tools/list"}' });
    const { result } = JSON.parse(listed) as { result?: { tools: readonly { name: string; inputSchema: Schema }[] } };
    const metrics = (await read('/metrics')).matchAll(/^# TYPE (quorate_\S+) (\w+)/gm);
    return [
      ...routeFacts(JSON.parse(await read('/openapi.json')) as OpenApi),
      ...[...metrics].map(([, name, type = '']): Fact => [`metric ${name}`, type]),
      ...(result?.tools ?? []).flatMap(({ name, inputSchema }) =>
        Array.from(fieldFacts(inputSchema, 'tool ', name, inputSchema, 'optional')),
      ),
    ];
  } finally {
    await build.run('dev', 'down', '--dir', directory);
    rmSync(directory, { recursive: true });
  }
}

const resolved = <Part extends { readonly $ref?: string }>(document: object, part: Part): Part =>
  (part.$ref
    ?.split('/')
    .slice(1)
    .reduce<unknown>((within, name) => Reflect.get(Object(within), name), document) ?? part) as Part;

const schemaIn = ({ content }: Content = {}): Schema => content?.['application/json']?.schema ?? {};

function* routeFacts(document: OpenApi): Generator<Fact> {
  for (const [path, methods] of Object.entries(document.paths))
    for (const [method, { parameters = [], requestBody, responses = {} }] of Object.entries(methods)) {
      const route = `route ${path.replaceAll(/\{\w+\}/g, '{}')} ${method.toUpperCase()}`;
      yield [route, 'exists'];
      for (const { name, in: place, schema } of parameters.map((each) => resolved(document, each)))
        for (const value of place === 'path' ? [] : ['VALUE', ...(schema?.enum ?? [])]) yield [route, `${place} ${name}: ${String(value)}`];
      yield* fieldFacts(document, `${route} `, 'body', schemaIn(requestBody), 'optional');
      for (const [status, answer] of Object.entries(responses))
        if (status.startsWith('2')) yield* fieldFacts(document, `${route} `, status, schemaIn(answer), 'required');
    }
}

/** `promise`: a field of a request must stay optional, and one of an answer must stay required. */
function* fieldFacts(document: object, owner: string, field: string, given: Schema, promise: 'optional' | 'required'): Generator<Fact> {
  const { type = [], enum: values = [], anyOf = [], oneOf = [], items, properties = {}, required = [] } = resolved(document, given);
  for (const form of [type, values.map((value) => JSON.stringify(value))].flat()) yield [owner.trim(), `${field}: ${form}`];
  for (const choice of [...anyOf, ...oneOf]) yield* fieldFacts(document, owner, field, choice, promise);
  if (items !== undefined) yield* fieldFacts(document, owner, `${field}[]`, items, promise);
  for (const [name, schema] of Object.entries(properties)) {
    if (required.includes(name) === (promise === 'required')) yield [owner + field, `.${name}: ${promise}`];
    const facts = [...fieldFacts(document, owner + field, `.${name}`, schema, promise)];
    yield* facts.length > 0 ? facts : [[owner + field, `.${name}: any`] as const];
  }
}
