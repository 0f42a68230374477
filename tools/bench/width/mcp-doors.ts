import { type Door, type DoorSetting, inTurn, type Job, prefixOf, tasksOf } from './features.ts';
import { type Answer, listed, requesterAt } from './http-door.ts';
import { LineProcess } from './line-process.ts';

/** Sends one request of JSON-RPC, and returns its response. */
type Exchange = (request: object) => Promise<string>;

/** MCP at a node's `/mcp`. */
export function mcpDoor(setting: DoorSetting): Promise<Door> {
  const request = requesterAt(setting.url);
  return doorOver(
    setting,
    async (message) => await (await request('POST', '/mcp', message)).text(),
    () => Promise.resolve(),
  );
}

/** MCP through `quorate mcp`. */
export function bridgeDoor(setting: DoorSetting): Promise<Door> {
  const bridge = new LineProcess(process.execPath, [setting.executable, 'mcp'], setting);
  return doorOver(
    setting,
    (message) => bridge.ask(message),
    () => bridge.end(),
  );
}

async function doorOver({ door }: DoorSetting, exchange: Exchange, end: () => Promise<void>): Promise<Door> {
  let id = 0;
  const send = (method: string, params: object) => exchange({ jsonrpc: '2.0', id: ++id, method, params });
  const call = async (name: string, input: object): Promise<Answer> => {
    const response = await send('tools/call', { name, arguments: input });
    const { result } = JSON.parse(response);
    if (result === undefined || result.isError === true) throw new Error(`${name}: ${response}`);
    return result.structuredContent;
  };
  await send('initialize', { protocolVersion: '2025-06-18', capabilities: {}, clientInfo: { name: door, version: '1' } });
  const { me } = await call('join', { name: door, capabilities: [] });
  const use = (name: string, input: object): Promise<Answer> => call(name, { ...input, me });
  const take = async ({ type }: Job): Promise<Answer> => (await use('take_work', { types: [type] })).work;
  /** Takes the work, and reads all its steps, also those that don't fit into one result. */
  const takeSteps = async ({ type }: Job): Promise<readonly Answer[]> => {
    const { work, parts = 0 } = await use('take_work', { types: [type] });
    let rest = '';
    for (let part = 1; part <= Number(parts); part++) {
      const { field, text } = await use('take_work', { part });
      if (String(field).startsWith('work.steps')) rest += String(text);
    }
    return [...(work.steps ?? []), ...JSON.parse(rest || '[]')];
  };
  /** Takes the work again after each wait, and at last finishes it with the outcomes of all waits. */
  const waiting = (termsOf: (text: string) => object, kind: string, lineOf: (value: Answer & Answer[]) => unknown) => async (job: Job) => {
    await inTurn(job, (_, text) => take(job).then(() => use('finish', { work: job.name, outcome: 'wait', ...termsOf(text) })));
    const steps = await takeSteps(job);
    const lines = steps.filter((step) => step['kind'] === kind).map(({ value }) => lineOf(Object(value)));
    await use('finish', { work: job.name, outcome: 'done', result: lines.join('\n') });
  };
  return {
    runs: {
      keys: (job) =>
        inTurn(job, (key, text) => use('write_note', { key, text }).then(async () => (await use('notes', { key })).items[0]?.['text'])),
      async submissions(job) {
        const all = tasksOf(job).map((task) => ({ ...task, correlation: undefined }));
        while (all.length > 0) await use('submit_work', { items: all.splice(0, 100) });
      },
      tasks: (job) =>
        inTurn(job, () => take(job).then((work) => use('finish', { work: work.id, outcome: 'done', result: work['payload'] }))),
      calls: waiting(
        (payload) => ({ items: [{ type: 'echo', payload }] }),
        'join',
        (children) => children[0]?.['result'],
      ),
      signals: waiting(() => ({ signal: 'next' }), 'signal', JSON.stringify),
      votes: (job) => inTurn(job, async (subject, details) => (await use('ask_vote', { subject, details }))['outcome']),
      agents: (job) => inTurn(job, async (name) => (await use('colleagues', { capabilities: [name] })).items[0]?.['name']),
      messages: (job) => inTurn(job, (_, text) => use('say', { to: job.name, text })),
      // A longer page doesn't fit into one result.
      history: (job) => listed('id', (cursor) => use('work', { history: { prefix: prefixOf(job) }, limit: 40, cursor })),
    },
    [Symbol.asyncDispose]: end,
  };
}
