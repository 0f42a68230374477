import { ScenarioError } from '../../../../sim/plan/line-reader.ts';
import { describeLine } from '../../../../sim/plan/lines.ts';
import { defaultTimeouts, type Plan } from '../../../../sim/plan/plan.ts';
import { scenarioOf } from '../../../../sim/plan/scenarios.ts';
import { Violation } from '../../../../sim/violation.ts';
import {
  type Calm,
  changed,
  loseLeaders,
  type Outages,
  relive,
  type Relived,
  stayCalm,
  usualPlan,
} from '../../../../sim/what-if/cluster.ts';
import { NeverWhole, type Writes } from '../../../../sim/what-if/trial.ts';
import { isThere } from '../../../../src/storage/files.ts';
import { durationText } from '../../../cli/arguments.ts';
import type { Context } from '../../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../../cli/errors.ts';
import type { Printer } from '../../../cli/output.ts';
import { readRecord } from '../../../cli/record-file.ts';
import { imported } from '../../../sim/incident-record.ts';
import { chosen } from '../../../sim/runs.ts';
import { allowOnly, surroundingFlags, type WhatIfFlags } from './flags.ts';
import { type Row, sideBySide, spreadRows, timeText } from './text.ts';

/** Answers the question that fits the source: none, a scenario, a record of splits, or an exported log. */
export async function whatIf(source: string | undefined, flags: WhatIfFlags, context: Context, printer: Printer): Promise<void> {
  try {
    if (source === undefined) return context.blocking(() => measure(flags, context, printer));
    const isFile = /[./]/.test(source) || source === '-' || (await isThere(source));
    const text = isFile ? await readRecord(source, context) : undefined;
    if (text?.startsWith('{"clusterId":') === true) return (await import('./replay.ts')).replayLog(text, source, flags, context, printer);
    const isRecord = text?.trimStart().startsWith('{') === true;
    allowOnly(
      flags,
      [...surroundingFlags, 'seed', 'seeds', ...(isRecord ? [] : (['nodes'] as const))],
      isRecord ? 'a record' : 'a scenario',
    );
    const scenario = text === undefined ? (await chosen(source, {})).get(source) : scenarioOf(isRecord ? imported(text, source) : text);
    if (scenario === undefined) throw usageError('what-if takes one scenario', '`quorate sim list` names them all');
    return context.blocking(() => compare(scenario.plan(flags.seed ?? 1, flags.nodes, undefined), flags, printer));
  } catch (error) {
    if (error instanceof ScenarioError) throw usageError(error.message, 'see docs/guide/testing.md#what-if');
    if (error instanceof NeverWhole) throw new CliError(exitCodes.stuck, error.message, 'raise --election well above --rtt and --fsync');
    if (error instanceof Violation)
      throw new CliError(exitCodes.unhealthy, error.message, 'this is a bug of Quorate; report it with this command');
    throw error;
  }
}

function settingsOf({ nodes, timeouts = defaultTimeouts, network, disk, links = [] }: Plan) {
  return {
    nodes,
    ...timeouts,
    rttMs: (network.minDelayUs + network.maxDelayUs) / 1000,
    linksWithOwnDelay: links.length,
    lossPercent: network.lossChance / 100,
    fsyncMs: (disk.minWriteUs + disk.maxWriteUs) / 2000,
  };
}

const writesText = ({ sent, refused, unknown }: Writes): string => `${refused} refused, ${unknown} unknown, of ${sent}`;

const outageRows: readonly Row<Outages>[] = [
  ...spreadRows<Outages>('time without a leader', (one) => one.withoutLeaderMs),
  ...spreadRows<Outages>('longest time without a write', (one) => one.withoutWritesMs),
  ...spreadRows<Outages>('time to heal', (one) => one.healMs),
  ['elections per trial', ({ elections, trials }) => (elections / trials).toFixed(1)],
  ['writes sent', ({ writes }) => writes.sent],
  ['writes refused', ({ writes }) => writes.refused],
  ['writes with unknown outcome', ({ writes }) => writes.unknown],
];

function sampleNotes(all: readonly Outages[]): readonly string[] {
  const trials = all[0]?.trials ?? 0;
  const unrecovered = all.reduce((sum, one) => sum + one.unrecovered, 0);
  const beyond = trials - Math.ceil(0.99 * trials);
  const p99 = trials < 100 ? '99 % needs --seeds 100 or more.' : `Only ${beyond} of them ${beyond === 1 ? 'lies' : 'lie'} beyond 99 %.`;
  return [
    `Trials in each column: ${trials}. ${p99} One more is worse than the worst with a chance of 1 in ${trials + 1}.`,
    ...(unrecovered === 0 ? [] : [`NOT RECOVERED: ${unrecovered} trials. They count with the time at which the wait ended.`]),
  ];
}

