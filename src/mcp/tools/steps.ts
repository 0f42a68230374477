import * as z from 'zod';
import { stepsAnswer } from '../../contract/answers/steps.ts';
import { taskChangeAnswer } from '../../contract/answers/tasks.ts';
import { itemOf, pickFields } from '../../contract/lenient.ts';
import { savedAnswer } from '../../contract/steps.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { stepLimits } from '../../core/steps.ts';
import type { Asker } from '../cluster.ts';
import { type HeldWork, workPath } from '../standing.ts';
import { type ToolCall, toolFields, type ToolOutcome } from '../tool.ts';
import { workItem } from './work.ts';

// The checkpoints and waits of the work that a model holds (docs/guide/steps.md).

const stepsSchema = pickFields(stepsAnswer, 'saved').extend({
  items: z.array(pickFields(itemOf(stepsAnswer), 'name', 'kind', 'value', 'error')),
});
const savedSchema = pickFields(savedAnswer, 'next', 'ids');

export const hasSavedWork = ({ steps = 0, hasCheckpoint = false }: HeldWork): boolean => steps > 0 || hasCheckpoint;

/** The checkpoint and the steps of held work, as far as it has them. */
export async function savedWorkOf(held: HeldWork, ask: Asker): Promise<{ readonly saved?: unknown; readonly steps?: readonly unknown[] }> {
  if (!hasSavedWork(held)) return {};
  const { saved, items } = await ask.get(stepsSchema, `${workPath(held.taskId)}/steps`, { fence: held.fence });
  const steps = [];
  for (const step of items) steps.push({ ...step, value: withPointers(step) });
  return { saved, steps };
}

const omitted = z.boolean().optional();
const joinSchema = z.array(z.looseObject({ id: z.string(), omitted })).nullable();
const callSchema = z.looseObject({ task: z.string(), omitted });

/** Tells the model how to read the results of joins and calls beyond 4 Mi characters. */
function withPointers({ kind, value }: { readonly kind: string; readonly value?: unknown }): unknown {
  if (kind === 'join') return joinSchema.parse(value)?.map((child) => withPointer(child, child.id)) ?? null;
  if (kind !== 'call') return value;
  const child = callSchema.parse(value);
  return withPointer(child, child.task);
}

const withPointer = (child: { readonly omitted?: boolean | undefined }, id: string): unknown =>
  child.omitted === true ? { ...child, read: `call work with work: ${id}` } : child;

/** Replaces the checkpoint if one is given, and returns the cluster's `next`. */
export async function saveWork(
  { taskId, fence }: HeldWork,
  { saved, usage }: Pick<WaitInput, 'saved' | 'usage'>,
  call: ToolCall,
): Promise<string> {
  // Some models fill in null for each value that they could leave out.
  if (saved === undefined || saved === null) return 'continue';
  const { length } = JSON.stringify(saved);
  // The route would kill the task, because a program would send the same again. A model can send less.
  if (length > stepLimits.valueLength)
    throw new QuorateError(failure('too_large', `saved: has ${length} characters of JSON; the limit is ${stepLimits.valueLength}`));
  // The log's index rises with each checkpoint, so a late copy replaces no newer one.
  const body = { fence, usage, value: saved, seq: call.joined().index };
  return (await call.ask.send(savedSchema, 'POST', `${workPath(taskId)}/checkpoint`, body)).next;
}

const maxWaitSeconds = 365 * 86_400;
const maxTitleLength = 256;

/** The arguments of `finish` for the outcome `wait`. The list of tools spells out an item only for `submit_work`. */
export const waitFields = {
  seconds: z.number().pipe(z.number().min(0).max(maxWaitSeconds)).optional(),
  signal: toolFields.id.optional(),
  question: z.string().min(1).optional(),
  items: z
    .array(z.record(z.string(), z.unknown()))
    .pipe(z.array(workItem).min(1).max(stepLimits.childrenAtOnce))
    .optional()
    .describe('as in submit_work'),
};

interface WaitInput extends z.infer<z.ZodObject<typeof waitFields>> {
  readonly work: string;
  readonly outcome: string;
  readonly saved?: unknown;
  readonly usage?: z.infer<typeof toolFields.usage>;
}

/** @throws QuorateError unless these arguments fit the outcome. */
export function checkWait({ outcome, seconds, signal, question, items }: WaitInput): void {
  const { length } = [signal, question, items].filter((each) => each !== undefined);
  if (outcome !== 'wait' && length > 0)
    throw new QuorateError(failure('invalid_argument', 'signal, question and items need the outcome wait'));
  if (outcome === 'wait' && (length > 1 || (length === 0 && seconds === undefined)))
    throw new QuorateError(failure('invalid_argument', 'the outcome wait needs seconds, or one of signal, question and items'));
}

/** Lets the work wait. A fence has one wait, so it names the steps, and a repeat changes nothing. */
export async function beginWait(input: WaitInput, fence: number, call: ToolCall): Promise<ToolOutcome> {
  const { work, seconds = 0, signal, question, items, usage = {} } = input;
  const tasks = question === undefined ? items : [questionTask(question)];
  const join = tasks && `${question === undefined ? 'items' : 'question'}-${fence}`;
  const spawned =
    tasks !== undefined && call.joined().held?.taskId === work
      ? await call.ask.send(savedSchema, 'POST', `${workPath(work)}/children`, { fence, usage, name: join, tasks })
      : undefined;
  // Some models fill in 0 for each number that they could leave out.
  const ms = seconds === 0 && (signal ?? join) !== undefined ? undefined : Math.ceil(1000 * seconds);
  const body = { fence, usage, name: `wait-${fence}`, ms, join, signals: signal && [signal] };
  const { state } = await call.ask.send(pickFields(taskChangeAnswer, 'state'), 'POST', `${workPath(work)}/wait`, body);
  const text = `Work ${work} is now ${state}, and no longer yours. Its next holder finds the outcome of the wait in \`steps\`.`;
  return { text, data: { state, children: spawned?.ids }, next: 'take_work' };
}

function questionTask(question: string): object {
  const title = question.length <= maxTitleLength ? question : `${question.slice(0, maxTitleLength - 1).replace(/\p{Cs}$/u, '')}…`;
  return { type: 'question', title, payload: question, requires: ['person'] };
}
