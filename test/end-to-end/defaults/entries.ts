// The doors through which a value enters the cluster.

import { stringify as csvOf } from 'csv-stringify/sync';
import type { TaskHandler } from '../../../src/quorate.ts';
import { joinAs, modernAt, useOf } from '../../support/api/mcp-clients.ts';
import { textOf } from './samples.ts';
import type { Stage } from './stage.ts';

/** Where a task keeps a value. */
export type Place = 'payload' | 'result' | 'step' | 'signal' | 'file';

/** A value, and the id of the task that is to carry it. */
export interface Given {
  readonly id: string;
  readonly value: unknown;
  /** The type of a task that stays pending until the values are read by handlers. */
  readonly type: string;
}

export interface Entry {
  readonly place: Place;
  /** False if the door has no way to state this value. */
  readonly canState: (value: unknown) => boolean;
  /** Returns for each value whether it was accepted. */
  readonly put: (stage: Stage, all: readonly Given[]) => Promise<readonly boolean[]>;
  /** The forms in which the value may arrive. By default, only itself. */
  readonly formsOf?: (value: unknown) => readonly unknown[];
}

const anything = (): boolean => true;
const asJson = (value: unknown): boolean => textOf(value) !== undefined;
const isText = (value: unknown): value is string => typeof value === 'string' && value.isWellFormed();

/** Puts one value after the other. A call that throws has refused its value. */
const singly =
  (put: (stage: Stage, given: Given) => Promise<unknown>): Entry['put'] =>
  async (stage, all) => {
    const accepted = [];
    for (const given of all) accepted.push((await Promise.allSettled([put(stage, given)]))[0].status === 'fulfilled');
    return accepted;
  };

async function post({ url }: Stage, path: string, body: unknown): Promise<void> {
  const answer = await fetch(`${url}/v1/${path}`, { method: 'POST', body: textOf(body) ?? '' });
  if (!answer.ok) throw new Error(await answer.text());
}

/** Runs this statement for each value in Python, as `id`, `type` and `value`. */
const inPython =
  (statement: string): Entry['put'] =>
  (stage, all) =>
    stage.python(
      `
def is_accepted(id, type, value):
    try:
        ${statement}
        return True
    except Exception:
        return False
print(json.dumps([is_accepted(id, type, json.loads(text)) for id, type, text in given]))`,
      all.map(({ id, type, value }) => [id, type, textOf(value)]),
    );

const toPendingTasks =
  (put: Entry['put']): Entry['put'] =>
  async (stage, all) => {
    await stage.client.tasks.submitAll(all.map(({ id, type }) => ({ id, type: `signalled-${type}` })));
    return await put(stage, all);
  };

/** Submits a task of this type for each value. One that doesn't succeed has refused its value. */
async function succeeded({ client }: Stage, type: string, all: readonly Given[]): Promise<readonly boolean[]> {
  await client.tasks.submitAll(all.map(({ id }) => ({ id, type, maxAttempts: 1 })));
  return await Promise.all(all.map(async ({ id }) => (await client.tasks.result(id)).state === 'succeeded'));
}

const inHandler =
  (type: string, handle: (value: unknown, context: Parameters<TaskHandler>[1]) => unknown): Entry['put'] =>
  async (stage, all) => {
    const worker = stage.library.createWorker({ client: stage.client, agent: { id: type, capabilities: [] } });
    worker.onTask(type, async ({ id }, context) => await handle(all.find((given) => given.id === id)?.value, context));
    await worker.start();
    return await succeeded(stage, type, all).finally(() => worker.drain());
  };

/** The handler returns this expression, in which `value` is the task's value. */
const inPythonHandler =
  (type: string, expression: string): Entry['put'] =>
  (stage, all) => {
    for (const { id, value } of all) stage.file(id, textOf(value) ?? '');
    stage.pythonWorker(`
import os, pathlib
@worker.on("${type}")
def handle(task, ctx):
    value = json.loads(pathlib.Path(os.environ["FOLDER"], task.id).read_text())
    return ${expression}`);
    return succeeded(stage, type, all);
  };

/** A command prints a text as a line, and any other value as JSON. */
const printedOf = (value: unknown): string => `${isText(value) ? value : textOf(value)}\n`;

/** What was printed, and any JSON that would be printed the same. One line has no line end. */
function formsOfPrinted(value: unknown): readonly unknown[] {
  const printed = printedOf(value);
  const asText = printed.indexOf('\n') === printed.length - 1 ? printed.replace(/\r?\n$/, '') : printed;
  if (!isText(value)) return [asText, value];
  try {
    const parsed: unknown = JSON.parse(value);
    return typeof parsed === 'number' && String(parsed) !== value.trim() ? [asText] : [asText, parsed];
  } catch {
    return [asText];
  }
}

async function byMcp(stage: Stage, work: (mcp: Awaited<ReturnType<typeof modernAt>>) => Promise<readonly boolean[]>) {
  const mcp = await modernAt(stage.url);
  return await work(mcp).finally(() => mcp.close());
}

