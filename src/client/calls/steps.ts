import { childIdOf, stepKeyOf, type StepKind, type WaitKind } from '../../core/steps.ts';
import type { CommandOf } from '../../state/commands.ts';
import type { MoveAfterSave } from '../../state/results.ts';
import type { Submission } from '../../state/work-fields.ts';
import { ofKind, reasonIn } from '../answers.ts';
import { inPath, sha256Of, submission, taskNamed } from '../arguments.ts';
import type { ClaimedTask, TaskSubmission, Usage } from '../types.ts';
import { patientReadMs, type Requester } from './requester.ts';

interface OpenWait {
  readonly name: string;
  readonly kind: WaitKind;
  /** Those of its signals or spawns, or the id of a call's child or of a vote. */
  readonly names: readonly string[];
  readonly startedAt: string;
  readonly until?: string | undefined;
}

/** Times are in ISO 8601. */
export interface TaskSteps {
  /** In the order in which they were saved. A wait is among them once it has ended. */
  readonly items: readonly {
    readonly name: string;
    readonly kind: StepKind;
    readonly value: unknown;
    readonly error?: string | undefined;
    /** Of the attempt in which it began. */
    readonly fence: number;
    readonly startedAt: string;
    readonly endedAt: string;
    /** After a failed step: how many leading steps had returned when this one began. */
    readonly seen?: number | undefined;
    /** A text that the worker needs to replay the step. */
    readonly note?: string | undefined;
  }[];
  /** The steps that have failed, and have further attempts. */
  readonly retries?: readonly { readonly name: string; readonly attempts: number; readonly error: string }[] | undefined;
  /** The checkpoint. */
  readonly saved?: unknown;
  /** The open waits, the oldest first. */
  readonly waits?: readonly OpenWait[] | undefined;
  /** The first of `waits`. */
  readonly wait?: OpenWait | undefined;
  /** The signals that no wait has taken. */
  readonly signals: readonly { readonly name: string; readonly value: unknown; readonly sentAt: string }[];
  /** `ended` is the state of a child's first end. */
  readonly children: readonly { readonly id: string; readonly spawn: string; readonly ended?: string | undefined }[];
}

/** A step as its holder reads it. `value` is JSON text. */
export interface LoadedStep {
  readonly name: string;
  readonly kind: StepKind;
  readonly value: string;
  readonly error?: string | null | undefined;
  readonly note?: string | null | undefined;
}

export interface LoadedSteps {
  readonly items: readonly LoadedStep[];
  /** The failed attempts of the steps that are not saved yet. */
  readonly retries?: readonly { readonly name: string; readonly attempts: number }[] | undefined;
  readonly waits?: readonly Pick<OpenWait, 'name' | 'kind'>[] | undefined;
  /** The number of steps that the handler had read when it was last suspended. */
  readonly pausedAfter?: number | null | undefined;
  /** JSON text of the checkpoint. */
  readonly saved?: string | null | undefined;
}

type Own<Command> = Command extends unknown ? Omit<Command, 'task' | 'fence' | 'usage'> : never;
export type StepWrite = Own<CommandOf<'SaveStep' | 'SaveCheckpoint' | 'SpawnTasks' | 'FailStep' | 'SaveCleanUp' | 'OpenWaits'>>;
/** `index` is the place of the write in the log. */
export type SaveAnswer = { readonly next: MoveAfterSave; readonly index: number };
/** The commands with which a task leaves its worker to wait. */
export type Suspension = Own<CommandOf<'WaitTask' | 'SuspendTask'>>;

type Held = Pick<ClaimedTask, 'taskId' | 'fence'>;
type Input = { readonly result?: unknown; readonly error?: string | undefined };

const inputsAtOnce = 8;
/** A node answers a `tail` after 10 s at the latest. */
const tailTimeoutMs = 10_000 + patientReadMs;

function readInput(via: Requester, { taskId, fence }: Held, id: string, signal: AbortSignal): Promise<Input> {
  const path = `/v1/tasks/${inPath(taskId)}/inputs/${inPath(id)}`;
  return via.patiently(signal, () => via.get(path, { signal, timeoutMs: patientReadMs }, { fence }));
}

/** A child in the value of a join, or the value of a call. */
type Outcome = Input & { readonly state: string; readonly omitted?: true } & ({ readonly id: string } | { readonly task: string });

