import { useState } from 'preact/hooks';
import type { changeFiles } from '../../src/contract/coding/change.ts';
import { checkOutcomeOf } from '../../src/contract/coding/check-outcome.ts';
import type { ChangeAnswer, ChangeSummary } from '../../src/contract/coding/reviews.ts';
import type { Task, TaskHistory } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { type Read, useRead } from '../data/reading.ts';
import { get, getFile, taskPath } from '../data/request.ts';
import { cost, counted, quoted } from '../words.ts';
import { Download } from './actions.tsx';
import { AgentLink, Card, Command, Empty, Facts, GapNote, Loaded, Pill } from './basics.tsx';
import { Fault } from './causes.tsx';
import { Diff, LineCounts } from './diff.tsx';
import { Review, type Reviewed } from './review.tsx';
import { AttemptOutput, Terminal } from './terminal.tsx';

interface OfChange {
  readonly change: ChangeAnswer;
}

/** The reviews of others have no event. */
export const useChange = (id: string): Read<ChangeAnswer> =>
  useRead(id, () => get<ChangeAnswer>(`${taskPath(id)}/change`), { on: ['vote'], againMs: () => 5000 });

const fieldOf = (value: unknown, name: string): unknown => Reflect.get(Object(value), name);
const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : JSON.stringify(value ?? undefined));

export const promptIn = (payload: unknown): string | undefined => textOf(fieldOf(payload, 'prompt') ?? payload);

export const ChangeSize = ({ change }: { readonly change: Pick<ChangeSummary, 'files' | 'added' | 'removed'> }) => (
  <span class="figure">
    {counted(change.files, 'file')} <LineCounts {...change} />
  </span>
);

export const CheckPill = ({ change }: { readonly change: ChangeSummary }) => <Pill state={checkOutcomeOf(change) ?? 'not_run'} />;

/** The way back from a revision to the task that it revises. */
export function RevisionNote({ task: { id, payload } }: { readonly task: Task }) {
  const of = textOf(fieldOf(fieldOf(payload, 'revision'), 'of'));
  return of === undefined ? null : <Request id={id} of={of} />;
}

/** Any submitter can write such a payload, so the review must name the revision. */
function Request({ id, of }: { readonly id: string; readonly of: string }) {
  const review = useChange(of).data?.reviews.find(({ revision }) => revision === id);
  return review === undefined ? null : (
    <p class="remark prose" tabIndex={0}>
      Revises <a href={linkTo('tasks', of)}>{of}</a>: {review.reason}
    </p>
  );
}

export const ChangeView = ({ task, change, onReviewed }: Reviewed & { readonly task: Task }) => (
  <>
    <GapNote gaps={change.gaps} />
    <div class="sides change">
      <div>
        <Summary task={task} change={change} />
        {change.resolutionBytes === undefined ? <WholePatch change={change} /> : <Resolution change={change} />}
      </div>
      <div>
        <Review change={change} onReviewed={onReviewed} hasSucceeded={task.state === 'succeeded'} />
        <Check change={change} />
        <Transcript change={change} />
      </div>
    </div>
  </>
);

function Summary({ task, change }: OfChange & { readonly task: Task }) {
  const { repository, branch, base, commit } = change;
  const summary = textOf(fieldOf(task.result, 'summary'));
  return (
    <section class="card wide">
      <p class="prose prompt" tabIndex={0}>
        {promptIn(task.payload) ?? task.type}
      </p>
      {summary && (
        <p class="prose" tabIndex={0}>
          {summary}
        </p>
      )}
      {task.state !== 'succeeded' && <Fault error={task.error} stack={undefined} />}
      <Facts
        facts={{
          Size: <ChangeSize change={change} />,
          Check: <CheckPill change={change} />,
          Cost: cost(task.spent) || 'not reported',
          Agent: task.agent && <AgentLink id={task.agent} />,
          Winner: change.task !== task.id && <a href={linkTo('tasks', change.task)}>{change.task}</a>,
          Batch: task.batch && <a href={linkTo('batches', task.batch)}>{task.batch}</a>,
        }}
      />
      <Facts
        facts={{
          Branch: branch && <code title={repository}>{branch}</code>,
          Commit: <code title={`${commit} on ${base}`}>{`${commit.slice(0, 8)} on ${base.slice(0, 8)}`}</code>,
          Repository: change.vote && repository,
        }}
      />
    </section>
  );
}

