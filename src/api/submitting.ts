import { hash, randomUUID } from 'node:crypto';
import type { submittedAnswer, taskChangeAnswer } from '../contract/answers/tasks.ts';
import { requestParts } from '../contract/request-parts.ts';
import type { TaskRequest } from '../contract/requests/tasks.ts';
import { checkTemplate, columnsOfPayload } from '../contract/template.ts';
import { defined } from '../core/assert.ts';
import { drawnId, hashedPart } from '../core/cell.ts';
import { type Failure, failure, isDefinite, QuorateError } from '../core/errors.ts';
import { type TaskId, taskId } from '../core/ids.ts';
import { dayMs } from '../core/time.ts';
import type { Interruption, NodeService } from '../node/service.ts';
import { maxDelayMs, maxPayloadLength } from '../state/bounds.ts';
import type { CommandOf, SingleCommand } from '../state/commands.ts';
import type { Joinable } from '../state/joining.ts';
import type { CommandResult } from '../state/results.ts';
import { keyConflict, submissionOf } from '../state/submission.ts';
import { encodeSessionCommand, refusalOfEncoded } from '../wire/commands.ts';
import { submitJoined } from './joined-submit.ts';
import { type AnswerTo, indexHeader, type Ok, parsePart, resultOf, type Submit } from './route.ts';
import { sourceOfRequest } from './sources.ts';
import { traceOptionsOf, withoutSpareHeaders } from './trace-headers.ts';
import { taskView } from './views.ts';

type SubmitTask = CommandOf<'SubmitTask'>;

/** One request that submits tasks. */
export interface Submitter {
  readonly node: Pick<NodeService, 'state' | 'cells' | 'logTs' | 'now' | 'waitForRoom'>;
  readonly submit: Submit;
  readonly by?: string | undefined;
  readonly key: string | undefined;
  readonly header: (name: string) => string | undefined;
  /** How long it may wait for room in a queue. */
  readonly waitMs: number;
  readonly signal: Interruption;
}

export async function submitOne(
  submitter: Submitter,
  body: TaskRequest,
  turn: () => Promise<void>,
): Promise<AnswerTo<{ 200: typeof taskChangeAnswer; 201: typeof taskChangeAnswer }>> {
  const { node, key } = submitter;
  const command = withContext(submitter.header, submissionFor(node, body, key));
  const { index, value } = resultOf(await submitCall(submitter, body.id, { command, idempotencyKey: key }));
  const { task: id, state, created } = value.kind === 'task' ? value : { task: command.task, state: 'pending' as const, created: true };
  const headers = { ...indexHeader(index), ...fillHeader(node, [id]) };
  if (created) return { status: 201, headers: { ...headers, location: encodeURI(`/v1/tasks/${id}`) }, body: { id, state, index } };
  // One entry may have thousands of small repeats, and each answer has the task's result.
  if (node.state().tasks.get(id)?.result !== undefined) await turn();
  const task = node.state().tasks.get(id);
  // An idempotency key may outlast its task, and another client's task may have the id by now.
  if (task?.digest !== command.digest) return { status: 200, headers, body: { id, state, index } };
  return { status: 200, headers, body: { ...taskView(node, task), index: task.createdIndex } };
}

/**
 * Submits all tasks and answers in the same order. An item that was rejected, or whose outcome is unknown, has the
 * error in its place. The whole request fails only if this node saw none of the tasks in the log, or the cluster had no
 * room for any: a client that repeats it must not duplicate tasks.
 */