/** The joins and calls with the outcomes that did not fit into the node's reply. @throws Error if one can't be read. */
async function withOmitted(via: Requester, held: Held, steps: readonly LoadedStep[], signal: AbortSignal): Promise<readonly LoadedStep[]> {
  const partial = steps.filter(({ kind, value }) => (kind === 'join' || kind === 'call') && value.includes('"omitted":true'));
  if (partial.length === 0) return steps;
  const outcomes = new Map(partial.map((step): [LoadedStep, Outcome[]] => [step, [JSON.parse(step.value)].flat()]));
  const unread = [...outcomes].flatMap(([{ name }, list]) => list.map((outcome, at) => ({ name, list, outcome, at }))).values();
  const readOn = async (): Promise<void> => {
    for (const { name, list, outcome, at } of unread) {
      const { omitted, ...child } = outcome;
      if (!omitted) continue;
      const id = 'id' in child ? child.id : child.task;
      const { result, error = child.state } = await readInput(via, held, id, signal).catch((cause: unknown) => {
        throw new Error(`step ${name} lacks the outcome of its child ${id}: ${reasonIn(cause)}`, { cause });
      });
      list[at] = child.state === 'succeeded' ? { ...child, result } : { ...child, error };
    }
  };
  await Promise.all(Array.from({ length: inputsAtOnce }, readOn));
  return steps.map((step) => {
    const list = outcomes.get(step);
    return list === undefined ? step : { ...step, value: JSON.stringify(step.kind === 'join' ? list : list[0]) };
  });
}

type Page = LoadedSteps & { readonly total: number };

/** Reads the steps from a position on, and outlasts outages. A `tail` waits some seconds for the first one. */
async function readSteps(via: Requester, held: Held, kind: 'steps' | 'tail', from: number, signal: AbortSignal): Promise<LoadedSteps> {
  const timeoutMs = kind === 'tail' ? tailTimeoutMs : patientReadMs;
  const pageFrom = (position: number) =>
    via.patiently(signal, () => via.request<Page>(kind, [held.taskId, held.fence, position], { signal, timeoutMs }));
  const first = await pageFrom(from);
  const items = [...first.items];
  while (from + items.length < first.total) items.push(...(await pageFrom(from + items.length)).items);
  const { saved, waits, pausedAfter } = first;
  return { items: await withOmitted(via, held, items, signal), saved, retries: first.retries, waits, pausedAfter };
}

/** The calls behind the steps of a handler. Each may be repeated. */
export const stepCalls = (via: Requester) => ({
  /** Reads all that is saved, without the first `from` steps. */
  load: (held: Held, signal: AbortSignal, from = 0): Promise<LoadedSteps> => readSteps(via, held, 'steps', from, signal),

  /** The same, once there is a step after the first `from`. After some seconds it resolves without one. */
  tail: (held: Held, signal: AbortSignal, from: number): Promise<LoadedSteps> => readSteps(via, held, 'tail', from, signal),

  /** The outcome of a predecessor or child of a held task. */
  input: (held: Held, id: string, signal: AbortSignal): Promise<Input> => readInput(via, held, id, signal),

  save: ({ taskId, fence }: ClaimedTask, write: StepWrite, usage: Usage | undefined): Promise<SaveAnswer> =>
    via.call({}, () => {
      const command = { task: taskNamed(taskId), fence, usage, ...write };
      const hasLaterFields = 'seen' in write || ('note' in write && write.note !== undefined);
      const earlier = hasLaterFields ? { ...command, seen: undefined, note: undefined } : undefined;
      return { command, earlier, answer: ({ value, index }) => ({ next: ofKind(value, 'saved').next, index }) };
    }),

  suspend: ({ taskId, fence }: ClaimedTask, suspension: Suspension, usage: Usage | undefined): Promise<unknown> =>
    via.write({ task: taskNamed(taskId), fence, usage, ...suspension }, {}),

  /** The children of a spawn, as its command has them. @throws QuorateError if they are not valid. */
  children(parent: ClaimedTask, name: string, tasks: readonly TaskSubmission[]): readonly Submission[] {
    const key = stepKeyOf(parent, name);
    return tasks.map((task, at) => submission(task, childIdOf(parent.taskId, sha256Of(`${key}/${at}`), via.cells.home)));
  },
});
