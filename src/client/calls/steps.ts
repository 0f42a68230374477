import { failure, QuorateError } from '../../core/errors.ts';
import { childIdOf, stepKeyOf, type StepKind, stepLimits } from '../../core/steps.ts';
import type { CommandOf } from '../../state/commands.ts';
import type { MoveAfterSave } from '../../state/results.ts';
import type { Submission } from '../../state/work-fields.ts';
import { ofKind, reasonIn } from '../answers.ts';
import { inPath, sha256Of, submission, taskNamed } from '../arguments.ts';
import type { ClaimedTask, TaskSubmission, Usage } from '../types.ts';
import { patientReadMs, type Requester } from './requester.ts';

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
  /** The open wait, with the names of its signals or spawns. */
  readonly wait?:
    | {
        readonly name: string;
        readonly kind: 'sleep' | 'signal' | 'join' | 'race';
        readonly names: readonly string[];
        readonly startedAt: string;
        readonly until?: string | undefined;
      }
    | undefined;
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
  /** JSON text of the checkpoint. */
  readonly saved?: string | null | undefined;
}

type Own<Command> = Command extends unknown ? Omit<Command, 'task' | 'fence' | 'usage'> : never;
export type StepWrite = Own<CommandOf<'SaveStep' | 'SaveCheckpoint' | 'SpawnTasks' | 'FailStep' | 'SaveCleanUp'>>;
/** `index` is the place of the write in the log. */
export type SaveAnswer = { readonly next: MoveAfterSave; readonly index: number };
export type WaitRequest = Omit<Own<CommandOf<'WaitTask'>>, 'op'>;

type Held = Pick<ClaimedTask, 'taskId' | 'fence'>;
type Input = { readonly result?: unknown; readonly error?: string | undefined };

const inputsAtOnce = 8;

function readInput(via: Requester, { taskId, fence }: Held, id: string, signal: AbortSignal): Promise<Input> {
  const path = `/v1/tasks/${inPath(taskId)}/inputs/${inPath(id)}`;
  return via.patiently(signal, () => via.get(path, { signal, timeoutMs: patientReadMs }, { fence }));
}

/** The join with the outcomes that did not fit into the node's reply. @throws Error if one can't be read. */
async function wholeJoin(via: Requester, held: Held, step: LoadedStep, signal: AbortSignal): Promise<LoadedStep> {
  const children: (Input & { readonly id: string; readonly state: string; readonly omitted?: true })[] = JSON.parse(step.value);
  const unread = children.entries();
  const readOn = async (): Promise<void> => {
    for (const [at, { id, state, omitted }] of unread) {
      if (!omitted) continue;
      const { result, error = state } = await readInput(via, held, id, signal).catch((cause: unknown) => {
        throw new Error(`step ${step.name} lacks the outcome of its child ${id}: ${reasonIn(cause)}`, { cause });
      });
      children[at] = state === 'succeeded' ? { id, state, result } : { id, state, error };
    }
  };
  await Promise.all(Array.from({ length: inputsAtOnce }, readOn));
  return { ...step, value: JSON.stringify(children) };
}

/** The calls behind the steps of a handler. Each may be repeated. */
export const stepCalls = (via: Requester) => ({
  /** Reads all that the earlier holders have saved, and outlasts outages. */
  async load({ taskId, fence }: Held, signal: AbortSignal): Promise<LoadedSteps> {
    const pageFrom = (from: number) =>
      via.patiently(signal, () =>
        via.request<LoadedSteps & { readonly total: number }>('steps', [taskId, fence, from], { signal, timeoutMs: patientReadMs }),
      );
    const first = await pageFrom(0);
    const items = [...first.items];
    while (items.length < first.total) items.push(...(await pageFrom(items.length)).items);
    for (const [at, step] of items.entries())
      if (step.kind === 'join' && step.value.includes('"omitted":true')) items[at] = await wholeJoin(via, { taskId, fence }, step, signal);
    return { items, saved: first.saved, retries: first.retries };
  },

  /** The names of the steps from this position on, in saved order, at least until all of `names` are among them. */
  async order({ taskId, fence }: Held, names: readonly string[], from: number): Promise<readonly string[]> {
    const found: string[] = [];
    while (!names.every((name) => found.includes(name))) {
      const { items } = await via.request<LoadedSteps>('steps', [taskId, fence, from + found.length], {});
      if (items.length === 0) throw new QuorateError(failure('unavailable', 'the node has yet to apply the saved steps'));
      found.push(...items.map(({ name }) => name));
    }
    return found;
  },

  /** The outcome of a predecessor or child of a held task. */
  input: (held: Held, id: string, signal: AbortSignal): Promise<Input> => readInput(via, held, id, signal),

  save: ({ taskId, fence }: ClaimedTask, write: StepWrite, usage: Usage | undefined): Promise<SaveAnswer> =>
    via.call({}, () => {
      const command = { task: taskNamed(taskId), fence, usage, ...write };
      const hasLaterFields = 'seen' in write || ('note' in write && write.note !== undefined);
      const earlier = hasLaterFields ? { ...command, seen: undefined, note: undefined } : undefined;
      return { command, earlier, answer: ({ value, index }) => ({ next: ofKind(value, 'saved').next, index }) };
    }),

  wait: ({ taskId, fence }: ClaimedTask, wait: WaitRequest, usage: Usage | undefined): Promise<unknown> =>
    via.write({ op: 'WaitTask', task: taskNamed(taskId), fence, usage, ...wait }, {}),

  /** The children of a spawn, as its command has them. @throws QuorateError if they are not valid. */
  children(parent: ClaimedTask, name: string, tasks: readonly TaskSubmission[]): readonly Submission[] {
    if (!Array.isArray(tasks) || tasks.length > stepLimits.childrenAtOnce)
      throw new QuorateError(failure('invalid_argument', `a spawn takes a list of at most ${stepLimits.childrenAtOnce} tasks`));
    const key = stepKeyOf(parent, name);
    return tasks.map((task, at) => submission(task, childIdOf(parent.taskId, sha256Of(`${key}/${at}`), via.cells.home)));
  },
});
