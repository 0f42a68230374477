import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withChaosCluster } from '../../daemon/bench/chaos-cluster.ts';
import { scenarios, upAndBack } from '../../daemon/bench/ha-scenarios.ts';
import { stageOf } from '../../daemon/bench/ha.ts';
import { Latencies } from '../../daemon/bench/measuring.ts';
import { CliError } from '../../daemon/cli/errors.ts';
import { messageOf } from '../../src/core/errors.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { checkAnswers, expectDescribed } from '../../test/support/api/described.ts';
import { executable } from '../../test/support/processes/executable.ts';
import { makeLaterRelease } from '../../test/support/processes/later-release.ts';
import { type Arena, faults, probe, witness } from './faults.ts';
import { Load } from './load.ts';
import { withSmallLimits } from './small-limits.ts';

// Runs five real daemons under every kind of load and fault: `npm run test:endurance -- [MINUTES] [SEED] [small]`.
// Before the faults all nodes are upgraded and taken back, and after them the upgrade is finished. Fails if something
// is lost or done twice, if the cluster doesn't recover, or if the states differ in the end. It needs Linux.

const words = process.argv.slice(2);
const [minutes = 60, seed = 1] = words.filter((word) => word !== 'small').map(Number);
const hasSmallLimits = words.includes('small');
const startFlags = ['--votes-auto-approve', 'load', '--allow-chaos', 'true', '--snapshot-bytes', '2000000'];
/** Time without a fault after each pass, in which latency is measured. */
const calmMs = 15_000;
const startedMs = performance.now();
const measured: Record<'p50Ms' | 'heldMiB' | 'residentMiB', number>[] = [];

const print = (text: string): void => {
  process.stdout.write(`${((performance.now() - startedMs) / 60_000).toFixed(1).padStart(5)} min  ${text}\n`);
};

/** Prints the latency of writes, and the memory of the node that is never restarted. */
async function measure(arena: Arena, load: Load): Promise<void> {
  const latencies = new Latencies();
  const before = { ...load.counts };
  load.onWritten = (ms) => latencies.record(ms);
  await arena.wait(calmMs);
  load.onWritten = () => {};
  for (const what of ['writes', 'tasks', 'votes', 'sessionCalls'] as const)
    if (load.counts[what] === before[what]) load.violations.push(`no ${what} in ${calmMs} ms without a fault`);
  const heldMiB = (await probe(arena, witness, 0)) / 2 ** 20;
  const metrics = await (await fetch(`${arena.endpoints[witness - 1]}/metrics`)).text();
  const residentMiB = Number(/^process_resident_memory_bytes (\S+)/m.exec(metrics)?.[1]) / 2 ** 20;
  const { p50Ms, p99Ms } = latencies.figures;
  measured.push({ p50Ms, heldMiB, residentMiB });
  print(
    `CALM  p50 ${p50Ms} ms, p99 ${p99Ms} ms; holds ${heldMiB.toFixed(1)} MiB, resident ${residentMiB.toFixed(0)}; ${load.counts.tasks} tasks`,
  );
}

/** Prints the median of each figure in each third of the run. With small limits, the last must not grow. */
function compareThirds(load: Load): void {
  const size = Math.floor(measured.length / 3);
  // A violation ends the run early, perhaps before the history is full.
  const mustBeFlat = hasSmallLimits && minutes >= 60 && load.violations.length === 0;
  for (const figure of ['p50Ms', 'heldMiB', 'residentMiB'] as const) {
    const values = measured.map((each) => each[figure]);
    const thirds = [values.slice(0, size), values.slice(size, -size), values.slice(-size)];
    const [first = 0, second = 0, last = 0] = thirds.map((third) => third.toSorted((a, b) => a - b)[third.length >> 1]);
    print(`${figure} by thirds: ${[first, second, last].map((median) => median.toFixed(1)).join(', ')}`);
    if (mustBeFlat && figure !== 'p50Ms' && last > 1.1 * second) load.violations.push(`${figure} still grows`);
  }
}

async function endure(arena: Arena, load: Load): Promise<void> {
  checkAnswers();
  const happen = async (name: string, event: (arena: Arena) => Promise<string | void>): Promise<void> => {
    const what = await event(arena);
    const endedMs = performance.now();
    await arena.settle();
    print(`${name}${typeof what === 'string' ? `: ${what}` : ''}; healthy after ${Math.round(performance.now() - endedMs)} ms`);
  };
  await load.start();
  for (const [name, event] of Object.entries(upAndBack(arena.earlier)).slice(0, -1)) await happen(name, event);
  const endMs = performance.now() + 60_000 * minutes;
  while (performance.now() < endMs && load.violations.length === 0) {
    await measure(arena, load);
    for (const [name, fault] of faults) await happen(name, fault);
  }
  await measure(arena, load);
  if (measured.length >= 3) compareThirds(load);
  // Without `upgrade check`, which would rightly count the crashes of the last ten minutes.
  for (const [name, event] of Object.entries(scenarios.upgrade)) await happen(name, event);
  await load.finish();
  await load.close();
  if (!(await arena.checks.haveEqualLogs())) load.violations.push('the logs of the nodes differ');
  if (new Set((await arena.checks.states())?.hashes).size !== 1) load.violations.push('the states of the nodes differ');
  await expectDescribed().catch((error: unknown) => load.violations.push(messageOf(error)));
}

const interrupt = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => interrupt.abort());
const releases = mkdtempSync(join(tmpdir(), 'quorate-release-'));
try {
  const earlier = hasSmallLimits ? await withSmallLimits().bundle(join(releases, 'earlier')) : executable;
  const later = await makeLaterRelease(join(releases, 'later'), hasSmallLimits ? withSmallLimits() : undefined);
  process.env['NODE_OPTIONS'] = `--import ${new URL('probe.js', import.meta.url).href}`;
  const plan = { executable: earlier, interrupt: interrupt.signal, nodes: 5, startFlags };
  const { counts, violations, directory } = await withChaosCluster(plan, async (cluster, endpoints) => {
    const random = new SeededRandom(seed);
    const load = new Load(endpoints);
    const stage = stageOf(cluster, endpoints, { executable: later, interrupt: interrupt.signal, seconds: 8 });
    try {
      await endure({ ...stage, earlier, endpoints, below: (bound) => random.below(bound) }, load);
    } finally {
      await load.close();
    }
    return { counts: load.counts, violations: load.violations };
  });
  print(`acknowledged and checked: ${JSON.stringify(counts)}`);
  for (const text of violations) print(`WRONG: ${text}`);
  print(directory === null ? 'nothing lost, nothing done twice, all states equal' : `the nodes' files are in ${directory}`);
  process.exitCode = violations.length === 0 ? 0 : 1;
} catch (error) {
  if (!(error instanceof CliError)) throw error;
  print([error.message, error.next ?? []].flat().join('; '));
  process.exitCode = error.exitCode;
} finally {
  rmSync(releases, { recursive: true, force: true });
}
