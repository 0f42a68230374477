import type { LogOutline } from '../../src/contract/log-comparison.ts';
import { counted } from '../../src/core/text.ts';
import type { RaftLogView } from '../../src/raft/raft-log.ts';
import type { Plan } from '../plan/plan.ts';
import type { RunResult, Verdict } from '../run.ts';
import type { Mark } from '../trace.ts';

/** The data that a picture is drawn from. Times are virtual microseconds from the start of the run. */
export interface Recording {
  readonly title: string;
  readonly seed: number;
  readonly scenario: string;
  readonly verdict: Verdict;
  readonly nodes: readonly string[];
  readonly endUs: number;
  /** When the faults stopped, if the run got that far. */
  readonly faultsEndUs?: number;
  /** Counts as text, such as `5 elections`. */
  readonly facts: readonly string[];
  /** Sorted by time. */
  readonly marks: readonly Mark[];
  /** For each node, the states of its log, sorted by time. Empty unless the recorder was given logs. */
  readonly logs?: ReadonlyMap<number, readonly LogSample[]>;
  readonly violation?: { readonly atUs: number; readonly node?: number; readonly invariant: string; readonly text: string };
}

/** A node's log from a time on. */
interface LogSample extends LogOutline {
  readonly atUs: number;
}

/** Of the changes of a log within this time, only the last is kept. It is the step of the page's slider. */
const sampleUs = 50_000;

/** Maximum number of marks of each kind. */
const maxMarks = 20_000;

/**
 * Collects the marks of a run in bounded memory. There are hundreds of thousands of frames and applied entries. Each
 * time a kind reaches its limit, every other mark of it is dropped, and from then on only half as many are recorded. So
 * the remaining marks are spread evenly. Rare kinds are kept completely up to the limit.
 */
export class Recorder {
  readonly #rare: Mark[] = [];
  readonly #frames = new Thinned();
  readonly #applies = new Thinned();
  /** Number of rare marks dropped because their limit was reached. */
  dropped = 0;
  readonly logs = new Map<number, LogSample[]>();

  readonly add = (mark: Mark): void => {
    if (mark.kind === 'frame') this.#frames.add(mark);
    else if (mark.kind === 'apply') this.#applies.add(mark);
    else if (this.#rare.length < maxMarks) this.#rare.push(mark);
    else this.dropped++;
  };

  readonly addLog = (node: number, atUs: number, { committed: commitIndex, lastIndex, terms, replaced }: RaftLogView): void => {
    const samples = this.logs.getOrInsertComputed(node, () => []);
    const last = samples.at(-1);
    const isSame = last?.commitIndex === commitIndex && last.lastIndex === lastIndex && last.replaced === replaced;
    if (isSame && last.terms[0]?.from === terms[0]?.from) return;
    if (last !== undefined && Math.ceil(last.atUs / sampleUs) === Math.ceil(atUs / sampleUs)) samples.pop();
    samples.push({ atUs, commitIndex, lastIndex, terms, replaced });
  };

  /** All recorded marks, sorted by time. */
  marks(): Mark[] {
    return [...this.#rare, ...this.#frames.kept, ...this.#applies.kept].toSorted((a, b) => a.atUs - b.atUs);
  }
}

class Thinned {
  kept: Mark[] = [];
  #stride = 1;
  #seen = 0;

  add(mark: Mark): void {
    if (this.#seen++ % this.#stride !== 0) return;
    if (this.kept.length >= maxMarks) {
      this.kept = this.kept.filter((_, i) => i % 2 === 0);
      this.#stride *= 2;
      if ((this.#seen - 1) % this.#stride !== 0) return;
    }
    this.kept.push(mark);
  }
}

/** Makes the recording of a finished run. */
export function recordingOf(
  result: RunResult,
  { title, nodes, faultyMs, names }: Pick<Plan, 'title' | 'nodes' | 'faultyMs' | 'names'>,
  recorder: Recorder,
): Recording {
  const { seed, scenario, verdict, counts, violation } = result;
  const endUs = result.simulatedMs * 1000;
  const facts = [
    counted(nodes, 'node'),
    counted(counts.elections, 'election'),
    counted(counts.crashes, 'crash', 'crashes'),
    counted(counts.partitions, 'partition'),
    counted(counts.writes, 'write'),
    counted(counts.reads, 'read'),
    counted(counts.completions, 'task'),
    counted(counts.snapshots, 'snapshot'),
    ...(recorder.dropped === 0 ? [] : [`${counted(recorder.dropped, 'event')} not drawn`]),
  ];
  return {
    title,
    seed,
    scenario,
    verdict,
    nodes: Array.from({ length: nodes }, (_, i) => names?.[i] ?? `n${i + 1}`),
    endUs,
    ...(endUs > faultyMs * 1000 ? { faultsEndUs: faultyMs * 1000 } : {}),
    facts,
    marks: recorder.marks(),
    logs: recorder.logs,
    ...(violation === undefined ? {} : { violation: violationOf(violation, verdict, nodes, endUs) }),
  };
}

/**
 * A run ends at its violation. The message of an unsafe or late run starts with the name of the invariant.
 */
function violationOf(message: string, verdict: Verdict, nodes: number, atUs: number): NonNullable<Recording['violation']> {
  const [line = ''] = message.split('\n');
  const colon = verdict === 'unsafe' || verdict === 'late' ? line.indexOf(': ') : -1;
  const named = Number(/\bn(\d+)\b/.exec(line)?.[1] ?? 0);
  return {
    atUs,
    ...(named >= 1 && named <= nodes ? { node: named - 1 } : {}),
    invariant: colon < 0 ? verdict : line.slice(0, colon),
    text: colon < 0 ? line : line.slice(colon + 2),
  };
}
