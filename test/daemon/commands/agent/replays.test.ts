import { expect } from 'chai';
import { WorkerBrokenError } from '../../../../daemon/commands/agent/job.ts';
import { type PresetChoice, PresetRun } from '../../../../daemon/commands/agent/preset-run.ts';
import { presetNames } from '../../../../daemon/commands/agent/presets.ts';
import { troubleOf } from '../../../../daemon/commands/agent/tools/trouble.ts';
import { FatalTaskError, type TaskContext, type WorkerTask, WorkerUnavailableError } from '../../../../src/client/index.ts';
import { type Capture, capturesOf } from '../../../agents/captures.ts';
import { casesOf, expectOutcome, type Outcome } from '../../../agents/cases.ts';

const printed = (text: string) => ({ bytes: Buffer.from(text), droppedBytes: 0 });

function kindOf(error: unknown): Outcome['is'] {
  if (error instanceof WorkerUnavailableError) return error instanceof WorkerBrokenError ? 'stops' : 'rests';
  return error instanceof FatalTaskError ? 'dead' : 'failed';
}

/** Feeds a run with a tool's output in small pieces. If the tool didn't exit, all time passes. */
function replay(choice: PresetChoice, { exit, stdout, stderr }: Capture, sessions = new Map<string, Record<string, number>>()): Outcome {
  const usage: Record<string, number> = {};
  const notes: string[] = [];
  const due = new Set<() => void>();
  const after = (_ms: number, callback: () => void) => {
    due.add(callback);
    return () => void due.delete(callback);
  };
  const task: Partial<WorkerTask> = { id: 't', type: 'code', after: [], usage: (totals) => void Object.assign(usage, totals) };
  const context: Partial<TaskContext> = { output: () => {} };
  const attempt = { task: task as WorkerTask, context: context as TaskContext, note: (text: string) => void notes.push(text) };
  const run = new PresetRun(choice, attempt, { reserves: {}, sessions, timers: { after } });
  for (const piece of stderr.match(/.{1,50}/gs) ?? []) run.onStderr(piece);
  for (const piece of stdout.match(/.{1,50}/gs) ?? []) run.onStdout(piece);
  if (exit === undefined) for (const callback of due) callback();
  expect(run.stop.aborted, 'the tool is stopped').to.equal(exit === undefined);
  const outcome = (is: Outcome['is'], text: unknown): Outcome => ({ is, text: [text, ...notes].join('\n'), tokens: usage['tokens'] });
  try {
    return outcome(
      'answered',
      run.outputOf({ exit: exit ?? 'SIGTERM', stdout: printed(stdout), stderr: printed(stderr), isCut: false }).bytes,
    );
  } catch (error) {
    return outcome(kindOf(error), error);
  }
}

for (const name of presetNames)
  describe(`agent run: the captured output of ${name}`, () => {
    const plain = { name, args: [], budget: {} };

    for (const [title, each] of casesOf(name))
      it(`${title}: ${each.is}`, () => {
        const sessions = new Map<string, Record<string, number>>();

        for (const capture of capturesOf(name, title)) expectOutcome(replay({ ...plain, ...each }, capture, sessions), each);
      });

    it('keeps its answer if the tool hangs afterwards', () => {
      expect(replay(plain, { ...capturesOf(name, 'ok')[0], exit: undefined })).to.deep.equal({
        is: 'answered',
        text: 'All done.',
        tokens: 2200,
      });
    });

    it('blames the task for a crash, but not for a tool that is missing', () => {
      expect([1, 127].map((exit) => replay(plain, { exit, stdout: '', stderr: 'oops' }).is)).to.deep.equal(['failed', 'rests']);
    });
  });

describe('agent run: the end of a usage limit', () => {
  for (const [words, seconds] of [
    ['Try again at 11:30 PM.', 31 * 60],
    ['Try again at Jan 2nd, 2027 12:05 AM.', 66 * 60],
    ['Try again in 2 hours 5 minutes.', 125 * 60],
    ['Your quota will reset after 1h2m3s.', 3723],
    ['Please retry in 7.5s.', 7.5],
    ['Try again later.', undefined],
  ] as const)
    it(`is read from "${words}"`, () => {
      expect(troubleOf(words, 429, new Date(2027, 0, 1, 23).getTime())).to.include({
        fault: 'passing',
        retryAfterMs: seconds && 1000 * seconds,
      });
    });
});