function useFile({ task, fence }: ChangeAnswer, name: (typeof changeFiles)[keyof typeof changeFiles]) {
  const load = async () => {
    const blob = await getFile(task, name, fence);
    return { blob, text: await blob.text() };
  };
  return useRead(`${task} ${fence}`, load, { on: [] });
}

const MissingPatch = ({ change: { base, commit, branch } }: OfChange) => (
  <Card title="Diff">
    <Empty title="The diff is over 8 MiB" command={`git diff ${base} ${commit}`}>
      Only {branch === undefined ? "the worker's repository" : 'the branch'} has it.
    </Empty>
  </Card>
);

const WholePatch = ({ change }: OfChange) =>
  change.patchBytes === undefined ? <MissingPatch change={change} /> : <Patch change={change} />;

function Resolution({ change }: OfChange) {
  const [isWhole, setWhole] = useState(false);
  const read = useFile(change, 'resolution.patch');
  const toggle = (
    <button type="button" class="bare" onClick={() => setWhole(!isWhole)}>
      {isWhole ? 'Hide' : 'Show'} the whole change
    </button>
  );
  return (
    <>
      <Card title="Resolution" aside={toggle}>
        <p class="quiet">This is only what differs from the approved change.</p>
        <Loaded read={read}>{({ text }) => (text === '' ? <Empty title="The tool has changed no file" /> : <Diff patch={text} />)}</Loaded>
      </Card>
      {isWhole && <WholePatch change={change} />}
    </>
  );
}

function Patch({ change }: OfChange) {
  const read = useFile(change, 'change.patch');
  const { data } = read;
  const saving = data && <Download label="Download the patch" name={`${change.task}.patch`} content={data.blob} />;
  return (
    <Card title="Diff" aside={saving}>
      <Loaded read={read}>{({ text }) => (text === '' ? <Empty title="No file has changed" /> : <Diff patch={text} />)}</Loaded>
      {change.files > 0 && change.resolutionBytes === undefined && (
        <Command text={`quorate task diff ${quoted(change.task)} | git apply`} />
      )}
    </Card>
  );
}

function Check({ change }: OfChange) {
  const { check, checkBytes = 0 } = change;
  return (
    <Card title="Check" aside={check && `${checkOutcomeOf(change)?.replace('_', ' ')} in round ${check.rounds}`}>
      {check === undefined ? <p class="quiet">No check has run on this commit.</p> : <code>{check.command}</code>}
      {checkBytes > 0 && <CheckLog change={change} />}
    </Card>
  );
}

const CheckLog = ({ change }: OfChange) => (
  <Loaded read={useFile(change, 'check.log')}>{({ text }) => <Terminal text={text} name="check.log" isRunning={false} />}</Loaded>
);

/** The timeline of the task has the earlier ones. */
const maxRuns = 4;

/** A crash or a usage limit spreads one conversation over several runs. */
function Transcript({ change: { task, fence: last } }: OfChange) {
  const past = useRead(task, () => get<TaskHistory>(`/v1/history/tasks/${encodeURIComponent(task)}`), { on: [] }).data?.attempts ?? [];
  const earlier = past.filter(({ createdIndex, fence }) => createdIndex === past.at(-1)?.createdIndex && fence < last);
  const fences = [...earlier.map(({ fence }) => fence), last];
  const runs = `${fences.length > maxRuns ? `the last ${maxRuns} of ` : ''}${counted(fences.length, 'run')}`;
  return (
    <Card title="Transcript" aside={runs}>
      {fences.slice(-maxRuns).map((fence) => (
        <AttemptOutput key={fence} id={task} fence={fence} isRunning={false} />
      ))}
    </Card>
  );
}
