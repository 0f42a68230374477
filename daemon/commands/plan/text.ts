import { type Printer, tableText } from '../../cli/output.ts';
import { type Plan, type Resource, rounded } from '../../plan/forecast.ts';

const percent = (share: number): string => `${Math.round(100 * share)} %`;

const whenOf = (weeks: number | null): string =>
  weeks === null ? 'never without growth' : weeks === 0 ? 'now' : `in ${rounded(weeks)} weeks`;

const endOf = ({ factor, weeks, isBeyond }: Resource): string =>
  factor === null ? `not known${isBeyond ? ', beyond twice what was seen' : ''}` : `${whenOf(weeks)}, at ${rounded(factor)} times today's`;

export function planText(plan: Plan, growth: string, { colors }: Printer): string {
  const { model, levels, first, horizonWeeks } = plan;
  const rows = levels.map(({ load, inFlight, meanMs, p99Ms, predicted }) => [
    ...[load, inFlight, meanMs, p99Ms, predicted].map((value) => (value === null ? '-' : rounded(value))),
    predicted === null ? '-' : `${predicted > load ? '+' : ''}${percent(predicted / load - 1)}`,
  ]);
  const resources = plan.resources.map((one) => [one.resource, endOf(one), one.detail]);
  const limit = `twice the highest load seen, ${rounded(2 * plan.highestLoad)} commands/s`;
  return [
    ...(rows.length === 0 ? [] : [tableText(['COMMANDS/S', 'IN FLIGHT', 'MEAN MS', 'P99 MS', 'MODEL', 'ERROR'], rows, colors)]),
    model === null
      ? `Model: not known, because ${plan.whyNoModel}. Measure other loads: quorate bench kv -o json > FILE, then add --from FILE\n`
      : `Model: a turn of b commands takes a + c·b, with a = ${rounded(model.aMs)} ms and c = ${rounded(1000 * model.cMs)} µs.\n` +
        `Its error (residual): ${percent(model.error)}, at most ${percent(model.largestError)}.\n`,
    `Today's load is taken as ${rounded(plan.load)} commands/s, and its growth as ${growth}.`,
    tableText(['RESOURCE', 'ENDS', 'TODAY'], resources, colors),
    first === null
      ? `First to end: not known. The plan stops at ${limit} (${whenOf(horizonWeeks)}).`
      : `First to end: ${first.resource}, ${endOf(first)}.`,
    'For more room, in this order:',
    ...plan.advice.map((step, at) => `  ${at + 1}. ${step}`),
  ].join('\n');
}

/** The plan that was made at `unixMs`, for Prometheus. */
export function metricsText(plan: Plan | undefined, unixMs: number): string {
  const gauge = (name: string, help: string, samples: readonly string[]): string =>
    `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${samples.map((sample) => `${name}${sample}\n`).join('')}`;
  const left = (plan?.resources ?? []).map(
    ({ resource, weeks }) => `{resource="${resource}"} ${weeks === null ? '+Inf' : weeks * 604_800}`,
  );
  return (
    gauge('quorate_plan_left_seconds', 'Time from the plan until the resource ends; +Inf if no end is known', left) +
    gauge('quorate_plan_timestamp_seconds', 'Unix time of the last plan; 0 before the first', [` ${unixMs / 1000}`])
  );
}
