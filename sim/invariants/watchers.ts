import type { ClusterEvent } from '../../src/client/types.ts';
import type { LogIndex } from '../../src/core/ids.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

interface Due {
  readonly index: LogIndex;
  readonly text: string;
}

const textOf = ({ index, task, state }: { readonly index: LogIndex; readonly task: string; readonly state: string }): string =>
  `${task} ${state} at ${index}`;

/**
 * From its first event on, a watcher of tasks gets those of the log once and in order, through whichever nodes. It is
 * told of each gap (docs/reference/stream.md, "Events").
 */
export class WatchersMissNothing implements Invariant {
  readonly name = 'watchers-miss-nothing';
  /** The events that the watcher has yet to get, oldest first. */
  #due: Due[] = [];
  #hasBegun = false;
  #gapIndex = 0;

  onCommand(_node: NodeView, { effects, isFirst }: AppliedCommand): void {
    if (isFirst) for (const event of effects) if (event.kind === 'task') this.#due.push({ index: event.index, text: textOf(event) });
  }

  onWatched(event: ClusterEvent): void {
    if (event.kind === 'gap') this.#gapIndex = Math.max(this.#gapIndex, event.index);
    // Progress is not in the log.
    if (event.kind !== 'task' || event.progress !== undefined) return;
    if (!this.#hasBegun) this.#due = this.#due.filter(({ index }) => index >= event.index);
    this.#hasBegun = true;
    // The last events of a gap's own index may still come.
    const isMissing = ({ index, text }: Due): boolean => index < this.#gapIndex || (index === this.#gapIndex && text !== textOf(event));
    while (this.#due[0] !== undefined && isMissing(this.#due[0])) this.#due.shift();
    this.#gapIndex = 0;
    const next = this.#due.shift()?.text;
    hold(next === textOf(event), this.name, () => `a watcher is told ${textOf(event)}, and the next event is ${next}`);
  }
}
