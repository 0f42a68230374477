import { hash } from 'node:crypto';
import * as z from 'zod';
import { requestParts } from '../../contract/request-parts.ts';
import { taskBody } from '../../contract/requests/tasks.ts';
import { isTaskId } from '../../core/ids.ts';
import { weightOfJson } from '../../core/json-text.ts';
import { compact } from '../../core/object-of.ts';
import type { NodeService } from '../../node/service.ts';
import { maxNameLength } from '../../state/bounds.ts';
import type { Scope } from '../../state/tokens.ts';
import { ordinalOf, type Task } from '../../tasks/task.ts';
import { findTask, unlessUnknown } from '../find-task.ts';
import { parsePart, resultOf, type RouteContext } from '../route.ts';
import { submissionFor, withContext } from '../submitting.ts';
import { fitting } from '../views.ts';
import { anySkill } from './card.ts';
import { A2aError } from './rpc-error.ts';
import { a2aStateOf, a2aTask, doorLabel, isOfDoor, statusTsOf, waitsForApproval } from './task-view.ts';

type Call = Pick<RouteContext, 'by' | 'header' | 'submit' | 'read' | 'turn' | 'signal'>;

interface Method {
  /** The same scope as its route in the HTTP API. */
  readonly needs: Scope;
  answer(node: NodeService, params: unknown, call: Call): Promise<unknown>;
}

/** Longest wait of a message that asks for one; proxies often end a request after a minute. */
const maxWaitMs = 50_000;
/** Tasks that a list takes in one turn. */
const listedAtOnce = 1000;

// As in ProtoJSON, an enum is its name or its number, and an empty text is none. Unknown fields are ignored.

const stateNames = [
  'UNSPECIFIED',
  'SUBMITTED',
  'WORKING',
  'COMPLETED',
  'FAILED',
  'CANCELED',
  'INPUT_REQUIRED',
  'REJECTED',
  'AUTH_REQUIRED',
];
const states = stateNames.map((name) => `TASK_STATE_${name}`);
const state = z.preprocess((given) => (typeof given === 'number' ? (states[given] ?? given) : given), z.enum(states));
const historyLength = z.int().min(0).optional();
const contextId = z.string().max(maxNameLength).default('');
const metadata = z.object({ skill: requestParts.tag.optional(), approval: taskBody.shape.approval }).optional();

const part = z
  .looseObject({ text: z.string().optional(), raw: z.string().optional(), url: z.string().optional() })
  .overwrite(compact)
  .refine((given) => ['text', 'raw', 'url', 'data'].filter((kind) => kind in given).length === 1, 'needs one of text, raw, url and data');

const sendParams = z.object({
  message: z.object({
    messageId: z.string().min(1).max(256),
    role: z.literal(['ROLE_USER', 1]),
    parts: z.array(part).min(1).max(256),
    contextId,
    taskId: z.string().default(''),
    metadata,
  }),
  configuration: z
    .object({ returnImmediately: z.boolean().optional(), historyLength, taskPushNotificationConfig: z.unknown().optional() })
    .default({}),
  metadata,
});
const taskParams = z.object({ id: z.string().min(1), historyLength });
const listParams = z.object({
  contextId,
  status: state.default('TASK_STATE_UNSPECIFIED'),
  statusTimestampAfter: z.iso.datetime({ offset: true }).optional(),
  pageSize: z.int().min(1).max(100).default(50),
  pageToken: z
    .string()
    .regex(/^(\d{1,16}\.\d{1,16})?$/, 'must be the nextPageToken of an earlier answer')
    .default(''),
  historyLength,
  includeArtifacts: z.boolean().default(false),
});

export const noPushes = (): A2aError =>
  new A2aError('PUSH_NOTIFICATION_NOT_SUPPORTED', 'this agent sends no push notifications; use GetTask');

async function taskNamed(node: NodeService, id: string, by: string | undefined): Promise<Task> {
  const task = isTaskId(id) ? (await findTask(node, id, { by }).catch(unlessUnknown))?.task : undefined;
  if (task !== undefined && isOfDoor(task)) return task;
  throw new A2aError(
    'TASK_NOT_FOUND',
    `there is no task ${id.slice(0, maxNameLength)} of this door; ended tasks are kept for a limited time`,
  );
}

