import type { TaskUpdate } from '../../src/client/calls/follow.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { QuorateError } from '../../src/core/errors.ts';
import { isHeld, isTerminal } from '../../src/tasks/task.ts';
import { hold, refusalOf } from '../violation.ts';

interface WrittenRun {
  readonly fence: number;
  readonly text: string;
  /** The handler has written nothing after it was stopped. */
  readonly isWhole: boolean;
}

const invariant = 'followers-get-the-output';

/** Stands for a gap in the output that a follower has joined. */
const gap = '\0';

/**
 * Checks `tasks.follow` against what handlers have written. A follower's updates, joined, equal that output, and each
 * change of state comes once. Only a crash may cause a gap.
 */
export class Followers {
  /** By task and fence. */
  readonly #written = new Map<string, Map<number, WrittenRun>>();
  readonly #isCalm: boolean;

  constructor(isCalm: boolean) {
    this.#isCalm = isCalm;
  }

  /** @param text whole lines, of which none occurs twice in a task. */
  onOutput(task: string, fence: number, text: string, isHeard: boolean): void {
    const runs = this.#written.getOrInsert(task, new Map());
    const before = runs.get(fence);
    runs.set(fence, { fence, text: `${before?.text ?? ''}${text}`, isWhole: isHeard && before?.isWhole !== false });
  }

  /** Follows a task to its end. @throws Violation */
  async follow({ tasks }: QuorateClient, id: string): Promise<void> {
    const updates: TaskUpdate[] = [];
    const read = async (): Promise<void> => {
      for await (const update of tasks.follow(id)) {
        updates.push(update);
        // The run may end before the task does.
        if (update.kind === 'output')
          this.#checkOutput(
            update.task,
            updates.filter(({ task }) => task === update.task),
          );
      }
    };
    // The task may have been removed, in a world that keeps little.
    if ((await read().catch(refusalOf)) instanceof QuorateError) return;
    const last = updates.at(-1);
    hold(last?.kind === 'state' && last.task === id && isTerminal(last.state), invariant, () => `the updates of ${id} end before it`);
    for (const [task, own] of Map.groupBy(updates, (update) => update.task)) {
      checkStates(task, own);
      this.#checkOutput(task, own);
    }
  }

  #checkOutput(task: string, updates: readonly TaskUpdate[]): void {
    const runs = [...(this.#written.get(task)?.values() ?? [])].toSorted((a, b) => a.fence - b.fence);
    const told = updates.map((update) => (update.kind === 'output' ? update.text : update.kind === 'gap' ? gap : '')).join('');
    const final = updates.findLast((update) => update.kind === 'state');
    const wasLost = updates.some((update) => update.kind === 'state' && /^(lease|agent)_/.test(update.reason ?? ''));
    const isComplete = this.#isCalm && !wasLost && final?.state === 'succeeded' && runs.every(({ isWhole }) => isWhole);
    const whole = runs.map(({ text }) => text).join('');
    const detail = (): string => `a follower has ${told.length} characters of ${task}, which are not the ${whole.length} that it wrote`;
    hold(isComplete ? told === whole : isPartOf(told, runs), invariant, detail);
    hold(!this.#isCalm || wasLost || !told.includes(gap), invariant, () => `the output of ${task} has a gap without a crash`);
  }
}

function checkStates(task: string, updates: readonly TaskUpdate[]): void {
  const changes = updates.filter((update) => update.kind === 'state');
  for (const [at, { index, state }] of changes.entries()) {
    const before = changes[at - 1];
    const isNext = before === undefined || before.index < index || (before.index === index && before.state !== state);
    const isAssigned = before === undefined || state !== 'running' || isHeld(before.state);
    hold(
      isNext && isAssigned,
      invariant,
      () => `a follower gets ${state} of ${task} at ${index}, after ${before?.state} at ${before?.index}`,
    );
  }
}

/**
 * Whether the told lines come in order and once. Lines may lack at a gap, and at the end of a run: its node may crash
 * with the last words just after the run's report.
 */
function isPartOf(told: string, runs: readonly WrittenRun[]): boolean {
  const written = runs.flatMap(({ text }) => linesOf(text).map((line, number) => ({ line, isFirst: number === 0 })));
  let next = 0;
  for (const [number, part] of told.split(gap).entries()) {
    // A gap may end within a line.
    for (const [place, line] of linesOf(part)
      .slice(number === 0 ? 0 : 1)
      .entries()) {
      const found = written.findIndex((each, at) => at >= next && each.line.startsWith(line));
      const mayHaveSkipped = written[found]?.isFirst === true || (number > 0 && place === 0);
      if (found < 0 || (found > next && !mayHaveSkipped)) return false;
      next = found + 1;
    }
  }
  return true;
}

const linesOf = (text: string): readonly string[] => text.split(/(?<=\n)/).filter((line) => line !== '');
