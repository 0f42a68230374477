import type { AgentId, TaskId } from '../core/ids.ts';
import { checkJsonDepth } from '../core/json-text.ts';
import { canonical } from '../core/json-value.ts';
import { type JsonText, logbookOf, type Task } from './task.ts';

// A race with `agree` succeeds once so many different agents have given equal answers. All facts here are derived from
// the race's logbook, because its runners may have left the state (docs/decisions/0089-answers-by-agreement.md).

/** The result of a runner that has succeeded. */
export interface RunnerAnswer {
  readonly runner: TaskId;
  readonly capability: string;
  readonly agent: AgentId;
  readonly result: JsonText;
}

/** The answers that the race has so far, in the order of its capabilities. */
export function answersOf(race: Task): readonly RunnerAnswer[] {
  const { runners = [], race: capabilities = [] } = race.extras ?? {};
  return runners.flatMap((runner, at) => {
    const { agent, result } = logbookOf(race).ends.find(({ id }) => id === runner) ?? {};
    const capability = capabilities[at];
    return agent === undefined || result === undefined || capability === undefined ? [] : { runner, capability, agent, result };
  });
}

/** The largest group of equal answers, with one answer for each agent. */
export function largestAgreementOf(race: Task): readonly RunnerAnswer[] {
  const groups = new Map<string, readonly RunnerAnswer[]>();
  for (const answer of answersOf(race)) {
    const compared = comparedText(answer.result, race.extras?.agreeOn);
    if (compared === undefined) continue;
    const group = groups.get(compared) ?? [];
    if (group.every(({ agent }) => agent !== answer.agent)) groups.set(compared, [...group, answer]);
  }
  return groups.values().reduce((largest, group) => (group.length > largest.length ? group : largest), []);
}

/**
 * The capabilities that get a runner next. A plain race starts all at once. With `agree`, a race starts only as many as
 * it needs if all unfinished runners join its largest group.
 */
export function dueCapabilitiesOf(race: Task): readonly string[] {
  const { race: capabilities = [], agree, runners = [] } = race.extras ?? {};
  if (agree === undefined) return capabilities;
  const unfinished = runners.length - logbookOf(race).ends.length;
  return capabilities.slice(runners.length, runners.length + agree - largestAgreementOf(race).length - unfinished);
}

/** A text that is equal exactly for equal answers. An answer that is empty, or lacks a compared field, has none. */
function comparedText(result: JsonText, fields: readonly string[] | undefined): string | undefined {
  const value = parsed(result);
  if (value === null || value === '') return undefined;
  if (fields === undefined) return canonical(value);
  if (typeof value !== 'object' || !fields.every((name) => Object.hasOwn(value, name))) return undefined;
  return canonical(fields.map((name): unknown => Reflect.get(value, name)));
}

function parsed(result: JsonText): unknown {
  try {
    // Otherwise the size of a node's stack would decide.
    checkJsonDepth(result);
    return JSON.parse(result);
  } catch {
    return null;
  }
}
