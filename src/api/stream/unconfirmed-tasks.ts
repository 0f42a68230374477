import type { AgentId } from '../../core/ids.ts';
import type { Timers } from '../../core/time.ts';
import type { NodeService } from '../../node/service.ts';
import type { HandedTask } from '../../replica/work/claims.ts';

const checkMs = 1000;
/** The speed of a slow link. */
const bytesPerMs = 10;

interface UnconfirmedDelivery {
  readonly agent: AgentId;
  readonly tasks: readonly Pick<HandedTask, 'taskId' | 'fence'>[];
  readonly bytes: number;
}

/**
 * The tasks that a stream has delivered to agents that claim ahead, until the agents confirm them. Such agents confirm
 * at once. If the stream stays silent instead, the tasks are requeued. The stream may be dead, and hundreds of tasks
 * would otherwise wait until its pings time out.
 */
export class UnconfirmedTasks {
  readonly #node: Pick<NodeService, 'state' | 'takeBack'>;
  readonly #timers: Timers;
  #open: UnconfirmedDelivery[] = [];
  /** The silence that the last check was sure of. */
  #silentMs = 0;
  /** Doubles with each return. A client that claims again was only blocked, and must get its tasks in the end. */
  #patienceMs = 2000;
  #cancel = (): void => {};

  constructor(node: Pick<NodeService, 'state' | 'takeBack'>, timers: Timers) {
    this.#node = node;
    this.#timers = timers;
  }

  add(agent: AgentId, handed: readonly HandedTask[], bytes: number): void {
    if (handed.length === 0 || (this.#node.state().registry.get(agent)?.ahead ?? 0) === 0) return;
    if (this.#open.length === 0) this.#checkLater();
    this.#open.push({ agent, tasks: handed.map(({ taskId, fence }) => ({ taskId, fence })), bytes });
    this.hear();
  }

  /** The silence begins again. */
  hear(): void {
    this.#silentMs = -checkMs;
  }

  close(): void {
    this.#cancel();
  }

  #checkLater(): void {
    this.#cancel = this.#timers.after(checkMs, () => this.#check());
  }

  #check(): void {
    const known = this.#node.state().tasks;
    this.#open = this.#open.filter(({ tasks }) =>
      tasks.some(({ taskId, fence }) => {
        const task = known.record(taskId);
        return task?.fence === fence && task.via !== undefined;
      }),
    );
    if (this.#open.length === 0) return undefined;
    this.#silentMs += checkMs;
    const travelMs = this.#open.reduce((sum, { bytes }) => sum + bytes, 0) / bytesPerMs;
    if (this.#silentMs < this.#patienceMs + checkMs * Math.floor(travelMs / checkMs)) return this.#checkLater();
    this.#patienceMs *= 2;
    // Silence is no crash, so it costs the tasks nothing.
    for (const { agent, tasks } of this.#open.splice(0))
      this.#node.takeBack(
        agent,
        tasks.map(({ fence }) => fence),
        false,
      );
    return undefined;
  }
}
