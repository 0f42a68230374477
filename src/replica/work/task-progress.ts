import type { TaskId } from '../../core/ids.ts';
import { members } from '../../raft/configuration.ts';
import { type StateEvent, tagsOf } from '../../tasks/events.ts';
import type { ToldProgress } from '../../wire/frames.ts';
import type { Context } from '../context.ts';
import { inFrames } from '../outbox.ts';

/** Limit of the characters of all notes. Beyond it, a report is kept without its note. */
const maxKnownText = 8 * 1024 * 1024;
/** Limit of the bytes of notes in one tick, for which members charge the leader. A further report has to come again. */
const maxUntoldText = 256 * 1024;
/** Upper bound of a report without its note. */
const reportBytes = 200;

const textIn = (told: ToldProgress | undefined): number => told?.note?.length ?? 0;
const bytesIn = (told: ToldProgress | undefined): number => Buffer.byteLength(told?.note ?? '');

/**
 * Progress of running tasks, as their agents report it. It is lost on a restart. The leader receives it with lease
 * renewals and sends it to all members. A lost frame does no harm, because the next renewal repeats the report. The
 * number of held tasks limits the number of reports.
 */
export class TaskProgress {
  readonly #context: Context;
  readonly #known = new Map<TaskId, ToldProgress>();
  /** The newest reports since the last tick. */
  readonly #untold = new Map<TaskId, ToldProgress>();
  #knownText = 0;
  #untoldText = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Undefined if the task's current holder has not reported any. */
  of(id: TaskId): ToldProgress | undefined {
    const known = this.#known.get(id);
    return known?.fence === this.#context.applier.state.tasks.get(id)?.fence ? known : undefined;
  }

  /** The reports of the tasks' current holders. */
  *all(): Iterable<ToldProgress> {
    for (const id of this.#known.keys()) {
      const told = this.of(id);
      if (told !== undefined) yield told;
    }
  }

  /** For the leader: records an agent's report. */
  hear(told: ToldProgress): void {
    const text = this.#untoldText + bytesIn(told) - bytesIn(this.#untold.get(told.task));
    if (text > maxUntoldText) return;
    this.#untoldText = text;
    this.#untold.set(told.task, told);
  }

  /**
   * Sends the members the reports that the leader has received. Called once per tick: a dishonest member could report
   * something in each turn, at the expense of all.
   */
  flush(): void {
    if (this.#untold.size === 0) return;
    const told = [...this.#untold.values()];
    this.#untold.clear();
    this.#untoldText = 0;
    const { id, raft, outbox } = this.#context;
    for (const tasks of inFrames(told, (each) => reportBytes + textIn(each)))
      for (const peer of members(raft.configuration)) if (peer !== id) outbox.frame(peer, { kind: 'progress', tasks });
    this.learn(told);
  }

  /** Records reports that the leader has sent. */
  learn(told: readonly ToldProgress[]): void {
    const { applier, events: log } = this.#context;
    const { tasks, ts } = applier.state;
    const events: StateEvent[] = [];
    for (const each of told) {
      const task = tasks.get(each.task);
      // A report may overtake the entry that starts its task.
      if (task?.fence !== each.fence || (task.state !== 'running' && task.state !== 'assigned')) continue;
      const before = this.of(task.id);
      this.#forget(task.id);
      const kept = this.#knownText + textIn(each) > maxKnownText ? { ...each, note: undefined } : each;
      this.#known.set(task.id, kept);
      this.#knownText += textIn(kept);
      const { progress, note } = kept;
      if (task.state === 'assigned' || (before?.progress === progress && before.note === note)) continue;
      const { type, state, attempt, fence, agent, queue } = task;
      const about = { task: task.id, type, state, attempt, fence, agent, queue, reason: undefined, ...tagsOf(task) };
      events.push({ kind: 'task', index: applier.index, ts, ...about, progress, ...(note === undefined ? {} : { note }) });
    }
    if (events.length > 0) log.append(events);
  }

  onApplied(events: readonly StateEvent[]): void {
    if (this.#known.size > 0) for (const event of events) if (event.kind === 'task' && event.state !== 'running') this.#forget(event.task);
  }

  #forget(id: TaskId): void {
    this.#knownText -= textIn(this.#known.get(id));
    this.#known.delete(id);
  }

  /** Forgets all reports after a snapshot has replaced the state; the next renewals repeat them. */
  onInstalled(): void {
    this.#known.clear();
    this.#knownText = 0;
  }
}
