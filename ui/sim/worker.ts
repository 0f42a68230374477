import './platform/polyfill.ts';
import { Recorder, type Recording, recordingOf } from '../../sim/picture/recording.ts';
import { ScenarioError } from '../../sim/plan/line-reader.ts';
import { formatPlan } from '../../sim/plan/plan-text.ts';
import { scenarioOf, scenarios } from '../../sim/plan/scenarios.ts';
import { run, type RunResult } from '../../sim/run.ts';
import type { Mark } from '../../sim/trace.ts';
import type { Link } from './link.ts';

/** A message of the worker to the page. `ended` and `refused` are the last news of a run. */
export type News =
  | { readonly kind: 'planned'; readonly title: string; readonly text: string }
  | { readonly kind: 'running'; readonly atMs: number; readonly faultyMs: number }
  | { readonly kind: 'ended'; readonly result: RunResult; readonly recording: Recording }
  | { readonly kind: 'refused'; readonly why: string };

/** A link runs without being asked, and the memory of a run grows with its time. */
const maxSeconds = 600;
const progressUs = 250_000;

// oxlint-disable-next-line unicorn/require-post-message-target-origin
const tell = (news: News): void => postMessage(news);

function simulate(link: Link): void {
  const seed = Number(link.seed);
  const known = scenarios.get(link.scenario);
  const plan = (known ?? scenarioOf(link.scenario)).plan(seed, undefined, undefined);
  const { title, faultyMs } = plan;
  if (faultyMs > maxSeconds * 1000)
    throw new ScenarioError(`it lasts ${faultyMs / 1000} s; the limit in a browser is ${maxSeconds} s, and \`quorate sim run\` has none`);
  tell({ kind: 'planned', title, text: known === undefined ? link.scenario : formatPlan(plan) });
  const recorder = new Recorder();
  let dueUs = 0;
  const onMark = (mark: Mark): void => {
    recorder.add(mark);
    if (mark.atUs < dueUs) return;
    dueUs = mark.atUs + progressUs;
    tell({ kind: 'running', atMs: mark.atUs / 1000, faultyMs });
  };
  const result = run({ seed, scenario: known === undefined ? 'scenario.txt' : link.scenario, plan, onMark, onLog: recorder.addLog });
  tell({ kind: 'ended', result, recording: recordingOf(result, plan, recorder) });
}

addEventListener('message', ({ data }: MessageEvent<Link>) => {
  try {
    simulate(data);
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    tell({ kind: 'refused', why: `the scenario can't be run: ${error.message.slice(0, 300)}` });
  }
});
