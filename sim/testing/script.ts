import { ScenarioError } from '../plan/line-reader.ts';
import { parsePlan } from '../plan/plan-text.ts';
import type { Plan } from '../plan/plan.ts';

/** `kill` resets the connections of a process; after `crash`, a loss of power, the nodes have to detect its silence. */
export const processFaults = ['kill', 'crash', 'pause', 'disconnect'] as const;
export type ProcessFaultKind = (typeof processFaults)[number];

export interface ProcessFault {
  readonly kind: ProcessFaultKind;
  readonly forMs: number;
}

/** A fault of the process whose handler has a task. */
export interface HandlerFault extends ProcessFault {
  readonly line: string;
  /** The id or the type of the task. */
  readonly task: string;
  /** Counts the calls of handlers with such tasks, from 1. */
  readonly call: number;
  /** Happens when the handler begins this wait, from 1, or else when it ends. */
  readonly wait: number;
  /** Happens so long after that wait has begun, unless the handler ends before. */
  readonly afterMs: number;
  /** Happens so long after the handler's end, if it hasn't before. */
  readonly afterEndMs: number;
}

/** Before its function, in the function's first wait, between its return and its save, and after the save. */
const stepMoments = ['before', 'during', 'after', 'saved'] as const;
export type StepMoment = (typeof stepMoments)[number];

/** A fault of the process that reaches a moment of a step. */
export interface StepFault extends ProcessFault {
  readonly line: string;
  /** The moment and the step: `after step charge`. */
  readonly when: string;
  /** Counts how often any task has come there, from 1. */
  readonly call: number;
}

export interface TimedFault extends ProcessFault {
  readonly line: string;
  readonly atMs: number;
  readonly name: string;
}

export interface Script {
  /** The cluster and its faults. */
  readonly plan: Plan;
  readonly timed: readonly TimedFault[];
  readonly aimed: readonly HandlerFault[];
  readonly atSteps: readonly StepFault[];
}

/** The faults that any cluster survives. The others of the scenario language need certificates or audits. */
const nodeFaults = 'split cut bridge clog shatter ambush crash kill stop pause fail full lose slow clock drift transfer'.split(' ');
/** Time for which a line with `every` repeats. */
const repeatSeconds = 3600;
/** Bytes of log after which a node takes a snapshot. The few of a scenario would only slow a test down. */
const snapshotBytes = 1_000_000;

const time = String.raw`(\d{1,5}(?:\.\d+)?m?s)`;
const fault = String.raw`for ${time} (${processFaults.join('|')})`;
const timedLine = new RegExp(String.raw`^at ${time} ${fault} (\S+)$`);
const aimedLine = new RegExp(
  String.raw`^(after|during) (\S+)(?: call ([1-9]\d*))?(?: wait ([1-9]\d*))?(?: after ${time})? ${fault} worker$`,
);
const stepLine = new RegExp(String.raw`^((?:${stepMoments.join('|')}) step .+?)(?: call ([1-9]\d*))? ${fault} worker$`);

/** True for a line that waits for a handler or a step. */
export const isAimed = (line: string): boolean => stepMoments.some((word) => line.startsWith(`${word} `));

/** True for the words that name nodes in a script. */
export const namesNodes = (word: string): boolean => /^(n\d+|leader|follower|others|all|it)$/.test(word);

/** Reads lines of the scenario language, and those that hit processes (docs/guide/testing.md). @throws ScenarioError */
export function readScript(lines: readonly string[], nodes: number): Script {
  const timed: TimedFault[] = [];
  const aimed: HandlerFault[] = [];
  const atSteps: StepFault[] = [];
  const others: string[] = [];
  for (const line of lines) {
    const words = line
      .trim()
      .replaceAll(/\s+/g, ' ')
      .replaceAll(/\b(\d+) (m?s)\b/g, '$1$2')
      .replace(/^for /, 'at 0s for ');
    const [, at, length, kind, name] = timedLine.exec(words) ?? [];
    const [, when, call = '1', stepLength, stepKind] = stepLine.exec(words) ?? [];
    if (name !== undefined && !namesNodes(name)) timed.push({ line, atMs: msOf(at), name, ...blowOf(kind, length) });
    else if (when !== undefined) atSteps.push({ line, when, call: Number(call), ...blowOf(stepKind, stepLength) });
    else if (isAimed(words)) aimed.push(readAimed(words, line));
    else others.push(words);
  }
  return { plan: readPlan(others, nodes), timed, aimed, atSteps };
}

/** Reads a line that is added during a run. @throws ScenarioError */
export function readFault(line: string, nodes: number): Script {
  const script = readScript([line], nodes);
  if (/^\s*(at|for|every|on|before|during|after|saved)\s/.test(line)) return script;
  throw new ScenarioError(`'${line}' holds for the whole test; write it in the option faults`);
}

const msOf = (text = '0s'): number => Math.round(Number.parseFloat(text) * (text.endsWith('ms') ? 1 : 1000));
const blowOf = (kind = '', length = ''): ProcessFault => ({
  kind: processFaults.find((each) => each === kind) ?? 'kill',
  forMs: msOf(length),
});

function readAimed(words: string, line: string): HandlerFault {
  const [, when, task, call = '1', wait, delay, length, kind] = aimedLine.exec(words) ?? [];
  if (task === undefined || (when === 'after' && wait !== undefined))
    throw refusal(
      line,
      `write 'after TASK for 1s kill worker' or 'during TASK wait 2 after 5ms for 12s pause worker', or 'after step NAME for 1s kill worker'`,
    );
  const moment =
    when === 'after'
      ? { wait: Infinity, afterMs: 0, afterEndMs: msOf(delay) }
      : { wait: Number(wait ?? 1), afterMs: msOf(delay), afterEndMs: 0 };
  return { line, task, call: Number(call), ...moment, ...blowOf(kind, length) };
}

function readPlan(lines: readonly string[], nodes: number): Plan {
  const header = [`nodes ${nodes}`, `seconds ${repeatSeconds}`, `snapshot ${snapshotBytes}`, 'clients'];
  const fixed = lines.find((line) => /^(nodes|names|clients|drill|judges|expect)\b/.test(line));
  if (fixed !== undefined) throw refusal(fixed, 'the option nodes makes the cluster, and only the test uses and checks it');
  try {
    const plan = parsePlan([...header, ...lines].join('\n'));
    const odd = plan.steps.find(({ action }) => !nodeFaults.includes(action.kind));
    if (odd !== undefined) throw new ScenarioError(`${odd.action.kind} is not for tests of workers; use ${nodeFaults.join(', ')}`);
    return plan;
  } catch (error) {
    const [, number, why] = (error instanceof ScenarioError ? /^line (\d+): (.*)/.exec(error.message) : null) ?? [];
    if (why === undefined) throw error;
    const forms = `faults are 'random', 'none', or lines such as 'at 2s for 3s crash leader' and 'at 2s for 3s kill worker-1'`;
    throw refusal(lines[Number(number) - header.length - 1] ?? '', `${why}; ${forms}`);
  }
}

const refusal = (line: string, why: string): ScenarioError => new ScenarioError(`'${line}' is not a fault: ${why}`);