async function sendMessage(node: NodeService, params: unknown, { by, header, submit, read, turn, signal }: Call): Promise<unknown> {
  const { message, configuration, metadata: outer } = parsePart(sendParams, params, 'params');
  if (configuration.taskPushNotificationConfig !== undefined) throw noPushes();
  if (message.taskId !== '') {
    await read('linearizable');
    throw new A2aError(
      'UNSUPPORTED_OPERATION',
      `task ${(await taskNamed(node, message.taskId, by)).id} takes no more messages; send one without taskId`,
    );
  }
  const { messageId, parts } = message;
  const { skill: named, approval } = { ...outer, ...message.metadata };
  const skill = named === anySkill ? undefined : named;
  // Keys of different tokens never meet.
  const key = `${by === undefined ? '' : `${by}/`}a2a:${messageId}`;
  const body = {
    type: skill ?? 'a2a',
    payload: { messageId, parts },
    requires: skill === undefined ? [] : [skill],
    swarm: by === undefined ? undefined : node.state().tokens.get(by)?.swarm,
    delayMs: 0,
    labels: doorLabel,
    approval,
    correlation: message.contextId || hash('sha256', `context ${key}`).slice(0, 32),
  };
  const command = withContext(header, submissionFor(node, body, key, 'message.parts'));
  resultOf(await submit(command, key));
  if (configuration.returnImmediately === false && !waitsForApproval(await taskNamed(node, command.task, by)))
    await node.waitForTask(command.task, maxWaitMs, signal);
  // Thousands of repeats may get here together, and each answer has the task's result.
  await turn();
  return { task: a2aTask(await taskNamed(node, command.task, by), { history: configuration.historyLength !== 0, artifacts: true }) };
}

async function getTask(node: NodeService, params: unknown, { read, by }: Call): Promise<unknown> {
  const wanted = parsePart(taskParams, params, 'params');
  await read('linearizable');
  return a2aTask(await taskNamed(node, wanted.id, by), { history: wanted.historyLength !== 0, artifacts: true });
}

async function cancelTask(node: NodeService, params: unknown, { read, submit, by }: Call): Promise<unknown> {
  const wanted = parsePart(taskParams, params, 'params');
  await read('linearizable');
  const { id } = await taskNamed(node, wanted.id, by);
  const result = await submit({ op: 'CancelTask', task: id });
  if (!result.ok && ['wrong_state', 'unknown_task'].includes(result.failure.code))
    throw new A2aError('TASK_NOT_CANCELABLE', result.failure.detail);
  resultOf(result);
  // The scope that cancels a task doesn't permit to read it.
  return a2aTask(await taskNamed(node, id, by), { history: false, artifacts: false });
}

interface Place {
  readonly ts: number;
  readonly ordinal: number;
}

const newestFirst = (a: Place, b: Place): number => b.ts - a.ts || b.ordinal - a.ordinal;

/** A2A wants a total and the newest status first. No index has these, so it looks at all tasks of the context. */
async function listTasks(node: NodeService, params: unknown, { read, turn }: Call): Promise<unknown> {
  const { status, pageSize, pageToken, statusTimestampAfter, ...wanted } = parsePart(listParams, params, 'params');
  const [ts = Infinity, ordinal = 0] = pageToken === '' ? [] : pageToken.split('.').map(Number);
  const sinceTs = statusTimestampAfter === undefined ? 0 : Date.parse(statusTimestampAfter);
  const isWanted = (task: Task): boolean => isOfDoor(task) && statusTsOf(task) >= sinceTs && [states[0], a2aStateOf(task)].includes(status);
  const filter = { state: undefined, type: undefined, agent: undefined, queue: undefined, correlation: wanted.contextId || undefined };
  let first: readonly (Place & { readonly task: Task })[] = [];
  let totalSize = 0;
  await read('linearizable');
  for (let after: number | undefined = 0; after !== undefined; await turn()) {
    const { items, next } = node.state().tasks.list(filter, after, listedAtOnce);
    const found = items.filter(isWanted).map((task) => ({ ts: statusTsOf(task), ordinal: ordinalOf(task), task }));
    totalSize += found.length;
    first = [...first, ...found.filter((place) => newestFirst({ ts, ordinal }, place) < 0)].toSorted(newestFirst).slice(0, pageSize + 1);
    after = next;
  }
  const shows = { history: wanted.historyLength !== 0, artifacts: wanted.includeArtifacts };
  const page = fitting(first.slice(0, pageSize), ({ task }) => weightOfJson(task.payload) + weightOfJson(task.result));
  const last = page.length < first.length ? page.at(-1) : undefined;
  const nextPageToken = last === undefined ? '' : `${last.ts}.${last.ordinal}`;
  return { tasks: page.map(({ task }) => a2aTask(task, shows)), nextPageToken, pageSize, totalSize };
}

export const a2aMethods: ReadonlyMap<string, Method> = new Map<string, Method>([
  ['SendMessage', { needs: 'submit', answer: sendMessage }],
  ['GetTask', { needs: 'read', answer: getTask }],
  ['ListTasks', { needs: 'read', answer: listTasks }],
  ['CancelTask', { needs: 'submit', answer: cancelTask }],
]);
