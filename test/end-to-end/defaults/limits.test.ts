import { expect } from 'chai';
import { QuorateError } from '../../../src/quorate.ts';
import { joinAs, modernAt, type Use } from '../../support/api/mcp-clients.ts';
import { inProcess } from '../../support/processes/executable.ts';
import { Stage } from './stage.ts';

const kib = 1024;

/** Characters that take 1, 3, 4 and 1 bytes in UTF-8, and 1, 1, 2 and 6 units in JSON. */
const characters = { ascii: 'a', cjk: '語', emoji: '😀', control: '\u0001' };

const jsonLength = (text: string): number => JSON.stringify(text).length;

/** For each kind of value: its limit, the measure of that, and the code beyond it. */
const limits = {
  payload: { most: 256 * kib, sizeOf: jsonLength, code: 'too_large' },
  row: { most: 256 * kib, sizeOf: jsonLength, code: 'too_large' },
  signal: { most: 64 * kib, sizeOf: jsonLength, code: 'too_large' },
  value: { most: 1024 * kib, sizeOf: (text: string) => Buffer.byteLength(text), code: 'too_large' },
  message: { most: 8 * kib, sizeOf: (text: string) => text.length, code: 'invalid_argument' },
  result: { most: 256 * kib, sizeOf: jsonLength, code: 'too_large' },
  step: { most: 256 * kib, sizeOf: jsonLength, code: 'too_large' },
};
type Kind = keyof typeof limits;

/** A text of exactly the limit's size. */
function longest(kind: Kind, character: string): string {
  const { most, sizeOf } = limits[kind];
  const text = character.repeat(Math.floor((most - sizeOf('')) / (sizeOf(character) - sizeOf(''))));
  return text + 'a'.repeat(most - sizeOf(text));
}

