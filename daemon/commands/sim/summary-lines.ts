import { describeLine } from '../../../sim/plan/lines.ts';
import type { RunCounts, RunResult } from '../../../sim/run.ts';
import { sumEvaluations } from '../../../sim/violation.ts';
import { checkLines, heldLines, meetingsLines } from './check-lines.ts';
import { spreadLines } from './spread-lines.ts';
import { storyLines } from './story-lines.ts';

type Counters = readonly (readonly [name: keyof RunCounts, words: string])[];

/** Counters of what a passing run has not shown. */
const doubts: Counters = [
  ['faultsLeftOut', 'faults left out'],
  ['gaveUp', 'histories not judged'],
];

/** Counters of all runs with their names. Low counts mean that the runs tested little. */
const summed: Counters = [
  ['elections', 'elections'],
  ['commits', 'entries committed'],
  ['writes', 'writes'],
  ['reads', 'reads'],
  ['completions', 'tasks completed'],
  ['failures', 'attempts failed'],
  ['errands', 'tasks through the client library'],
  ['votesDecided', 'votes decided'],
  ['decisionsApplied', 'decisions applied'],
  ['snapshots', 'snapshots'],
  ['installs', 'installed'],
  ['configurationChanges', 'configuration changes'],
  ['crashes', 'crashes'],
  ['partitions', 'partitions'],
  ['lostFrames', 'lost frames'],
  ['pauses', 'pauses'],
  ['skews', 'starts as another version'],
  ['transfers', 'hand-overs'],
  ['diskFailures', 'failed disks'],
  ['lostDisks', 'lost disks'],
  ['bitFlips', 'flipped bits'],
  ['rewrittenLogs', 'rewritten logs'],
  ['repairedDisks', 'repaired'],
  ...doubts,
];

/** Lines without an effect that are named. */
const maxNamedLines = 8;

const sum = (results: readonly RunResult[], of: (result: RunResult) => number): number =>
  results.reduce((total, each) => total + of(each), 0);

/** The story of one run, or the spread of several, and then the verdict. `failures` stand between the two. */
export function summaryLines(results: readonly RunResult[], failures: readonly string[], wallMs: number, isVerbose: boolean): string[] {
  const [first] = results;
  if (first === undefined) return [];
  const isOneScenario = results.every(({ scenario }) => scenario === first.scenario);
  const simulatedMs = sum(results, (each) => each.simulatedMs);
  return [
    ...(isOneScenario ? [heading(results, first), ''] : []),
    ...(results.length === 1 ? [...storyLines(first.story, isVerbose), ''] : spreadLines(results, isVerbose && isOneScenario)),
    ...(isOneScenario ? [...heldLines(results), ...ineffectiveLines(results, isVerbose)] : []),
    ...failures,
    headline(results),
    invariantsLine(results, isVerbose),
    ...(isVerbose ? [countsLine(results), ...checkLines(results)] : doubtLines(results, isOneScenario)),
    ...meetingsLines(results),
    `${(simulatedMs / 1000).toFixed(0)} simulated seconds in ${(wallMs / 1000).toFixed(1)} s`,
    ...(results.length === 1 ? [`trace ${first.traceHash}`] : []),
  ];
}

function heading(results: readonly RunResult[], { scenario, seed, story }: RunResult): string {
  if (results.length === 1) return `${scenario}, seed ${seed}${story.title === '' ? '' : `: ${story.title}`}`;
  const isShared = story.title !== '' && results.every((each) => each.story.title === story.title);
  return `${scenario}, ${results.length} seeds${isShared ? `: ${story.title}` : ''}`;
}

function headline(results: readonly RunResult[]): string {
  const good = sum(results, ({ verdict }) => Number(verdict === 'ok'));
  const withoutQuorum = sum(results, ({ verdict }) => Number(verdict === 'no-quorum'));
  return `${good} of ${results.length} runs ok${withoutQuorum === 0 ? '' : `, ${withoutQuorum} had no quorum to heal`}`;
}

/** An invariant that was never evaluated has not held: it proves nothing. */
function invariantsLine(results: readonly RunResult[], isVerbose: boolean): string {
  const broken = new Set(results.flatMap(({ invariant }) => invariant ?? []));
  const held = Object.entries(sumEvaluations(results)).filter(([name, count]) => count > 0 && !broken.has(name));
  return `${held.length} invariants held${broken.size === 0 ? '' : `, ${broken.size} broke`}${isVerbose ? '' : '; --verbose names them'}`;
}

/** For each line that had no effect: the reason in the first such run, and the number of those runs. */
function ineffectiveLines(results: readonly RunResult[], isVerbose: boolean): string[] {
  const all = results.flatMap(({ seed, ineffective }) => ineffective.map((line) => ({ ...line, seed })));
  const numbers = [...new Set(all.map(({ number }) => number))].toSorted((a, b) => a - b);
  const named = numbers.slice(0, isVerbose ? Infinity : maxNamedLines).flatMap((number) => {
    const own = all.filter((line) => line.number === number).toSorted((a, b) => a.seed - b.seed);
    const share = (seed: number): string => (results.length === 1 ? '' : ` (seed ${seed}; ${own.length} of ${results.length} runs)`);
    return own.slice(0, 1).map((line) => `${describeLine(line)}${share(line.seed)}`);
  });
  const rest = numbers.slice(named.length);
  return rest.length === 0 ? named : [...named, `more lines did not always take effect: ${rest.join(', ')}; --verbose says why`];
}

function countsOf(results: readonly RunResult[], counters: Counters): string[] {
  return counters
    .map(([name, words]) => ({ count: sum(results, ({ counts }) => counts[name]), words }))
    .flatMap(({ count, words }) => (count === 0 ? [] : `${count} ${words}`));
}

/** Faults that were left out are counted, unless their lines are named. */
function doubtLines(results: readonly RunResult[], isOneScenario: boolean): string[] {
  const areNamed = isOneScenario && results.some(({ ineffective, verdict }) => ineffective.length > 0 || verdict === 'unmet');
  const counts = countsOf(
    results,
    doubts.filter(([name]) => name !== 'faultsLeftOut' || !areNamed),
  );
  return counts.length === 0 ? [] : [counts.join(', ')];
}

function countsLine(results: readonly RunResult[]): string {
  const transitions = new Set(results.flatMap((each) => each.transitions)).size;
  const others = new Set(results.flatMap((each) => each.coverage)).size - transitions;
  return `${countsOf(results, summed).join(', ')}; ${transitions} kinds of transition, ${others} of log messages, results and task states`;
}
