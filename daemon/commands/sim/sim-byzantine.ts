import type { Command } from 'commander';
import type { VoteResult } from '../../../sim/votes/run-vote.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { wantsJson } from '../../cli/session.ts';
import { evaluationLines } from './check-lines.ts';
import { failWith, worse } from '../../sim/seed-runs.ts';
import { withJobs, withSeeds } from './seed-flags.ts';
import { runVotes, runVotesInProcesses, sameVotes, type VoteFlags } from '../../sim/vote-runs.ts';

/** `sim byzantine`: simulates votes with Byzantine members. */
export function addByzantineCommand(sim: Command, context: Context): void {
  withJobs(withSeeds(sim.command('byzantine'), 'vote', 'votes', 1000))
    .description('simulate votes with Byzantine members, crashes and partitions; exit 8 if unsafe, 9 if stuck, 10 if crashed')
    .option('--nodes <n>', 'number of members (default: 4, 5, 6, 7 or 10, depending on the seed)', wholeNumber(4, 16))
    .option(
      '--faulty <n>',
      'number of Byzantine members (default: up to F, depending on the seed; F+1 must produce forks)',
      wholeNumber(0, 15),
    )
    .option('--twins', 'enumerate all 4,096 votes of four members with one twin over two views, instead of random votes')
    .option('--frames', 'simulate frames, keys and MACs too, which is 100 times slower (default: for one seed in 127)')
    .option('--progress <n>', 'print progress on stderr every n votes', wholeNumber(1, 1_000_000_000))
    .addHelpText('after', example('quorate sim byzantine --seeds 1000'))
    .action((flags: VoteFlags, command: Command) => hold(context, flags, wantsJson(command, context)));
}

async function hold(context: Context, flags: VoteFlags, json: boolean): Promise<void> {
  const { nodes = 4, faulty = 0, jobs, progress } = flags;
  if (faulty >= nodes) throw usageError(`--faulty is ${faulty}`, 'at least one member must be honest');
  if (jobs > 1 && (flags.trace === true || flags.twins === true))
    throw usageError('--trace and --twins need a process of their own', 'leave out --jobs');
  const startedMs = performance.now();
  const totals = new VoteTotals();
  const report = (result: VoteResult): boolean => {
    totals.add(result);
    if (json) context.out(`${JSON.stringify(result)}\n`);
    else if (result.verdict !== 'ok') context.out(`${describe(result, flags)}\n`);
    if (progress !== undefined && totals.votes % progress === 0) context.err(`${totals.progress(performance.now() - startedMs)}\n`);
    return flags.firstFailure !== true || result.verdict === 'ok';
  };
  await (jobs > 1 ? runVotesInProcesses : runVotes)(context, flags, report);
  if (!json) context.out(`${totals.summary(performance.now() - startedMs)}\n`);
  failWith(context, totals.worst, `${totals.failed} of ${totals.votes} votes failed`, (worst) => again(worst, flags));
}

const describe = (r: VoteResult, flags: VoteFlags): string =>
  `seed ${r.seed}, ${r.n} members: ${r.verdict}: ${r.violation ?? ''}\n  again: ${again(r, flags)}`;

function again({ seed }: VoteResult, flags: VoteFlags): string {
  if (flags.twins === true) return 'quorate sim byzantine --twins --first-failure';
  return ['quorate sim byzantine --seeds 1 --seed', seed, ...sameVotes(flags), '--trace'].join(' ');
}

/** Totals of many simulated votes, without storing them. */
export class VoteTotals {
  #votes = 0;
  #frames = 0;
  readonly #verdicts = new Map<VoteResult['verdict'], number>();
  readonly #outcomes = new Map<VoteResult['outcome'], number>();
  readonly #counts = new Map<string, number>();
  readonly #evaluations = new Map<string, number>();
  readonly #evidence = new Map<string, number>();
  /** Number of votes by their duration after the faults in milliseconds. */
  readonly #calmMs = new Map<number, number>();
  #highestView = 0;
  /** The first of the worst failed votes. */
  worst: VoteResult | undefined;

  add(result: VoteResult): void {
    const { verdict, outcome, counts, evidence, calmMs, highestView, depth } = result;
    this.#votes++;
    if (depth === 'frames') this.#frames++;
    count(this.#verdicts, verdict);
    count(this.#outcomes, outcome);
    for (const [name, number] of Object.entries(counts)) count(this.#counts, name, number);
    for (const [name, number] of Object.entries(result.evaluations)) count(this.#evaluations, name, number);
    for (const kind of evidence) count(this.#evidence, kind);
    count(this.#calmMs, Math.round(calmMs));
    this.#highestView = Math.max(this.#highestView, highestView);
    this.worst = worse(this.worst, result);
  }

  get votes(): number {
    return this.#votes;
  }

  get failed(): number {
    return this.#votes - (this.#verdicts.get('ok') ?? 0);
  }

  /** Returns one line for the progress of a long run. */
  progress(wallMs: number): string {
    return `${this.#head}; ${this.#rate(wallMs)}`;
  }

  summary(wallMs: number): string {
    const [messages, lost, crashes, writes, lies] = ['messages', 'lost', 'crashes', 'writes', 'evidence'].map(
      (name) => this.#counts.get(name) ?? 0,
    );
    const kinds = [...this.#evidence].map(([kind, votes]) => `${kind} in ${votes}`);
    return [
      this.#head,
      `${messages} messages, ${lost} lost, ${crashes} crashes, ${writes} writes, ${lies} lies noticed${kinds.length === 0 ? '' : ` (${kinds.join(', ')})`}; highest view ${this.#highestView}`,
      ...evaluationLines(Object.fromEntries(this.#evaluations)),
      `decided ${this.#calmAt(0.5)} ms after the faults at the median, ${this.#calmAt(0.99)} ms at p99, ${this.#calmAt(1)} ms at worst`,
      this.#rate(wallMs),
    ].join('\n');
  }

  get #head(): string {
    const [option, split, expired] = (['option', 'split', 'expired'] as const).map((name) => this.#outcomes.get(name) ?? 0);
    return `${this.#votes - this.failed} of ${this.#votes} votes ok, ${this.#frames} of them with frames: ${option} for an option, ${split} split, ${expired} expired`;
  }

  #rate(wallMs: number): string {
    return `${(this.#votes / (wallMs / 1000)).toFixed(0)} votes a second`;
  }

  #calmAt(part: number): number {
    let left = Math.max(1, Math.ceil(this.#votes * part));
    for (const [ms, votes] of [...this.#calmMs].toSorted(([a], [b]) => a - b)) {
      left -= votes;
      if (left <= 0) return ms;
    }
    return 0;
  }
}

const count = <K>(counts: Map<K, number>, of: K, by = 1): void => {
  counts.set(of, (counts.get(of) ?? 0) + by);
};
