import { bringsError } from '../../src/tasks/history-records.ts';
import type { Flow, Task, TaskHistory } from '../data/answers.ts';
import { download } from '../data/download.ts';
import { linkWith, place } from '../data/place.ts';
import { getFile } from '../data/request.ts';
import { cost, date, fileSize, spaced } from '../words.ts';
import { Action } from './actions.tsx';
import { AgentLink, Card, Facts, Pill, toneOf } from './basics.tsx';
import { Fault } from './causes.tsx';
import { PagedTable } from './list.tsx';
import { StepDetails, stepLanes, useLogbook, waitLanes } from './steps.tsx';
import { AttemptOutput } from './terminal.tsx';
import { type Bar, type Lane, Timeline } from './timeline.tsx';

type Attempt = Flow['tasks'][number]['attempts'][number] & Pick<Task, 'error' | 'stack' | 'usage'>;

const losses = new Set(['lease_expired', 'agent_down', 'agent_replaced']);

function outcomeOf({ reason = 'running' }: Attempt): string {
  return bringsError(reason) || losses.has(reason) ? 'failed' : reason;
}

export const barOf = (each: Attempt): Bar => ({
  fromAt: each.startedAt,
  toAt: each.endedAt,
  tone: toneOf(outcomeOf(each)),
  about: `attempt ${each.attempt} at ${each.agent}: ${spaced(outcomeOf(each))}`,
});

/** Those of the history, and the newest, which may still run, or be of a queue that keeps no history. */
export function attemptsOf(task: Task, past: TaskHistory | undefined): readonly Attempt[] {
  const ended = past?.attempts.filter(({ createdIndex }) => createdIndex === task.createdIndex) ?? [];
  const { attempt, fence, agent, startedAt, endedAt, usage, error, stack } = task;
  if (fence === undefined || agent === undefined || startedAt === undefined || ended.some((each) => each.fence === fence)) return ended;
  const reason = endedAt && (task.history.at(-1)?.reason ?? task.state);
  return [...ended, { attempt, fence, agent, startedAt, endedAt, reason, usage, ...(bringsError(reason) && { error, stack }) }];
}

/** A timeline of attempts, steps and children, and the error and the output of the attempt that the address names. */
export function Attempts({ task, attempts }: { readonly task: Task; readonly attempts: readonly Attempt[] }) {
  const chosen = attempts.find(({ fence }) => `${fence}` === place.value.query['fence']) ?? attempts.at(-1);
  const read = useLogbook(task);
  if (task.fence === undefined) return null;
  const logbook = read.data;
  // The history may lack the attempt of a step.
  const stepsBetween = (from = 0, to = Infinity) =>
    logbook === undefined ? [] : stepLanes(logbook, (fence) => from <= fence && fence < to);
  const laneOf = (each: Attempt, at: number): Lane => ({
    name: `Attempt ${each.attempt} · ${spaced(outcomeOf(each))}`,
    href: linkWith({ fence: `${each.fence}`, step: undefined }),
    isCurrent: each === chosen,
    fromAt: attempts[at - 1]?.endedAt ?? each.startedAt,
    toAt: each.endedAt,
    bars: [barOf(each)],
  });
  const lanes = [
    ...stepsBetween(0, attempts[0]?.fence),
    ...attempts.flatMap((each, at) => [laneOf(each, at), ...stepsBetween(each.fence, attempts[at + 1]?.fence)]),
    ...(logbook === undefined ? [] : waitLanes(logbook, task)),
  ];
  return (
    <Card
      title={logbook === undefined ? 'Attempts' : 'Attempts and steps'}
      aside={lanes.length > 1 ? 'choose one in the timeline' : undefined}
    >
      {lanes.length > 0 && <Timeline lanes={lanes} />}
      <StepDetails read={read} />
      {chosen === undefined ? (
        <AttemptOutput key={task.fence} id={task.id} fence={task.fence} isRunning={false} />
      ) : (
        <AttemptDetails task={task} chosen={chosen} />
      )}
    </Card>
  );
}

function AttemptDetails({ task, chosen }: { readonly task: Task; readonly chosen: Attempt }) {
  const { attempt, fence, agent, startedAt, endedAt, reason, usage, error, stack } = chosen;
  return (
    <>
      <div class="wide">
        <Facts
          facts={{
            [`Attempt ${attempt}`]: <Pill state={outcomeOf(chosen)} />,
            Reason: reason !== undefined && reason !== outcomeOf(chosen) && spaced(reason),
            Agent: <AgentLink id={agent} />,
            Began: date(Date.parse(startedAt)),
            Cost: cost(usage),
          }}
        />
      </div>
      <Fault error={error} stack={stack} />
      <AttemptOutput key={fence} id={task.id} fence={fence} isRunning={endedAt === undefined} />
    </>
  );
}

export function Files({
  task,
  past,
  attempts,
}: {
  readonly task: Task;
  readonly past: TaskHistory | undefined;
  readonly attempts: readonly Attempt[];
}) {
  const keyOf = ({ fence, name }: TaskHistory['files'][number]): string => `${fence} ${name}`;
  // A later file replaces one of the same attempt and name.
  const files = new Map(past?.files.filter(({ createdIndex }) => createdIndex === task.createdIndex).map((file) => [keyOf(file), file]));
  const save = async (name: string, fence: number): Promise<void> => download(name, await getFile(task.id, name, fence));
  return files.size === 0 ? null : (
    <Card title="Files">
      <PagedTable
        of="files"
        textsOf={({ name }) => [name]}
        heads={['File', 'Attempt', 'SHA-256', 'Size']}
        items={[...files.values()]}
        keyOf={keyOf}
        cells={({ name, fence, bytes, sha256 }) => [
          <div class="file">
            <Action label={name} needs={[]} run={() => save(name, fence)} done={`${name} is downloaded.`} />
          </div>,
          attempts.find((each) => each.fence === fence)?.attempt,
          <code title={sha256}>{sha256.slice(0, 12)}…</code>,
          <span class="figure">{fileSize(bytes)}</span>,
        ]}
      />
    </Card>
  );
}