function calmText({ simulatedMs, needlessElections, writes, writeMs, ...rates }: Calm): string {
  const perDay = needlessElections === 0 ? 'none seen' : `about ${rates.needlessElectionsPerDay}, from ${needlessElections} seen`;
  return [
    `Without a fault, in ${durationText(simulatedMs)} of simulated time (--calm):`,
    `  needless elections a day: ${perDay}; this sample shows only that there are fewer than ${rates.needlessElectionsPerDayAtMost} (95 % confidence)`,
    `  false alarms: some node was not healthy for ${rates.falseAlarmPercent} % of the time`,
    `  writes: ${writesText(writes)}; median ${timeText(writeMs.median)}, 99 % ${timeText(writeMs.p99)}, worst ${timeText(writeMs.worst)}`,
  ].join('\n');
}

/** Measures the loss of the leader, and a calm time. */
function measure(flags: WhatIfFlags, context: Context, printer: Printer): void {
  allowOnly(flags, [...surroundingFlags, 'nodes', 'seed', 'seeds', 'calm'], 'a cluster without a log');
  const plan = changed(usualPlan(flags.nodes ?? 3), flags);
  const seeds = { first: flags.seed ?? 1, count: flags.seeds ?? 100 };
  if (context.stderrIsTerminal)
    printer.note(`simulating ${2 * seeds.count} lost leaders and a calm time; --seeds and --calm set the effort`);
  const kill = loseLeaders(plan, 'kill', seeds);
  const crash = loseLeaders(plan, 'crash', seeds);
  const calm = stayCalm(plan, seeds.first, flags.calm ?? 300_000);
  const settings = settingsOf(plan);
  const { nodes, heartbeatMs, electionTimeoutMs, rttMs, lossPercent, fsyncMs } = settings;
  printer.value({ settings, seed: seeds.first, kill, crash, calm }, () =>
    [
      `${nodes} nodes, heartbeat ${heartbeatMs} ms, election timeout ${electionTimeoutMs} ms, round trip ${rttMs} ms, loss ${lossPercent} %, fsync ${fsyncMs} ms\n`,
      sideBySide({ 'LEADER KILLED': kill, 'ITS MACHINE LOST': crash }, outageRows, printer),
      `${sampleNotes([kill, crash]).join('\n')}\n`,
      calmText(calm),
    ].join('\n'),
  );
}

/** Runs a scenario as it is written, and with the changes, on the same seeds. */
function compare(plan: Plan, flags: WhatIfFlags, printer: Printer): void {
  const seeds = { first: flags.seed ?? 1, count: flags.seeds ?? 10 };
  const other = surroundingFlags.some((flag) => flags[flag] !== undefined) ? changed(plan, flags) : undefined;
  const run = (one: Plan) => ({ settings: settingsOf(one), ...relive(one, seeds) });
  const asWritten = run(plan);
  const ifChanged = other && run(other);
  const ineffective = asWritten.ineffective.map(describeLine);
  if (asWritten.hadNoFault) throw new CliError(exitCodes.unmet, `no fault happened: ${ineffective.join('; ')}`);
  const columns = { 'AS WRITTEN': asWritten, ...(ifChanged && { 'WHAT IF': ifChanged }) };
  const rows: readonly Row<typeof asWritten>[] = [
    ['heartbeat, election timeout', ({ settings }) => `${settings.heartbeatMs} ms, ${settings.electionTimeoutMs} ms`],
    ['round trip', ({ settings }) => `${settings.rttMs} ms${settings.linksWithOwnDelay > 0 ? ', or by link' : ''}`],
    ['loss, fsync', ({ settings }) => `${settings.lossPercent} %, ${settings.fsyncMs} ms`],
    ...outageRows,
    ['faults left out', ({ faultsLeftOut }) => faultsLeftOut],
    ...asWritten.expectations.map(({ line }, i): Row<Relived> => [line, (one) => `held in ${one.expectations[i]?.held} of ${one.trials}`]),
  ];
  printer.value({ title: plan.title, seed: seeds.first, asWritten, whatIf: ifChanged ?? null }, () =>
    [`${plan.title}\n`, sideBySide(columns, rows, printer), ...ineffective, ...sampleNotes(Object.values(columns))].join('\n'),
  );
}
