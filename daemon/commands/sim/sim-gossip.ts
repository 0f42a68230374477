import type { Command } from 'commander';
import type { GossipResult } from '../../../sim/gossip/run-gossip.ts';
import { sumEvaluations } from '../../../sim/violation.ts';
import { directMembers } from '../../../src/core/links.ts';
import { percentIn } from '../../../src/core/quantities.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { wantsJson } from '../../cli/session.ts';
import { failWith, type SeedFlags, worstOf } from '../../sim/seed-runs.ts';
import { evaluationLines } from './check-lines.ts';
import { withSeeds } from './seed-flags.ts';

interface GossipFlags extends SeedFlags {
  readonly nodes?: number;
  readonly spread?: boolean;
  readonly loss: number;
  readonly updates: number;
}

/** `sim gossip`: simulates gossip among nodes that crash, are cut off or lie, or measures how fast it spreads. */
export function addGossipCommand(sim: Command, context: Context): void {
  withSeeds(sim.command('gossip'), 'world', 'worlds', 1000)
    .description('simulate gossip with loss, partitions, crashes, wrong clocks and a liar; exit 8 if unsafe, 9 if stuck, 10 if crashed')
    .option(
      '--nodes <n>',
      'number of nodes; more than 64 also probe each other, and several lie (default: 2 to 7, depending on the seed)',
      wholeNumber(2, 2000),
    )
    .option('--spread', 'measure how fast updates spread over links with 1 ms latency')
    .option('--loss <percent>', 'with --spread: percentage of lost messages', wholeNumber(0, 90, percentIn), 5)
    .option('--updates <n>', 'with --spread: number of updates', wholeNumber(1, 1000), 20)
    .addHelpText('after', example('quorate sim gossip --seeds 1000'))
    .action((flags: GossipFlags, command: Command) => {
      const json = wantsJson(command, context);
      return flags.spread === true ? spread(context, flags, json) : runWorlds(context, flags, json);
    });
}

async function spread(context: Context, { seed, nodes = 60, loss, updates }: GossipFlags, json: boolean): Promise<void> {
  const { runSpread } = await import('../../../sim/gossip/spread-run.ts');
  const f = context.blocking(() => runSpread({ seed, n: nodes, loss, updates }));
  if (json) return context.out(`${JSON.stringify(f)}\n`);
  context.out(
    [
      `${f.updates} updates among ${f.nodes} nodes, ${loss} % of messages lost, ${f.messagesPerUpdate} messages an update`,
      `another node has it after ${f.reachedP50Ms} ms at the median, ${f.reachedP99Ms} ms at p99; 99 % of the nodes after ${f.mostP50Ms} ms at the median`,
      `all nodes have it after ${f.allP50Ms} ms at the median, ${f.allMaxMs} ms at worst; ${f.inTwoRounds} of ${f.updates} within two rounds of anti-entropy`,
      '',
    ].join('\n'),
  );
}

async function runWorlds(context: Context, flags: GossipFlags, json: boolean): Promise<void> {
  const { seeds, seed, nodes } = flags;
  if (nodes !== undefined && nodes > 200) throw usageError(`--nodes is ${nodes}`, 'these worlds have 2 to 200 nodes');
  const { runGossip } = await import('../../../sim/gossip/run-gossip.ts');
  const { runLarge } = await import('../../../sim/gossip/run-large.ts');
  const onLine = flags.trace === true ? (line: string) => context.out(`${line}\n`) : undefined;
  const startedMs = performance.now();
  const results: GossipResult[] = [];
  for (let one = seed; one < seed + seeds && !context.interrupt.aborted; one++) {
    const result = nodes !== undefined && nodes > directMembers ? runLarge(one, nodes, onLine) : runGossip(one, nodes, onLine);
    results.push(result);
    if (json) context.out(`${JSON.stringify(result)}\n`);
    else if (result.verdict !== 'ok')
      context.out(`seed ${one}, ${result.n} nodes: ${result.verdict}: ${result.violation ?? ''}\n  again: ${again(result, flags)}\n`);
    if (flags.firstFailure === true && result.verdict !== 'ok') break;
    // Lets the process handle Ctrl-C.
    await new Promise((resolve) => setImmediate(resolve));
  }
  if (!json) context.out(`${summary(results, performance.now() - startedMs)}\n`);
  const bad = results.filter(({ verdict }) => verdict !== 'ok');
  failWith(context, worstOf(results), `${bad.length} of ${results.length} worlds failed`, (worst) => again(worst, flags));
}

const again = ({ seed }: GossipResult, { nodes }: GossipFlags): string =>
  `quorate sim gossip --seeds 1 --seed ${seed}${nodes === undefined ? '' : ` --nodes ${nodes}`} --trace`;

function summary(results: readonly GossipResult[], wallMs: number): string {
  const sum = (of: (result: GossipResult) => number): number => results.reduce((total, result) => total + of(result), 0);
  const calm = results.map(({ calmMs }) => calmMs).toSorted((a, b) => a - b);
  const at = (part: number): string => (calm[Math.floor((calm.length - 1) * part)] ?? 0).toFixed(0);
  return [
    `${sum(({ verdict }) => Number(verdict === 'ok'))} of ${results.length} worlds ok`,
    `${sum((r) => r.counts.writes)} writes, ${sum((r) => r.counts.messages)} messages, ${sum((r) => r.counts.lost)} lost, ${sum((r) => r.counts.crashes)} crashes, ${sum((r) => r.counts.lies)} lies, ${sum((r) => r.counts.suspected)} times blamed`,
    ...evaluationLines(sumEvaluations(results)),
    `all nodes agreed ${at(0.5)} ms after the faults at the median, ${at(0.99)} ms at p99, ${at(1)} ms at worst`,
    `${(results.length / (wallMs / 1000)).toFixed(0)} worlds a second`,
  ].join('\n');
}