/** JSON as Python's `json.dumps` writes it by default. */
const escaped = (value: unknown): string =>
  JSON.stringify(value).replaceAll(/[\u0080-\uFFFF]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

describe('end to end: the limits at all doors', () => {
  let stage: Stage;
  let mcp: Awaited<ReturnType<typeof modernAt>>;
  let use: Use;
  let count = 0;
  /** The texts that the handlers in TypeScript return, by task. */
  const texts = new Map<string, string>();

  before(async () => {
    stage = await Stage.up();
    mcp = await modernAt(stage.url);
    use = await joinAs(mcp, 'model');
    await stage.client.agents.register({ id: 'reader', capabilities: [], ttlMs: 300_000 });
    const worker = stage.library.createWorker({ client: stage.client, agent: { id: 'typescript', capabilities: [] } });
    worker.onTask('typescript-result', ({ id }) => Promise.resolve(texts.get(id)));
    worker.onTask('typescript-step', async ({ id }, { step }) => void (await step('text', () => texts.get(id))));
    worker.onTask('typescript-file', async ({ payload }, context) => {
      for (let file = 0; file < Object(payload).files; file++) await context.attach(`file-${file}`, new Uint8Array(Object(payload).bytes));
    });
    await worker.start();
    stage.pythonWorker(`
import os, pathlib
text_of = lambda task: pathlib.Path(os.environ["FOLDER"], task.id).read_text()
worker.on("python-result")(lambda task, ctx: text_of(task))
worker.on("python-step")(lambda task, ctx: ctx.step("text", lambda step: text_of(task)) and None)
worker.on("python-file")(lambda task, ctx: [ctx.attach(f"file-{n}", bytes(task.payload["bytes"])) for n in range(task.payload["files"])])`);
    stage.shellWorker(
      'shell',
      `case $QUORATE_TASK_ID in
        file-*) head -c ${8 * kib * kib + 1} /dev/zero > "$QUORATE_FILES_DIR/large";;
        *) cat "$QUORATE_TASK_ID";;
      esac`,
    );
  });

  after(async () => {
    await mcp.close();
    await stage.down();
  });

  /** Each door returns the code of its refusal, or undefined. The task `id` exists, and has the type `id`. */
  type Put = (id: string, text: string) => Promise<unknown>;

  const inLibrary =
    (put: Put): Put =>
    (id, text) =>
      put(id, text).then(
        () => undefined,
        (error: unknown) => (error instanceof QuorateError ? error.code : error),
      );

  async function overHttp(method: string, path: string, body: unknown): Promise<unknown> {
    const answer = await fetch(`${stage.url}/v1/${path}`, { method, body: escaped(body) });
    return Object(await answer.json()).code;
  }

  async function asHolder(id: string, verb: string, body: object): Promise<unknown> {
    const { generation } = await stage.client.agents.register({ id, capabilities: ['quorate.steps'] });
    const [claimed] = await stage.client.agents.claim(id, generation, { types: [id], waitMs: 20_000 });
    return await overHttp('POST', `tasks/${id}/${verb}`, { fence: claimed?.fence, ...body });
  }

  /** A command tells all bad input by its exit code. */
  async function byCommand(kind: Kind, ...args: string[]): Promise<unknown> {
    const { code, stderr } = await inProcess(`--endpoints=${stage.url}`, ...args);
    return code === 0 ? undefined : code === 2 ? limits[kind].code : stderr;
  }

  /** A worker's refusal is the end of the task, in its first attempt. */
  const byWorker =
    (type: string): Put =>
    async (name, text) => {
      const id = `${name}-run`;
      texts.set(id, text);
      stage.file(id, text);
      await stage.client.tasks.submit({ id, type });
      const { state, attempt, error } = await stage.client.tasks.result(id);
      return state === 'succeeded' ? undefined : attempt === 1 && /limit/.test(error ?? '') ? 'too_large' : error;
    };

  const doors: Record<Kind, Record<string, Put>> = {
    payload: {
      typescript: inLibrary((type, payload) => stage.client.tasks.submit({ type, payload })),
      http: (type, payload) => overHttp('POST', 'tasks', { type, payload }),
      command: (id, text) => byCommand('payload', 'task', 'submit', id, `--payload=@${stage.file(id, escaped(text))}`),
      file: (type, payload) => byCommand('payload', 'task', 'submit', '--from', stage.file(`${type}.ndjson`, escaped({ type, payload }))),
      mcp: async (type, payload) => (await use('submit_work', { items: [{ type, payload }] })).code,
    },
    // A shorter row comes first, which one request can't hold together with the long one.
    row: {
      typescript: inLibrary((id, text) => stage.client.batches.submit(`${id}-rows`, { type: id }, ['語'.repeat(100_000), text])),
      http: (id, text) => overHttp('POST', `batches/${id}-rows/rows`, { task: { type: id }, total: 1, payloads: [text] }),
      command: (id, text) => byCommand('row', 'batch', 'submit', id, stage.file(`${id}.ndjson`, `"a"\n${escaped(text)}\n`)),
    },
    signal: {
      typescript: inLibrary((id, text) => stage.client.tasks.signal(id, 'text', text)),
      http: (id, value) => overHttp('POST', `tasks/${id}/signals/text`, { value }),
      command: (id, text) => byCommand('signal', 'task', 'signal', id, 'text', `@${stage.file(id, escaped(text))}`),
      mcp: async (to, text) => (await use('say', { to, signal: 'text', text })).code,
    },
    value: {
      typescript: inLibrary((_, text) => stage.client.kv.put('key', text)),
      transaction: inLibrary((_, value) => stage.client.kv.txn([{ key: 'key', value }])),
      http: (_, value) => overHttp('PUT', 'kv/key', { value }),
      command: (id, text) => byCommand('value', 'kv', 'put', 'key', `@${stage.file(id, text)}`),
      mcp: async (_, text) => (await use('write_note', { key: 'key', text })).code,
    },
    message: {
      typescript: inLibrary((_, text) => stage.client.messages.send({ to: { agent: 'reader' }, text })),
      http: (_, text) => overHttp('POST', 'agents/reader/messages', { text }),
      command: (id, text) => byCommand('message', 'agent', 'message', 'reader', `@${stage.file(id, text)}`),
      mcp: async (_, text) => (await use('say', { to: 'reader', text })).code,
    },
    result: {
      typescript: byWorker('typescript-result'),
      python: byWorker('python-result'),
      command: byWorker('shell'),
      http: (id, result) => asHolder(id, 'complete', { result }),
      async mcp(work, result) {
        await use('take_work', { work });
        const { code } = await use('finish', { work, outcome: 'done', result });
        if (code !== undefined) await use('finish', { work, outcome: 'done' });
        return code;
      },
    },
    step: {
      typescript: byWorker('typescript-step'),
      python: byWorker('python-step'),
      http: (id, value) => asHolder(id, 'steps', { name: 'text', value }),
    },
  };

  const inPython: Partial<Record<Kind, string>> = {
    payload: 'client.submit(id, text)',
    row: 'client.submit_batch(f"{id}-rows", id, ["a", text])',
    signal: 'client.signal(id, "text", text)',
    value: 'client.put("key", text)',
    message: 'client.send_message(text, agent="reader")',
  };

  async function newTask(): Promise<string> {
    const id = `task-${++count}`;
    await stage.client.tasks.submit({ id, type: id });
    return id;
  }

  for (const kind of Object.keys(limits).filter((name): name is Kind => name in limits))
    it(`take the longest ${kind} of any characters, and refuse one more with the same code`, async () => {
      const given = Object.values(characters).flatMap((character) => [longest(kind, character), `${longest(kind, character)}a`]);
      const expected = given.map((_, at) => (at % 2 === 0 ? null : limits[kind].code));

      for (const [door, put] of Object.entries(doors[kind])) {
        const codes = [];
        for (const text of given) codes.push((await put(await newTask(), text)) ?? null);
        expect(codes, door).to.deep.equal(expected);
      }
      if (inPython[kind] === undefined) return;
      const program = `
from quorate import QuorateError
def code_of(id, text):
    try:
        ${inPython[kind]}
    except QuorateError as error:
        return error.code
print(json.dumps([code_of(*each) for each in given]))`;
      const pairs = await Promise.all(given.map(async (text) => [await newTask(), text]));
      expect(await stage.python(program, pairs), 'python').to.deep.equal(expected);
    });

  it('refuse a name that is too long as invalid', async () => {
    const key = 'k'.repeat(1025);

    const codes = [await inLibrary(() => stage.client.kv.put(key, ''))('', ''), await overHttp('PUT', `kv/${key}`, { value: '' })];

    expect(codes).to.deep.equal(['invalid_argument', 'invalid_argument']);
  });

  it('end a task at once if its files are too large or too many', async () => {
    const payloads = [
      { files: 1, bytes: 8 * kib * kib + 1 },
      { files: 17, bytes: 1 },
    ];
    const inLibraries = ['typescript-file', 'python-file'].flatMap((type) => payloads.map((payload) => ({ type, payload })));
    const tasks = [...inLibraries, { type: 'shell' }].map((task, at) => ({ id: `file-${at}`, ...task }));

    await stage.client.tasks.submitAll(tasks);

    for (const { id } of tasks) {
      const { state, attempt, error } = await stage.client.tasks.result(id);
      expect({ id, state, attempt }).to.deep.equal({ id, state: 'dead', attempt: 1 });
      expect(error).to.include('too_large');
    }
  });
});
