import { type ChildProcess, execFile, fork } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { type Mutant, MutantError } from '../../sim/mutants/mutant.ts';
import { type ScenarioShares, scenarioSharesOf } from '../../sim/mutants/scenario-shares.ts';
import { parsePlan } from '../../sim/plan/plan-text.ts';
import { anySignal } from '../../src/core/abort-signals.ts';
import type { HuntNews, HuntOrder } from './hunter-messages.ts';
import type { MutantResult } from './mutants.ts';
import { type PlantedProgram, programWith, programWithSwitches } from './planted-program.ts';

export interface MutantBudget {
  readonly seeds: number;
  /** Processor time for each bug, so that a busy machine finds the same bugs. A run that takes longer is hung. */
  readonly seconds: number;
  /** Number of processes. */
  readonly jobs: number;
  /** Time limit for shrinking the run that found the bug. Undefined: no shrinking. */
  readonly shrink?: number;
  /** Directory for the shrunk scenarios, if they are kept. */
  readonly scenarios?: string;
  /** Keep a program with the bug if the bug was found. */
  readonly keep?: boolean;
}

const runSchema = z.object({ seed: z.number().optional(), verdict: z.string().optional(), invariant: z.string().optional() });

/** The commands of the worlds that aren't scenarios. Runs of the engine and the gossip are short, so they get more. */
const worlds: ReadonlyMap<string, { readonly command: readonly string[]; readonly times: number }> = new Map([
  ['byzantine', { command: ['sim', 'byzantine'], times: 10 }],
  ['byzantine-frames', { command: ['sim', 'byzantine', '--frames'], times: 1 }],
  ['gossip', { command: ['sim', 'gossip'], times: 10 }],
  ['probes', { command: ['sim', 'gossip', '--nodes', '65'], times: 1 }],
]);

const runnerOf = (scenario: string) => worlds.get(scenario) ?? { command: ['sim', 'run', scenario], times: 1 };

interface Hunted {
  readonly last: HuntNews | undefined;
  readonly lastRun: string;
  readonly runs: number;
  readonly cpuSeconds: number;
}

/** The process of `daemon/hunter-main.ts`. A new one starts if a bug has ended or hung it. */
class Hunter {
  readonly #script: string;
  #child: ChildProcess | undefined;
  #cpuSeconds = 0;

  constructor(script: string) {
    this.#script = script;
  }

