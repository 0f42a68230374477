import type { TaskId } from '../../src/core/ids.ts';
import type { Command } from '../../src/state/commands.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { defaultLimits } from '../../src/tasks/limits.ts';
import type { TaskOptions } from '../../src/tasks/task-options.ts';
import { isHeld, isTerminal, type TaskState } from '../../src/tasks/task.ts';
import { submissionsIn } from '../model/queue-model.ts';
import type { TaskEvent } from '../model/step-model.ts';
import { hold } from '../violation.ts';
import { type AppliedCommand, type Invariant, isRealState, type NodeView } from './invariant.ts';

interface Runner {
  readonly race: Race;
  last: TaskEvent;
  result?: string;
}

interface Race extends TaskOptions {
  readonly id: TaskId;
  readonly agree: number;
  state: TaskState;
  runners: Runner[];
}

/**
 * A race with `agree` succeeds exactly when so many different agents have given equal answers, or when a person picks
 * an answer after all runners have ended. It asks no more agents than it needs (docs/guide/races.md, "Answers by
 * agreement"). The account here is kept from commands and events.
 */
export class AnswersAgree implements Invariant {
  readonly name = 'answers-agree';
  readonly #batch: string | undefined;
  readonly #races = new Map<string, Race>();
  readonly #runners = new Map<string, Runner>();

  /** @param batch a batch that has all these races, and nothing else. */
  constructor(batch?: string) {
    this.#batch = batch;
  }

  onCommand({ replica: { state } }: NodeView, applied: AppliedCommand): void {
    if (applied.isFirst && isRealState(state)) this.take(applied, state);
  }

  take({ command: { command }, effects, isStateAhead }: AppliedCommand, state: ClusterState): void {
    const events = effects.filter((event) => event.kind === 'task');
    for (const event of events) this.#onEvent(event, command, state);
    if (events.length > 0 && isStateAhead !== true) this.#checkOpenRaces(state);
  }

  #onEvent(event: TaskEvent, command: Command, state: ClusterState): void {
    const { task: id } = event;
    const { options } = submissionsIn(command).find(({ task }) => task === id) ?? {};
    if (options?.agree !== undefined) this.#races.set(id, { ...options, id, agree: options.agree, state: 'pending', runners: [] });
    // A new runner may have the id of a removed one.
    if (isTerminal(this.#runners.get(id)?.last.state ?? 'pending') && event.reason !== 'retried') this.#runners.delete(id);
    const race = this.#races.get(id);
    const runner = this.#runners.get(id);
    if (race !== undefined) {
      this.#hold(race.state !== 'succeeded', race, 'is decided twice');
      race.state = event.state;
      if (event.reason === 'retried') race.runners = [];
      if (event.state === 'succeeded' && event.reason !== 'reused') this.#checkSuccess(race, command, state);
      // A full cluster has no room for its runners.
      const isRefused = lacksRunner(race) && state.limits.maxTasks < defaultLimits.maxTasks;
      if (event.state === 'dead' && !isRefused)
        this.#hold(isExhausted(race) && answered(race).length === 0, race, 'dies, although it may get an answer');
    } else if (runner === undefined) this.#onNewTask(event, state);
    else {
      runner.last = event;
      if (command.op === 'CompleteTask' && event.state === 'succeeded') runner.result = command.result;
    }
  }

  #onNewTask(event: TaskEvent, { tasks }: ClusterState): void {
    const task = tasks.get(event.task);
    const race = this.#races.get(task?.extras?.parent?.id ?? '');
    if (task === undefined || race === undefined) return;
    this.#hold(lacksRunner(race), race, `pays for ${task.id} without need`);
    this.#hold(task.requires.includes(race.race?.[race.runners.length] ?? ''), race, `asks ${task.id} out of turn`);
    const runner = { race, last: event };
    race.runners.push(runner);
    this.#runners.set(task.id, runner);
  }

