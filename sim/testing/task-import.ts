import { submission, taskNamed } from '../../src/client/arguments.ts';
import type { TaskSubmission } from '../../src/client/types.ts';
import { type ExportedTask, replayOptions, waitOutcomes } from '../../src/contract/exported-task.ts';
import { defined } from '../../src/core/assert.ts';
import { type Answer, QuorateError } from '../../src/core/errors.ts';
import { agentId, type TaskId } from '../../src/core/ids.ts';
import { stepsCapability } from '../../src/core/steps.ts';
import type { CommandOf, SingleCommand } from '../../src/state/commands.ts';
import type { CommandResult } from '../../src/state/results.ts';
import { unansweredFailures } from '../../src/tasks/logbook.ts';
import { pickOptions } from '../../src/tasks/task-options.ts';
import { defaultQueue, isHeld } from '../../src/tasks/task.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { leaderOf } from '../world/leader-of.ts';
import type { World } from '../world/world.ts';
import { type TaskFile, TaskFileError } from './task-file.ts';

type Step = ExportedTask['steps'][number];
type Child = NonNullable<ExportedTask['children']>[number];

const agent = agentId('the-history');
const ttlMs = 300_000;
const commandMs = 10_000;
const textOf = (value: unknown): string => JSON.stringify(value ?? null);

/** Takes the place of a child or a predecessor, of which only the end matters. */
const standIn = (id: string, state: string | undefined): TaskSubmission => ({
  id,
  type: 'exported',
  ...(state === 'expired' && { deadlineMs: 1 }),
});

/**
 * Brings an exported task into a new cluster, as after `quorate task retry`. An agent repeats the commands that have
 * saved its steps, so the nodes need no way to import a task, and all invariants apply.
 */
export class TaskImport {
  readonly #world: World;
  readonly #file: TaskFile;
  #generation = 0;

  constructor(world: World, file: TaskFile) {
    this.#world = world;
    this.#file = file;
  }

  /** Runs the world until the task is pending. @throws TaskFileError if the cluster refuses a part of it. */
  play(): void {
    const { path, task } = this.#file;
    try {
      this.#submit();
      const steps = task.steps.map((step, at) => ({ ...step, startedTs: at, endedTs: at }));
      const retried = task.state === 'succeeded' ? [] : unansweredFailures(steps);
      for (const step of steps) if (!retried.includes(step)) this.#save(step);
      if (task.saved !== undefined) this.#send({ op: 'SaveCheckpoint', ...this.#hold(), value: textOf(task.saved), seq: 0, stay: false });
      for (const signal of task.signals ?? []) this.#signal(signal);
      const held = this.#hold();
      // The release of a draining agent costs the task nothing.
      this.#send({ op: 'DrainAgent', agent });
      this.#send({ op: 'ReleaseTask', ...held, usage: task.charged });
      this.#send({ op: 'DeregisterAgent', agent });
    } catch (error) {
      throw error instanceof QuorateError ? new TaskFileError(path, `has what a cluster refuses: ${error.message}`) : error;
    }
  }

