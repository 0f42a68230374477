import { failure, QuorateError } from '../../core/errors.ts';
import { childIdOf, stepKeyOf, type StepKind, stepLimits } from '../../core/steps.ts';
import type { CommandOf } from '../../state/commands.ts';
import type { MoveAfterSave } from '../../state/results.ts';
import type { Submission } from '../../state/work-fields.ts';
import { ofKind } from '../answers.ts';
import { sha256Of, submission, taskNamed } from '../arguments.ts';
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
  }[];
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
}

export interface LoadedSteps {
  readonly items: readonly LoadedStep[];
  /** JSON text of the checkpoint. */
  readonly saved?: string | null | undefined;
}

type Own<Command> = Command extends unknown ? Omit<Command, 'task' | 'fence' | 'usage'> : never;
export type StepWrite = Own<CommandOf<'SaveStep' | 'SaveCheckpoint' | 'SpawnTasks'>>;
export type WaitRequest = Omit<Own<CommandOf<'WaitTask'>>, 'op'>;

/** The calls behind the steps of a handler. Each may be repeated. */
export const stepCalls = (via: Requester) => ({
  /** Reads all that the earlier holders have saved, and outlasts outages. */
  async load({ taskId, fence }: Pick<ClaimedTask, 'taskId' | 'fence'>, signal: AbortSignal): Promise<LoadedSteps> {
    const pageFrom = (from: number) =>
      via.patiently(signal, () =>
        via.request<LoadedSteps & { readonly total: number }>('steps', [taskId, fence, from], { signal, timeoutMs: patientReadMs }),
      );
    const first = await pageFrom(0);
    const items = [...first.items];
    while (items.length < first.total) items.push(...(await pageFrom(items.length)).items);
    return { items, saved: first.saved };
  },

  save: ({ taskId, fence }: ClaimedTask, write: StepWrite, usage: Usage | undefined): Promise<MoveAfterSave> =>
    via.call({}, () => ({
      command: { task: taskNamed(taskId), fence, usage, ...write },
      answer: ({ value }) => ofKind(value, 'saved').next,
    })),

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