  #checkSuccess(race: Race, command: Command, { tasks }: ClusterState): void {
    const task = tasks.get(race.id);
    if (task === undefined) return;
    const { winner: id, agreed = [], pickedBy } = task.extras ?? {};
    const winner = answered(race).find(({ last }) => last.task === id);
    this.#hold(winner !== undefined && winner.result === task.result, race, "has a result that is not its winner's");
    const named = agreed.map(({ agent }) => agent).toSorted();
    if (command.op === 'PickAnswer') {
      this.#hold(isExhausted(race), race, 'lets a person pick while its agents may still agree');
      this.#hold(id === command.runner && pickedBy === command.who && named.join() === winner?.last.agent, race, 'misreports the pick');
    } else {
      const agents = winner === undefined ? [] : agentsLike(winner);
      this.#hold(agents.length >= race.agree, race, `succeeds with the answer of ${agents.length} of ${race.agree} agents`);
      this.#hold(named.join() === agents.join() && pickedBy === undefined, race, `says that ${named.join()} agreed`);
    }
  }

  #checkOpenRaces({ tasks, batches }: ClusterState): void {
    const open = [...this.#races.values()].filter(({ state }) => !isTerminal(state));
    const listed = new Set(tasks.disputed(open.length + 1).map(({ id }) => id));
    for (const race of open) {
      this.#hold(mostEqual(race) < race.agree, race, 'goes on, although its agents agree');
      this.#hold(isExhausted(race) === listed.has(race.id), race, 'is wrong about waiting for a person');
      if (isExhausted(race)) this.#hold(answered(race).length > 0, race, 'waits for a person, who has nothing to pick');
      const task = tasks.get(race.id);
      const mayBeBlocked = task !== undefined && (tasks.payerOf(task) ?? task.extras?.asked ?? task.extras?.waitsFor?.[0]) !== undefined;
      if (lacksRunner(race)) this.#hold(race.state === 'pending' || mayBeBlocked, race, 'does not ask the next agent');
    }
    const batch = batches.get(this.#batch);
    if (batch === undefined) return;
    const running = open.filter(({ runners }) => runners.some(({ last }) => isHeld(last.state))).length;
    const found = [batch.counts.waiting, batch.counts.running, tasks.disputedOf(batch)].join();
    const expected = [open.length - running, running, open.filter(isExhausted).length].join();
    hold(found === expected, this.name, () => `the batch has ${found} waiting, running and disputed rows, and not ${expected}`);
  }

  #hold(condition: boolean, { id }: Race, otherwise: string): void {
    hold(condition, this.name, () => `${id} ${otherwise}`);
  }
}

const answered = ({ runners }: Race): readonly Runner[] => runners.filter(({ result }) => result !== undefined);
const unfinished = ({ runners }: Race): number => runners.filter(({ last }) => !isTerminal(last.state)).length;
const hasAskedAll = ({ runners, race }: Race): boolean => runners.length === race?.length;
const isExhausted = (race: Race): boolean => hasAskedAll(race) && unfinished(race) === 0;
const mostEqual = (race: Race): number => Math.max(0, ...answered(race).map((runner) => agentsLike(runner).length));
const lacksRunner = (race: Race): boolean => !hasAskedAll(race) && mostEqual(race) + unfinished(race) < race.agree;

/** The different agents whose answers equal that of this runner, sorted. */
function agentsLike({ race, result = '' }: Runner): readonly string[] {
  const own: unknown = JSON.parse(result);
  const equal = answered(race).filter(({ result: text = '' }) => {
    const other: unknown = JSON.parse(text);
    return own !== null && own !== '' && (race.agreeOn?.every((name) => haveEqual(name, own, other)) ?? areEqual(own, other));
  });
  return [...new Set(equal.map(({ last }) => last.agent ?? ''))].toSorted();
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

const haveEqual = (name: string, a: unknown, b: unknown): boolean =>
  isObject(a) && isObject(b) && name in a && areEqual(Reflect.get(a, name), Reflect.get(b, name));

const areEqual = (a: unknown, b: unknown): boolean =>
  isObject(a) && isObject(b) ? Object.keys({ ...a, ...b }).every((name) => haveEqual(name, a, b)) : a === b;