  /** Without its deadline, approval and key, which concern other tasks and times. */
  #submit(): void {
    const { task, predecessors } = this.#file;
    const { id, type, payload, requires = [], swarm, queue = defaultQueue, after, maxAttempts } = task;
    const capabilities = [...new Set([...requires, stepsCapability])];
    this.#generation = this.#send({ ...registrationOf(agent), capabilities, swarms: [swarm ?? []].flat(), concurrency: 2, ttlMs });
    this.#send({ op: 'PutQueue', queue, patch: '{}', paused: undefined, who: undefined, reason: undefined });
    for (const before of predecessors) {
      this.#send(submission(standIn(before.id, before.state), before.id));
      this.#end({ ...before, ended: before.state });
    }
    const terms = { type, payload, requires, swarm, queue, maxAttempts, ...pickOptions(task, replayOptions) };
    this.#send(submission({ ...terms, ...(after && { afterFailure: 'run' }) }, id));
  }

  #save({ name, kind, value, error }: Step): void {
    switch (kind) {
      case 'run':
        return void this.#send({ op: 'SaveStep', ...this.#hold(), name, value: textOf(value), error, ms: 0 });
      case 'spawn':
        return this.#spawn(name);
      case 'call':
        return this.#call(name);
      // The file lacks the clean-up task, and a certificate is of another cluster. So the handler asks again.
      case 'cleanup':
      case 'vote':
        return undefined;
      case 'sleep':
        return this.#wait(name, 'sleep', []);
      case 'signal': {
        const signal = waitOutcomes.signal.safeParse(value).data;
        if (signal === undefined) throw new TaskFileError(this.#file.path, `has no signal as the value of step ${name}`);
        if (signal !== null) this.#signal(signal);
        return this.#wait(name, 'signal', [signal?.name ?? name]);
      }
      case 'join': {
        const joined = this.#joinedBy({ name, value });
        const spawns = joined.length > 0 ? joined.map(({ spawn }) => spawn) : this.#emptySpawn();
        // With one child, a race and a join have the same outcome.
        return this.#wait(name, joined.length === 1 ? 'race' : 'join', [...new Set(spawns)]);
      }
    }
  }

  /** The file doesn't say what unfinished children were to do. If the task may need them, it spawns them again. */
  #spawn(name: string): void {
    const { state, steps, children: all = [] } = this.#file.task;
    const children = all.filter(({ spawn }) => spawn === name);
    const joins = steps.filter(({ kind }) => kind === 'join').map((step) => this.#joinedBy(step));
    // The winners of races end first.
    const joined = joins
      .toSorted((a, b) => a.length - b.length)
      .flat()
      .filter(({ spawn }) => spawn === name);
    if (state !== 'succeeded' && joined.length === 0 && children.some(({ ended }) => ended === undefined)) return;
    const tasks = children.map(({ id, ended }) => submission(standIn(id, ended), id));
    this.#send({ op: 'SpawnTasks', ...this.#hold(), name, detached: false, tasks });
    for (const child of new Set([...joined, ...children])) this.#end(child);
  }

  #call(name: string): void {
    const { path, task } = this.#file;
    const child = task.children?.find(({ spawn }) => spawn === name);
    if (child?.ended === undefined) throw new TaskFileError(path, `has no end of the child of step ${name}`);
    const waits = [{ name, kind: 'call', names: [], ms: undefined, seen: undefined } as const];
    this.#send({ op: 'OpenWaits', ...this.#hold(), waits, tasks: [submission(standIn(child.id, child.ended), child.id)] });
    this.#end(child);
  }

  #joinedBy({ name, value }: Pick<Step, 'name' | 'value'>): readonly Child[] {
    const { path, task } = this.#file;
    const ends = waitOutcomes.join.safeParse(value).data;
    const joined = (ends ?? []).flatMap(({ id }) => task.children?.find((child) => child.id === id) ?? []);
    if (joined.length !== ends?.length) throw new TaskFileError(path, `has no ends of its children as the value of step ${name}`);
    return joined;
  }

  #emptySpawn(): readonly string[] {
    const spawn = this.#file.task.steps.find(({ kind, value }) => kind === 'spawn' && textOf(value) === '[]');
    return spawn === undefined ? [] : [spawn.name];
  }

  #end({ id, ended, result, error = '' }: Omit<Child, 'spawn'>): void {
    const task = taskNamed(id);
    if (ended === 'succeeded') this.#send({ op: 'CompleteTask', ...this.#hold(task), result: textOf(result) });
    else if (ended === 'dead') this.#send({ op: 'FailTask', ...this.#hold(task), error, retryable: false });
    else if (ended !== 'expired') this.#send({ op: 'CancelTask', task });
    else while (this.#world.steps.stepModel.of(id)?.last.state !== 'expired') this.#world.step(Infinity);
  }

  #signal({ name, value }: { readonly name: string; readonly value: unknown }): void {
    this.#send({ op: 'SignalTask', task: taskNamed(this.#file.task.id), name, value: textOf(value) });
  }

  #wait(name: string, kind: CommandOf<'WaitTask'>['kind'], names: readonly string[]): void {
    this.#send({ op: 'WaitTask', ...this.#hold(), name, kind, names, ms: 0 });
  }

  /** Takes the task, unless the agent has it. */
  #hold(task: TaskId = taskNamed(this.#file.task.id)) {
    const stepState = defined(this.#world.steps.stepModel.of(task), 'the task is submitted');
    if (!isHeld(stepState.last.state)) {
      this.#send({ op: 'TakeTask', task, agent, generation: this.#generation });
      this.#send({ op: 'StartTask', task, fence: stepState.last.fence });
    } else if (this.#file.task.attemptTimeoutMs !== undefined) {
      // One attempt saves all steps, which may take longer than its timeout.
      const attempts = [{ task, fence: stepState.last.fence }];
      leaderOf(this.#world)?.requests.queues.pipeline.add({ op: 'ExtendAttempts', attempts, pausedMs: this.#file.task.attemptTimeoutMs });
    }
    return { task, fence: stepState.last.fence, usage: undefined };
  }

  /** Returns its index. @throws QuorateError */
  #send(command: SingleCommand): number {
    const answers: Answer<CommandResult>[] = [];
    const { requests } = defined(leaderOf(this.#world), 'a cluster without faults has a leader');
    requests.submit(command, undefined, commandMs, (answer) => void answers.push(answer));
    while (answers[0] === undefined) this.#world.step(Infinity);
    const result = answers[0].ok ? answers[0].value : answers[0];
    if (!result.ok) throw new QuorateError(result.failure);
    return result.index;
  }
}
