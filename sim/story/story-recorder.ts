import { formatAction, nameOf } from '../plan/plan-text.ts';
import type { Action, Plan, Step } from '../plan/plan.ts';
import { isVoid } from '../world/line-effects.ts';
import type { World } from '../world/world.ts';
import { type Leadership, leadershipIn, OpenEpisode } from './open-episode.ts';
import type { Episode, Story } from './story.ts';

/** The resolution of the story's times. */
const lookUs = 10_000;

/** Faults that cut links, or that stop or freeze a process. */
const splitsAndCrashes: ReadonlySet<Action['kind']> = new Set([
  ...(['split', 'bridge', 'cut', 'clog', 'shatter'] as const),
  ...(['crash', 'kill', 'stop', 'pause', 'fail', 'full', 'break', 'unreadable', 'skew', 'install'] as const),
  ...(['lose', 'wipe', 'blank', 'flip', 'revert', 'spoil', 'rewrite'] as const),
]);

/** Follows a run, and measures its story. */
export class StoryRecorder {
  readonly #world: World;
  readonly #plan: Plan;
  readonly #names: readonly string[];
  readonly #episodes: Episode[] = [];
  readonly #otherFaults: Record<string, number> = {};
  #open: OpenEpisode | undefined;
  #end: Story['end'];
  /** At the last look: a fault that has just begun may have ended the leader's process. */
  #leadership: Leadership | undefined;
  #dueUs = 0;

  constructor(world: World, plan: Plan) {
    this.#world = world;
    this.#plan = plan;
    this.#names = world.indices.map((node) => nameOf(node, plan.names));
  }

  /** @param aimed the fault as it has begun, with the nodes that it has hit. */
  onFault(written: Step, aimed: Step): void {
    const { faultyMs, names, lines } = this.#plan;
    const nowMs = this.#world.queue.nowUs / 1000;
    const forMs = Math.max(0, Math.min(aimed.forMs, faultyMs - nowMs));
    const { kind } = aimed.action;
    if (isVoid(aimed.action, forMs)) return;
    if (!splitsAndCrashes.has(kind)) {
      this.#otherFaults[kind] = (this.#otherFaults[kind] ?? 0) + 1;
      return;
    }
    const line = lines?.faults.find(({ action }) => action === written.action)?.text;
    const fault = { atMs: nowMs, forMs, fault: formatAction(withMiddle(aimed.action, this.#world.indices), names), line };
    if (this.#open === undefined) this.#open = new OpenEpisode(this.#world, this.#names, fault, this.#leadership);
    else this.#open.add(fault);
    this.#open.look(nowMs);
  }

  /** Must be called at each event of the run. */
  onEvent(): void {
    const { nowUs } = this.#world.queue;
    if (nowUs < this.#dueUs) return;
    this.#dueUs = nowUs + lookUs;
    this.#leadership = leadershipIn(this.#world);
    this.#open?.look(nowUs / 1000);
    if (this.#open?.isOver === true) this.#close();
  }

  /** The faults end. The nodes outside `core` are cut off next, which is no part of any episode. */
  onFaultsEnd(core: readonly number[]): void {
    this.#end = { atMs: this.#plan.faultyMs, cutOff: this.#names.filter((_, node) => !core.includes(node)) };
    if (core.length < this.#names.length) this.#close();
  }

  /** Ends the recording. */
  finish(): Story {
    this.#close();
    const { title, watch } = this.#plan;
    return {
      title,
      nodes: this.#names,
      isWatched: watch !== 'off',
      episodes: this.#episodes,
      otherFaults: this.#otherFaults,
      end: this.#end,
    };
  }

  #close(): void {
    this.#open?.look(this.#world.queue.nowUs / 1000);
    if (this.#open !== undefined) this.#episodes.push(this.#open.episode);
    this.#open = undefined;
  }
}

/** Nodes that are on neither side of a split hear both, so it is a bridge. */
function withMiddle(action: Action, nodes: readonly number[]): Action {
  if (action.kind !== 'split') return action;
  const groups = action.groups.filter((group) => group.length > 0);
  const [left = [], right = [], ...more] = groups;
  const middle = nodes.filter((node) => !groups.flat().includes(node));
  return middle.length > 0 && more.length === 0 ? { kind: 'bridge', groups: [left, middle, right] } : { ...action, groups };
}