export async function submitMany(submitter: Submitter, bodies: readonly TaskRequest[]): Promise<Ok<typeof submittedAnswer>> {
  const { node, key } = submitter;
  const keyOf = (i: number): string | undefined => (key === undefined ? undefined : `${key}/${i}`);
  const inBatch = batchNamer(submitter);
  const commands = bodies.map((body, i) => submissionFor(node, body, keyOf(i), `${i}.payload`));
  const ties = tiesOf(commands);
  const groups = new Map<number, SubmitTask[]>(ties.map((first) => [first, []]));
  for (const [i, command] of commands.entries()) groups.get(ties[i] ?? i)?.push(command);
  const calls = [...groups].map(([first, tasks]) => {
    const commandWith = (header: Submitter['header']) => commandFor(tasks.map((task) => inBatch(withContext(header, task))));
    const call = { first, command: commandWith(submitter.header), idempotencyKey: keyOf(first) };
    // Tied tasks can't be split, and each of them has its own copy of the headers.
    return tasks.length === 1 || fitsLog(call, submitter.by)
      ? call
      : { ...call, command: commandWith(withoutSpareHeaders(submitter.header)) };
  });
  const firstTries = submitJoined(submitter.submit, calls);
  const sent = new Map(
    calls.map((call, at) => [call.first, submitCall(submitter, bodies[call.first]?.id, call, firstTries[at]).catch(withoutIndex)]),
  );
  const results = await Promise.all(ties.flatMap((first) => sent.get(first) ?? []));
  // `overloaded` is temporary, also if it comes from the log: the cluster had no room for the task.
  const isFinal = (why: Failure, index: number): boolean => index > 0 && why.code !== 'overloaded';
  const refused = results.flatMap((result) => (result.ok || isFinal(result.failure, result.index) ? [] : [result.failure]));
  const worst = refused.find((why) => !isDefinite(why)) ?? refused[0];
  if (worst !== undefined && refused.length === results.length) throw new QuorateError(worst);
  const { tasks } = node.state();
  const items = commands.map(({ task: id }, i) => {
    const result = defined(results[i], "a task's result");
    if (!result.ok) return { id, code: result.failure.code, detail: result.failure.detail };
    const { value, index } = result;
    const isNew = value.kind === 'task' ? value.created : tasks.get(id)?.createdIndex === index;
    const created = isNew ? undefined : (false as const);
    return value.kind === 'task'
      ? { id: value.task, state: value.state, index, created }
      : { id, state: (tasks.get(id) ?? tasks.purged(id))?.state ?? 'pending', index, created };
  });
  const last = results.length === 0 ? {} : indexHeader(Math.max(...results.map((result) => result.index)));
  return {
    headers: {
      ...last,
      ...fillHeader(
        node,
        items.map(({ id }) => id),
      ),
    },
    body: { items },
    isPartial: refused.length > 0,
  };
}

/** Adds the facts in a request's headers. They are no part of the digest, so a repeat at a later commit is the same. */
export function withContext(header: Submitter['header'], command: SubmitTask): SubmitTask {
  const trace = traceOptionsOf(header, command.options);
  const traced = trace === undefined ? command : { ...command, options: { ...command.options, ...trace } };
  const source = sourceOfRequest(header);
  return source === undefined ? traced : { ...traced, options: { ...traced.options, source } };
}

/**
 * Makes tasks rows of the batch in the header `Quorate-Batch`, if the state version and their cell allow it. It is no
 * field and no part of the digest, so that the same list is valid, and the same, for every release.
 */
function batchNamer({ node, header }: Submitter): (command: SubmitTask) => SubmitTask {
  const batch = header('quorate-batch');
  if (batch === undefined) return (command) => command;
  const named = { batch: parsePart(requestParts.taskName, batch, 'header Quorate-Batch') };
  return (command) =>
    node.cells !== undefined && hashedPart(command.task) !== hashedPart(batch)
      ? command
      : { ...command, options: command.options === undefined ? named : { ...command.options, ...named } };
}

/** For each task, the position of the first one with which it is tied by `after`, directly or through others. */
function tiesOf(commands: readonly SubmitTask[]): readonly number[] {
  const positions = new Map(commands.map(({ task }, i) => [task, i]));
  const earlier = commands.map((_, i) => i);
  const firstOf = (i: number): number => (earlier[i] === i ? i : (earlier[i] = firstOf(earlier[i] ?? i)));
  for (const [i, { options }] of commands.entries())
    for (const id of options?.after ?? []) {
      const a = firstOf(i);
      const b = firstOf(positions.get(id) ?? i);
      earlier[Math.max(a, b)] = Math.min(a, b);
    }
  return commands.map((_, i) => firstOf(i));
}

const commandFor = (tied: readonly SubmitTask[]): SingleCommand =>
  (tied.length === 1 ? tied[0] : undefined) ?? { op: 'SubmitTasks', tasks: tied };

function fitsLog({ command, idempotencyKey }: Joinable, by: string | undefined): boolean {
  const most = Number.MAX_SAFE_INTEGER;
  return refusalOfEncoded(encodeSessionCommand({ session: most, seq: most, acked: most, idempotencyKey, by, command })) === undefined;
}

