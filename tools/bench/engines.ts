import { networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import { OrderProcess } from '../../daemon/bench/order-process.ts';
import { someOf, wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { usageError } from '../../daemon/cli/errors.ts';
import { median } from '../../daemon/cli/median.ts';
import type { EngineAddress } from './engine-jobs.ts';
import { checkPeer, withPostgres, withRestate } from './engine-servers.ts';
import type { EngineLoad, EngineOrder, EngineRate } from './engines-process.ts';

const peerNames = ['restate', 'dbos'] as const;

interface EnginesFlags extends EngineLoad {
  readonly beside: readonly (typeof peerNames)[number][];
  readonly peers: string;
  readonly rounds: number;
}

export function addEnginesBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('engines')
    .description('jobs of three saved steps, from the submission to the result, beside engines for durable execution')
    .option('--beside <list>', `comma-separated peers to measure in turn: ${peerNames.join(', ')}`, someOf(peerNames), [])
    .option('--peers <folder>', 'the folder in which npm has installed the peers', '../peers')
    .option('--outstanding <n>', 'jobs in flight', wholeNumber(1, 512), 64)
    .option('--warm-up <n>', 'seconds of load before each measurement', wholeNumber(1, 3600), 12)
    .option('--seconds <n>', 'seconds for each measurement', wholeNumber(1, 3600), 6)
    .option('--rounds <n>', 'how often all is measured', wholeNumber(1, 100), 3)
    .action(async (flags: EnginesFlags) => {
      for (const [engine, rounds] of await benchEngines(flags, context)) {
        const medianOf = (field: keyof EngineRate): number => median(rounds.map((round) => round[field]));
        const rates = rounds.map((round) => round.jobsPerSecond);
        const jobsPerSecond = median(rates);
        const p99Ms = medianOf('p99Ms');
        const aloneMs = medianOf('aloneMs');
        const text = `${engine.padEnd(8)} ${jobsPerSecond} jobs/s (${rates.join(', ')}), ${p99Ms} ms at p99; a lone job takes ${aloneMs} ms`;
        context.out(`${isJson() ? JSON.stringify({ bench: 'engines', engine, jobsPerSecond, rates, p99Ms, aloneMs }) : text}\n`);
      }
    });
}

/** Measures the engines in alternation, each time with new servers and processes. */
async function benchEngines(flags: EnginesFlags, { executable, interrupt }: Context): Promise<ReadonlyMap<string, readonly EngineRate[]>> {
  const peers = resolve(flags.peers);
  for (const peer of flags.beside) checkPeer(peer, peers);
  if (flags.beside.length > 0 && Object.keys(networkInterfaces()).join() !== 'lo')
    throw usageError(
      'the peers open ports without a password, and may call their makers, so they run only in a network with loopback alone',
      "as root: unshare -n sh -c 'ip link set lo up; npm run bench -- engines …'",
    );
  const measure = (address: EngineAddress): Promise<EngineRate> => measureAt(address, flags, interrupt);
  const engines = {
    quorate: () => withOwnCluster(executable, 3, (endpoints) => measure({ engine: 'quorate', endpoints })),
    restate: () => withRestate(peers, measure),
    dbos: () => withPostgres(peers, measure),
  };
  const rates = new Map((['quorate', ...flags.beside] as const).map((engine) => [engine, new Array<EngineRate>()]));
  for (let round = 0; round < flags.rounds; round++) for (const [engine, rounds] of rates) rounds.push(await engines[engine]());
  return rates;
}

async function measureAt(address: EngineAddress, load: EngineLoad, interrupt: AbortSignal): Promise<EngineRate> {
  const script = new URL('engines-process.js', import.meta.url);
  const worker = new OrderProcess<EngineOrder, 'ready'>(script, interrupt);
  const caller = new OrderProcess<EngineOrder, EngineRate>(script, interrupt);
  try {
    await worker.ask({ to: 'work', address, load });
    return await caller.ask({ to: 'call', address, load });
  } finally {
    await Promise.all([caller.stop('stop'), worker.stop('stop')]);
  }
}
