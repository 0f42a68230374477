import { estimatedTime, estimatedUsage, hasMeasuredTime, maxTimedRows, shareText } from '../../src/table/trial.ts';
import type { Agent, Batch, Rows, Task } from '../data/answers.ts';
import { batchPath } from '../data/changes.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath, unlessMissing } from '../data/request.ts';
import { cost, duration, number } from '../words.ts';

/** Says that a batch has only the first rows of its file, and what all rows would take. */
export function TrialEstimate({ batch }: { readonly batch: Batch }) {
  const { id, trialOf, submitted, counts, disputed } = batch;
  const { data } = useRead(JSON.stringify([id, trialOf, submitted, counts, disputed]), () => estimateOf(batch), { on: [] });
  return trialOf === undefined ? null : (
    <p class="remark">
      <b>This is a trial of {shareText(batch)}.</b> {data}
    </p>
  );
}

/** Undefined until the trial's rows have run, and one of them has succeeded. */
async function estimateOf(batch: Batch): Promise<string | undefined> {
  const { id, trialOf, submitted, counts, disputed = 0 } = batch;
  if (trialOf === undefined || counts.waiting + counts.running > disputed) return undefined;
  const timed = (await get<Rows>(`${batchPath(id)}/rows`, { limit: maxTimedRows })).items.filter(hasMeasuredTime);
  if (timed.length === 0) return undefined;
  const further = trialOf - submitted;
  const { ms, slots } = await estimatedTime(timed, further, {
    task: (task) => get<Task>(taskPath(task)).catch(unlessMissing),
    agent: (agent) => get<Agent>(`/v1/agents/${encodeURIComponent(agent)}`).catch(unlessMissing),
  });
  const usage = estimatedUsage(batch, further);
  const price = Object.keys(usage).length === 0 ? 'no worker has reported a cost' : `cost about ${cost(usage)}`;
  return `Estimate for all ${number(trialOf)} rows: ${price}; about ${duration(ms)} for the ${number(further)} left to run, ${slots} at a time.`;
}