  /** @param seconds after which a run counts as hung. */
  hunt(order: HuntOrder, signal: AbortSignal, seconds?: number): Promise<Hunted> {
    if (this.#child === undefined) this.#cpuSeconds = 0;
    const child = (this.#child ??= fork(this.#script, { execArgv: [], stdio: ['ignore', 'ignore', 'ignore', 'ipc'] }));
    const before = this.#cpuSeconds;
    let runs = 0;
    let lastRun = '{}';
    return new Promise((resolve) => {
      const end = (last: HuntNews | undefined): void => {
        clearTimeout(hung);
        child.removeAllListeners('message').off('exit', stop);
        signal.removeEventListener('abort', stop);
        resolve({ last, lastRun, runs, cpuSeconds: this.#cpuSeconds - before });
      };
      const stop = (): void => {
        this.stop();
        end(undefined);
      };
      const hung = seconds === undefined ? undefined : setTimeout(stop, seconds * 1000);
      signal.addEventListener('abort', stop);
      child.on('exit', stop).on('message', (news: HuntNews) => {
        this.#cpuSeconds = news.cpuSeconds;
        if (news.kind !== 'run') return end(news);
        runs = runs + 1;
        lastRun = news.text;
        hung?.refresh();
      });
      child.send(order, (error) => error !== null && stop());
    });
  }

  stop(): void {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }
}

interface Hunt {
  readonly root: string;
  /** All planted bugs. */
  readonly ledger: readonly Mutant[];
  readonly budget: MutantBudget;
  readonly signal: AbortSignal;
}

/**
 * Runs seeds with each bug until one fails. Each process takes the next bug when it is done with one.
 *
 * @throws MutantError if a bug doesn't fit the sources, or its scenario doesn't exist.
 */
export async function huntAll(hunt: Hunt, mutants: readonly Mutant[], report: (result: MutantResult) => void): Promise<void> {
  const shared = await programWithSwitches(hunt.root, mutants);
  const failed = new AbortController();
  const signal = anySignal(hunt.signal, failed.signal);
  const waiting = mutants.values();
  const work = async (): Promise<void> => {
    const hunter = new Hunter(shared.hunter);
    try {
      for (const mutant of waiting) {
        const result = await huntOne({ ...hunt, signal }, mutant, hunter, shared.switched.has(mutant.name));
        if (signal.aborted) return;
        report(result);
      }
    } catch (error) {
      failed.abort(error);
    } finally {
      hunter.stop();
    }
  };
  await Promise.all(Array.from({ length: hunt.budget.jobs }, work));
  rmSync(shared.folder, { recursive: true });
  failed.signal.throwIfAborted();
}

/** @param isSwitched true if `warm` has a switch for the bug. Without one, the bug gets its own program and process. */
async function huntOne(hunt: Hunt, mutant: Mutant, warm: Hunter, isSwitched: boolean): Promise<MutantResult> {
  const { root, budget, signal } = hunt;
  const { name, title, source } = mutant;
  const shares = scenarioSharesOf(mutant, hunt.ledger);
  let own: PlantedProgram | undefined;
  let isKept = false;
  try {
    let hunted = isSwitched ? await huntInTurns(hunt, warm, name, shares) : undefined;
    if (hunted === undefined || hunted.last?.kind === 'loaded-clean') {
      own = await programWith(root, mutant);
      const cold = new Hunter(own.hunter);
      hunted = await huntInTurns(hunt, cold, name, shares);
      cold.stop();
    }
    const { scenario } = hunted;
    const { command } = runnerOf(scenario);
    const { verdict = 'ok', invariant = verdict, seed = 0 } = runSchema.parse(JSON.parse(hunted.lastRun));
    const result = { mutant: name, title, source, scenario, seeds: hunted.runs, seconds: Number(hunted.cpuSeconds.toFixed(1)) };
    if (!isFailed(hunted)) return { ...result, caught: false };
    const control = await warm.hunt(
      { bug: 'none', args: [...command, '--seeds', '1', '--seed', String(seed), '--output', 'json'] },
      signal,
    );
    if (isFailed(control)) return { ...result, caught: false, failsWithout: seed };
    const found = { ...result, caught: true, invariant, seed };
    const isShrunk = budget.shrink !== undefined && !worlds.has(scenario);
    if (!isShrunk && budget.keep !== true) return found;
    own ??= await programWith(root, mutant);
    const shrunk = isShrunk ? await shrinkIn(own, found, budget, signal) : {};
    isKept = budget.keep === true;
    return { ...found, ...shrunk, ...(isKept ? { again: `node ${own.main} ${command.join(' ')} --seeds 1 --seed ${seed} --trace` } : {}) };
  } finally {
    if (own !== undefined && !isKept) rmSync(own.folder, { recursive: true });
  }
}

/** The scenarios take turns until a run fails. Next is the one that has had the least time for its share. */
async function huntInTurns(
  { budget, signal }: Hunt,
  hunter: Hunter,
  bug: string,
  shares: ScenarioShares,
): Promise<Hunted & { scenario: string }> {
  const all = [...shares].map(([scenario, share]) => ({ scenario, share, seeds: 0, cpuSeconds: 0, ...runnerOf(scenario) }));
  let sum: Hunted & { scenario: string } = { scenario: '', last: undefined, lastRun: '{}', runs: 0, cpuSeconds: 0 };
  for (;;) {
    const open = all.filter(({ seeds, times }) => seeds < budget.seeds * times);
    const [next] = open.toSorted((a, b) => (a.cpuSeconds + 1) / a.share - (b.cpuSeconds + 1) / b.share);
    if (next === undefined) return sum;
    const seeds = Math.min(budget.seeds * next.times - next.seeds, open.length === 1 ? Infinity : Math.ceil((next.seeds + 1) / 2));
    const args = [...next.command, '--seed', String(next.seeds + 1), '--seeds', String(seeds), '--first-failure', '--output', 'json'];
    const turn = await hunter.hunt({ bug, args, cpuSeconds: budget.seconds - sum.cpuSeconds }, signal, budget.seconds);
    if (turn.runs === 0 && turn.last?.kind === 'end') throw new MutantError(`${bug}: ${turn.last.text}`);
    next.seeds += seeds;
    next.cpuSeconds += turn.cpuSeconds;
    sum = { ...turn, scenario: next.scenario, runs: sum.runs + turn.runs, cpuSeconds: sum.cpuSeconds + turn.cpuSeconds };
    if (turn.last?.kind !== 'end' || isFailed(turn) || sum.cpuSeconds >= budget.seconds) return sum;
  }
}

const isFailed = ({ lastRun }: Hunted): boolean => !['ok', 'no-quorum', undefined].includes(runSchema.parse(JSON.parse(lastRun)).verdict);

async function shrinkIn({ folder, main }: PlantedProgram, found: MutantResult, budget: MutantBudget, signal: AbortSignal) {
  const file = join(folder, 'small.txt');
  const seconds = budget.shrink ?? 0;
  const startedMs = performance.now();
  const args = [main, 'sim', 'shrink', String(found.seed), found.scenario, '--budget', String(seconds), '--out', file];
  await new Promise((resolve) => execFile(process.execPath, args, { timeout: (seconds + 30) * 1000, signal }, resolve));
  if (!existsSync(file)) return {};
  const text = readFileSync(file, 'utf8');
  if (budget.scenarios !== undefined) writeFileSync(join(budget.scenarios, `${found.mutant}.txt`), text);
  const shrinkSeconds = Number(((performance.now() - startedMs) / 1000).toFixed(1));
  return { faults: parsePlan(text).steps.length, shrinkSeconds };
}
