import type { Context } from '../../daemon/cli/context.ts';
import { pause } from '../../daemon/cli/http.ts';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import { dashboardPages } from '../../src/contract/dashboard-page.ts';
import { startBrowser } from '../../test/support/dashboard/browser.ts';
import { useOf } from './footprint.ts';
import { sessionAt } from './mcp.ts';

export interface DoorsFlags {
  readonly dashboards: number;
  readonly sessions: number;
  readonly seconds: number;
}

/** Code is still being compiled after a change. */
const settleMs = 15_000;
/** A bridge renews its agent at this interval, and real ones don't start at the same moment. */
const renewalMs = 10_000;

/**
 * Measures the share of a core that one node of three takes: alone, with dashboards in a real browser, with idle MCP
 * sessions too, and alone again. All of them use this node.
 */
export const benchDoors = ({ dashboards: tabs, sessions: count, seconds }: DoorsFlags, { executable, interrupt }: Context) =>
  withOwnCluster(executable, 3, async ([url = '']) => {
    const percent = async (): Promise<number> => {
      await pause(settleMs, interrupt);
      const before = await useOf(url);
      await pause(1000 * seconds, interrupt);
      interrupt.throwIfAborted();
      return Math.round((10 * ((await useOf(url)).cpuMs - before.cpuMs)) / seconds) / 100;
    };
    // A new node takes longer to settle.
    await pause(2 * settleMs, interrupt);
    const without = await percent();
    const browser = await startBrowser();
    const sessions = Array.from({ length: count }, () => sessionAt([url]));
    const withDoors = async () => {
      const pages = [];
      for (let at = 0; at < tabs; at++) {
        // A window of its own, because a hidden tab closes its stream.
        const page = await browser.newPage();
        await page.goto(`${url}/ui/#/${dashboardPages[at % dashboardPages.length]}`);
        pages.push(page);
      }
      const dashboards = await percent();
      for (const [at, { ask }] of sessions.entries()) {
        await ask('tools/call', { name: 'join', arguments: { name: `idle-${at}`, capabilities: [] } });
        await pause(renewalMs / count, interrupt);
      }
      const both = await percent();
      for (const page of pages) await page.getByText('· live').waitFor();
      return { dashboards, both };
    };
    let figures;
    try {
      figures = await withDoors();
    } finally {
      await Promise.all([browser.close(), ...sessions.map(({ bridge }) => bridge.end(0))]);
    }
    const withoutAgain = await percent();
    const node = `node-1 (${/"role":"(\w+)"/.exec(await (await fetch(`${url}/v1/status`)).text())?.[1]})`;
    return { node, without, ...figures, withoutAgain, cost: Math.round(100 * (figures.both - Math.min(without, withoutAgain))) / 100 };
  });
