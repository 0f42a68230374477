import type { Timers } from '../core/clock.ts';
import type { AgentId } from '../core/ids.ts';
import type { NodeService } from '../node/service.ts';
import type { HandedTask } from '../replica/requests/claims.ts';

/** How long a client may be silent after an answer with tasks, besides the time that a slow link takes for it. */
const silenceMs = 2000;
const slowBytesPerMs = 10;

/**
 * The tasks that a stream has handed over since its client was last heard. An agent that claims ahead confirms its
 * tasks at once. If it stays silent, they return to the queue: its connection may be lost without a sign, and hundreds
 * of tasks would wait for the next pings.
 */
export class Handovers {
  readonly #node: Pick<NodeService, 'state' | 'takeBack'>;
  readonly #timers: Timers;
  #silent: { readonly agent: AgentId; readonly fences: readonly number[] }[] = [];
  #bytes = 0;
  #cancel = (): void => {};

  constructor(node: Pick<NodeService, 'state' | 'takeBack'>, timers: Timers) {
    this.#node = node;
    this.#timers = timers;
  }

  add(agent: AgentId, tasks: readonly HandedTask[], bytes: number): void {
    if (tasks.length === 0 || (this.#node.state().registry.get(agent)?.ahead ?? 0) === 0) return;
    this.#silent.push({ agent, fences: tasks.map(({ fence }) => fence) });
    this.#bytes += bytes;
    this.#cancel();
    // In whole seconds, because Node.js keeps a list of timers for each duration.
    this.#cancel = this.#timers.after(silenceMs + 1000 * Math.round(this.#bytes / slowBytesPerMs / 1000), () => {
      for (const each of this.#silent) this.#node.takeBack(each.agent, each.fences);
      this.clear();
    });
  }

  /** The client was heard, or the stream has ended. */
  clear(): void {
    if (this.#silent.length === 0) return;
    this.#cancel();
    this.#silent = [];
    this.#bytes = 0;
  }
}
