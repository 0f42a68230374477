import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { TasksClientExtension } from '@modelcontextprotocol/client/ext/tasks';
import { expect } from 'chai';
import * as z from 'zod';

const workSchema = z.looseObject({ id: z.string(), fence: z.number().optional(), leaseUntil: z.string().optional() });
const dataSchema = z.looseObject({
  me: z.string().optional(),
  code: z.string().optional(),
  cause: z.string().optional(),
  work: workSchema.optional(),
  inbox: z.array(z.looseObject({ from: z.string(), text: z.string() })),
  next: z.string(),
});
export type ToolData = z.infer<typeof dataSchema>;

/** The `structuredContent` of a result. Checks what all results have in common. */
export function dataOf(result: unknown): ToolData {
  const { content, structuredContent, isError } = z
    .object({ content: z.array(z.object({ text: z.string().min(1) })), structuredContent: dataSchema, isError: z.boolean().default(false) })
    .parse(result);
  expect(JSON.parse(content.at(-1)?.text ?? '')).to.deep.equal(structuredContent);
  expect(structuredContent['summary']).to.equal(content[0]?.text);
  expect(isError).to.equal(structuredContent.code !== undefined);
  return structuredContent;
}

export interface Caller {
  callTool(params: { name: string; arguments: Record<string, unknown> }): Promise<unknown>;
}

export type Use = (tool: string, input?: Record<string, unknown>) => Promise<ToolData>;

export const useOf =
  (client: Caller, me?: string): Use =>
  async (name, input = {}) =>
    dataOf(await client.callTool({ name, arguments: { ...input, ...(me === undefined ? {} : { me }) } }));

/** Joins over HTTP. All further calls have the handle. */
export async function joinAs(client: Caller, name: string, more: Record<string, unknown> = {}): Promise<Use & { readonly me: string }> {
  const { me = '', cause } = await useOf(client)('join', { name, capabilities: [], ...more });
  expect(cause).to.equal(undefined);
  return Object.assign(useOf(client, me), { me });
}

export const modernOnly = { versionNegotiation: { mode: { pin: '2026-07-28' } } } as const;

/** The official client of 2026 at a node. */
export async function modernAt(base: string, { token, tasks }: { token?: string; tasks?: TasksClientExtension } = {}): Promise<Client> {
  const client = new Client({ name: 'test', version: '1' }, { ...modernOnly, ...(tasks === undefined ? {} : { extensions: [tasks] }) });
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  await client.connect(new StreamableHTTPClientTransport(new URL('/mcp', base), { requestInit: { headers } }));
  return client;
}

/** The same with the tasks extension. */
export async function tasksAt(base: string): Promise<TasksClientExtension> {
  const tasks = new TasksClientExtension();
  await modernAt(base, { tasks });
  return tasks;
}

/** Calls a tool that has to wait, and returns the id of its MCP task. */
export async function taskOf(tasks: TasksClientExtension, name: string, input: Record<string, unknown>): Promise<string> {
  const outcome = await tasks.callTool({ name, arguments: input });
  if (outcome.kind !== 'task') throw new Error(`${name} answered at once: ${JSON.stringify(outcome.result.content)}`);
  return outcome.task.taskId;
}

/** The result of an MCP task; undefined while it waits. */
export async function poll(tasks: TasksClientExtension, id: string): Promise<ToolData | undefined> {
  const task = await tasks.get(id);
  return task.status === 'completed' ? dataOf(task.result) : undefined;
}
