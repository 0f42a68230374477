import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/core/errors.ts';
import { ProcessCluster, steady } from '../../test/support/processes/process-cluster.ts';
import { installStandIn } from './install-stand-in.ts';
import { landBeforeLunch } from './lunch.ts';
import { checkMorning } from './morning.ts';
import { Night } from './night.ts';

// `npm run demo:agents`: the night with a stand-in for every tool. With `--keep`, the cluster stays until Ctrl-C.

const { values: flags } = parseArgs({ options: { keep: { type: 'boolean' } } });
const print = (text: string): void => void process.stdout.write(`${text}\n`);
const say = (text: string): void => print(`${process.uptime().toFixed(0).padStart(4)} s  ${text}`);

// The listeners stay, because npm passes a Ctrl-C on a second time.
const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
const stopped = once(stop.signal, 'abort').then(() => 130);
const cluster = await ProcessCluster.up(3, ...steady);
const night = new Night({ cluster, install: installStandIn, limitMs: 10_000, say });

async function show(): Promise<number> {
  say('3 nodes are up');
  await night.pass();
  print(`\n$ quorate batch changes night\n${(await night.quorate('batch', 'changes', 'night')).stdout}`);
  await checkMorning(night, say);
  if (flags.keep !== true) {
    print(`\n$ quorate land --batch night --onto main --accept-resolutions --wait\n${await landBeforeLunch(night, say)}`);
    print('To review and land the changes yourself in the dashboard, run: npm run demo:agents -- --keep');
    return 0;
  }
  print(`\nThe dashboard is at ${cluster.endpoints[(await cluster.leader()) - 1]}/ui/#/batches/night until you press Ctrl-C.`);
  return await stopped;
}

const code = await Promise.race([stopped, show()]).catch((error: unknown) => {
  process.stderr.write(`${night.logs}\nThe demo has failed: ${messageOf(error)}\n`);
  return 1;
});
await night.end();
process.exit(code);
