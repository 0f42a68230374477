import { createClient } from '../../src/index.ts';
import { pause } from '../cli/http.ts';
import type { IdleOrder } from './idle-agents.ts';
import { median } from '../cli/median.ts';
import { type ClusterBench, type ClusterFigures, type LaneFigures, lanes, withOwnCluster } from './measuring.ts';
import { OrderProcess } from './order-process.ts';
import { announce } from './progress.ts';

export interface RegistryBench extends ClusterBench {
  readonly agents: number;
  readonly outstanding: number;
  readonly rounds: number;
}

export interface RegistryFigures extends ClusterFigures {
  readonly bench: 'registry';
  /**
   * `register` measures registrations, `idle` writes of keys while all agents wait for work, `none` the same writes
   * without agents.
   */
  readonly phase: 'register' | 'idle' | 'none';
  readonly agents: number;
}

export interface RegistryCost {
  readonly bench: 'registry';
  readonly phase: 'cost';
  readonly agents: number;
  /** Median loss of write throughput that idle agents cause. */
  readonly lossPercent: number;
  readonly lossPercents: readonly number[];
}

/** Snapshots are rare then. One in every other measurement would look like a cost of the agents. */
const settings = { QUORATE_SNAPSHOT_BYTES: String(2 ** 28) };
/** A new cluster is slow until Node.js has compiled what runs often. */
const warmUpMs = 5000;

/**
 * Measures the cost of idle agents: write throughput with them, beside the mean of those without them just before and
 * after. So a cluster or a machine that changes its speed doesn't distort the result.
 */
export async function benchRegistry(options: RegistryBench, report: (figures: RegistryFigures) => void): Promise<RegistryCost> {
  const { executable, nodes, agents, outstanding, seconds, rounds, valueBytes, interrupt } = options;
  const about = { bench: 'registry', nodes, agents, outstanding, valueBytes, durability: 'sync' } as const;
  return await withOwnCluster(
    executable,
    nodes,
    async (endpoints) => {
      const client = createClient({ endpoints });
      const put =
        (endMs: number, next = 0) =>
        async (): Promise<boolean> => {
          if (performance.now() >= endMs) return false;
          await client.kv.put(`bench-${next++ % 10_000}`, 'v'.repeat(valueBytes));
          return true;
        };
      const write = async (phase: 'idle' | 'none'): Promise<number> => {
        announce(`writes ${phase === 'idle' ? 'with' : 'without'} idle agents`);
        await lanes(outstanding, put(performance.now() + 1000), interrupt);
        const { figures, failed } = await lanes(outstanding, put(performance.now() + seconds * 1000), interrupt);
        report({ ...about, phase, agents: phase === 'idle' ? agents : 0, ...figures, failed });
        return figures.opsPerSecond;
      };
      const writeWithAgents = async (): Promise<number> => {
        announce(`registering ${agents} agents`);
        // Agents have processes of their own.
        const idle = new OrderProcess<IdleOrder | 'drain', LaneFigures>(new URL('./idle-agents.js', import.meta.url), interrupt);
        try {
          const { figures, failed } = await idle.ask({ endpoints, agents, outstanding });
          report({ ...about, phase: 'register', ...figures, failed });
          await pause(2000, interrupt);
          return await write('idle');
        } finally {
          await idle.stop('drain');
        }
      };
      try {
        const lossPercents: number[] = [];
        announce('warming up');
        await lanes(outstanding, put(performance.now() + warmUpMs), interrupt);
        let before = await write('none');
        for (let round = 0; round < rounds; round++) {
          const withAgents = await writeWithAgents();
          const after = await write('none');
          const without = (before + after) / 2;
          before = after;
          lossPercents.push(Math.round((1000 * (without - withAgents)) / without) / 10);
        }
        return { bench: 'registry', phase: 'cost', agents, lossPercent: median(lossPercents), lossPercents };
      } finally {
        client.close();
      }
    },
    [],
    settings,
  );
}
