import { switchName } from '../sim/mutants/switches.ts';
import { bareContext } from './cli/context.ts';
import type { HuntNews, HuntOrder } from './ledger/hunter-messages.ts';

// A process that runs commands of `quorate sim`, one after the other, each with another bug switched on.

let planted: string | undefined;
const askedWhileLoading = new Set<string>();
Reflect.set(globalThis, switchName, (bug: string): boolean => {
  if (planted === undefined) askedWhileLoading.add(bug);
  return bug === planted;
});

let toldSeconds = 0;

function tell(kind: HuntNews['kind'], text = ''): void {
  const { user, system } = process.cpuUsage();
  toldSeconds = (user + system) / 1e6;
  process.send?.({ kind, text, cpuSeconds: toldSeconds } satisfies HuntNews);
}

async function hunt({ bug, args, cpuSeconds = Infinity }: HuntOrder): Promise<void> {
  const endSeconds = toldSeconds + cpuSeconds;
  const out = (text: string): void => {
    tell('run', text);
    if (toldSeconds > endSeconds) throw new Error('the time is over');
  };
  const { createProgram } = await import('./program.ts');
  await import('../sim/run.ts');
  await import('../sim/plan/scenarios.ts');
  await import('../sim/votes/run-vote.ts');
  await import('../sim/gossip/run-gossip.ts');
  await import('../sim/gossip/run-large.ts');
  if (askedWhileLoading.has(bug)) return tell('loaded-clean');
  planted = bug;
  await (await createProgram(bareContext({ out, err() {} }), args)).parseAsync(args, { from: 'user' });
  return tell('end');
}

// A command that finds its bug ends with an error.
process.on('message', (order: HuntOrder) => void hunt(order).catch((error: unknown) => tell('end', String(error))));
process.on('disconnect', () => process.exit());