/** The official client of MCP writes JSON by itself. */
const asJavaScriptsJson = (value: unknown): boolean => {
  try {
    return textOf(value) === JSON.stringify(value);
  } catch {
    return false;
  }
};

const fromFile = (extension: string, contentOf: (given: Given) => string | Uint8Array): Entry['put'] =>
  singly((stage, given) => stage.command('task', 'submit', '--from', stage.file(`${given.id}.${extension}`, contentOf(given))));

const taskText = ({ id, type, value }: Given): string => textOf({ id, type, payload: value }) ?? '';

export const entries: Readonly<Record<string, Entry>> = {
  'typescript-payload': {
    place: 'payload',
    canState: anything,
    put: singly(({ client }, { id, type, value }) => client.tasks.submit({ id, type, payload: value })),
  },
  'typescript-result': { place: 'result', canState: anything, put: inHandler('returns', (value) => value) },
  'typescript-step': {
    place: 'step',
    canState: anything,
    put: inHandler('saves', async (value, { step }) => void (await step('value', () => value))),
  },
  'typescript-signal': {
    place: 'signal',
    canState: anything,
    put: toPendingTasks(singly(({ client }, { id, value }) => client.tasks.signal(id, 'value', value))),
  },
  'typescript-file': { place: 'file', canState: isText, put: inHandler('attaches', (value, ctx) => ctx.attach('value', String(value))) },
  'python-payload': { place: 'payload', canState: asJson, put: inPython('client.submit(type, value, id=id)') },
  'python-result': { place: 'result', canState: asJson, put: inPythonHandler('python-returns', 'value') },
  'python-step': {
    place: 'step',
    canState: asJson,
    put: inPythonHandler('python-saves', 'ctx.step("value", lambda step: value) and None'),
  },
  'python-signal': { place: 'signal', canState: asJson, put: toPendingTasks(inPython('client.signal(id, "value", value)')) },
  'http-payload': {
    place: 'payload',
    canState: asJson,
    put: singly((stage, { id, type, value }) => post(stage, 'tasks', { id, type, payload: value })),
  },
  'http-result': {
    place: 'result',
    canState: asJson,
    put: singly(async (stage, { id, value }) => {
      await stage.client.tasks.submit({ id, type: id, maxAttempts: 1 });
      const { generation } = await stage.client.agents.register({ id, capabilities: [] });
      const [claimed] = await stage.client.agents.claim(id, generation, { types: [id], waitMs: 20_000 });
      await post(stage, `tasks/${id}/complete`, { fence: claimed?.fence, result: value });
    }),
  },
  'http-signal': {
    place: 'signal',
    canState: asJson,
    put: toPendingTasks(singly((stage, { id, value }) => post(stage, `tasks/${id}/signals/value`, { value }))),
  },
  'mcp-payload': {
    place: 'payload',
    canState: asJavaScriptsJson,
    put: (stage, all) =>
      byMcp(stage, (mcp) =>
        singly(async (_, { id, type, value }) => {
          await useOf(mcp)('submit_work', { items: [{ id, type, payload: value }] });
          await stage.client.tasks.get(id);
        })(stage, all),
      ),
  },
  'mcp-result': {
    place: 'result',
    canState: asJavaScriptsJson,
    put: (stage, all) =>
      byMcp(stage, (mcp) =>
        singly(async (_, { id, value }) => {
          await stage.client.tasks.submit({ id, type: id, maxAttempts: 1 });
          const use = await joinAs(mcp, id);
          await use('take_work', { types: [id], waitSeconds: 20 });
          const { code } = await use('finish', { work: id, outcome: 'done', result: value });
          if (code !== undefined) throw new Error(code);
        })(stage, all),
      ),
  },
  'exec-result': {
    place: 'result',
    canState: asJson,
    formsOf: formsOfPrinted,
    put(stage, all) {
      for (const { id, value } of all) stage.file(id, printedOf(value));
      stage.shellWorker('prints', 'cat "$QUORATE_TASK_ID"');
      return succeeded(stage, 'prints', all);
    },
  },
  'ndjson-payload': { place: 'payload', canState: asJson, put: fromFile('ndjson', (given) => `${taskText(given)}\n`) },
  'utf16-payload': {
    place: 'payload',
    canState: asJson,
    put: fromFile('json', (given) => Buffer.from(`\uFEFF[${taskText(given)}]`, 'utf16le')),
  },
  'csv-payload': {
    place: 'payload',
    canState: isText,
    formsOf: (cell) => [{ number: '1', cell }],
    put: singly((stage, { id, type, value }) => {
      const table = stage.file(`${id}.csv`, csvOf([{ number: 1, cell: value }], { header: true, quoted_string: true }));
      return stage.command('task', 'submit', type, '--from', table, '--delimiter=,', '--id', id.replace(/-1$/, ''));
    }),
  },
};