/** `id`: the task's own, if its request has one. */
async function submitCall(
  submitter: Submitter,
  id: string | undefined,
  call: Joinable,
  firstTry = submitter.submit(call.command, call.idempotencyKey),
): Promise<CommandResult> {
  const result = await retriedForRoom(submitter, call, firstTry);
  const conflict = result.ok && result.value.kind === 'task' ? keyConflict(id, result.value.task) : undefined;
  return conflict === undefined ? result : { ok: false, index: result.index, failure: conflict };
}

/** Submits again whenever the queue that had no room may have some, until the request's wait is over. */
async function retriedForRoom(
  { node, submit, by, waitMs, signal }: Submitter,
  { command, idempotencyKey }: Joinable,
  firstTry: Promise<CommandResult>,
): Promise<CommandResult> {
  const endMs = waitMs === 0 ? 0 : node.now() + waitMs;
  for (let result = await firstTry; ; result = await submit(command, idempotencyKey)) {
    if (result.ok || waitMs === 0 || result.failure.code !== 'overloaded') return result;
    const { queue, count } = result.failure.data ?? {};
    if (typeof queue !== 'string' || typeof count !== 'number') return result;
    await node.waitForRoom({ queue, count, by, waitMs: endMs - node.now(), signal });
    if (signal.aborted || node.now() >= endMs) return result;
  }
}

/** How full the fullest queue of these tasks is, from 0 to 1, so that clients can slow down before they are refused. */
function fillHeader(node: Submitter['node'], ids: readonly SubmitTask['task'][]): Record<string, string> {
  const { tasks, queues } = node.state();
  let fill = 0;
  for (const id of ids) {
    const queue = queues.get(tasks.get(id)?.queue ?? '');
    if (queue !== undefined) fill = Math.max(fill, tasks.of(queue.name).waiting / queue.settings.maxWaiting);
  }
  return { 'quorate-queue-fill': String(Math.floor(100 * Math.min(fill, 1)) / 100) };
}

/** The failure of a command that this node has not seen in the log. */
export function withoutIndex(error: unknown): CommandResult {
  if (!(error instanceof QuorateError)) throw error;
  return { ok: false, index: 0, failure: error.failure };
}

/** @throws QuorateError if the payload is too large. */
export function checkPayload(payload: unknown, path: string): void {
  if (JSON.stringify(payload).length > maxPayloadLength)
    throw new QuorateError(
      failure('too_large', `body ${path}: too large; the limit is ${maxPayloadLength} characters of JSON`, { path, in: 'body' }),
    );
}

/** With an idempotency key, the id is derived from it, so that a repeat refers to the same task. */
export function submissionFor(
  node: Pick<NodeService, 'state' | 'cells' | 'logTs'>,
  body: TaskRequest,
  key: string | undefined,
  path = 'payload',
): SubmitTask {
  checkPayload(body.payload, path);
  if (body.prompt !== undefined) checkTemplate(body.prompt, columnsOfPayload(body.payload));
  const made = key === undefined ? randomUUID().replaceAll('-', '') : sha256(`task ${key}`).slice(0, 32);
  const id = body.id ?? (node.cells === undefined ? made : drawnId(made, node.cells, body.after));
  return body.startAt === undefined ? submissionOf(taskId(id), body, sha256) : datedSubmission(node, taskId(id), body, body.startAt);
}

/** How long ago a start may be: people name it by the minute, and clocks differ. */
const maxLateMs = 120_000;

/** The log knows only delays. The digest covers the date instead, so that a later repeat is the same task. */
function datedSubmission(node: Pick<NodeService, 'state' | 'logTs'>, id: TaskId, body: TaskRequest, startAt: string): SubmitTask {
  const refusal = (why: string) => new QuorateError(failure('invalid_argument', `the start of task ${id}, ${startAt}, ${why}`));
  const { tasks } = node.state();
  const startTs = Date.parse(startAt);
  const delayMs = Math.ceil(startTs - node.logTs());
  if (body.delayMs > 0) throw refusal('goes with no delay; give one of them');
  if (delayMs > maxDelayMs) throw refusal(`is more than ${maxDelayMs / dayMs} days away`);
  if (delayMs < -maxLateMs && (tasks.get(id) ?? tasks.purged(id)) === undefined) throw refusal('is in the past; leave it out to start now');
  return { ...submissionOf(id, { ...body, delayMs: startTs }, sha256), delayMs: Math.max(0, delayMs) };
}

export const sha256 = (text: string): string => hash('sha256', text);
