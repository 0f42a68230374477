import { shownAttempt, withoutBuiltIn } from '../../src/core/steps.ts';
import { useState } from 'preact/hooks';
import { stepsCapability } from '../../src/core/steps.ts';
import type { Task, TaskHistory } from '../data/answers.ts';
import { journal, stepKey } from '../data/journal.ts';
import { linkTo, linkToTasks } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { hasEnded } from '../data/search.ts';
import { GateActions, TaskActions } from '../parts/actions.tsx';
import { Dispute } from '../parts/answers.tsx';
import { Attempts, attemptsOf, Files } from '../parts/attempts.tsx';
import { AgentLink, Card, Command, Facts, GapNote, Heading, Loaded, Pill, Progress, Since, Table, Text } from '../parts/basics.tsx';
import { Fault } from '../parts/causes.tsx';
import { ChangeView, RevisionNote, useChange } from '../parts/change.tsx';
import { Family } from '../parts/family.tsx';
import { TaskFlow } from '../parts/flow.tsx';
import { Questions } from '../parts/questions.tsx';
import { Race, useRunners } from '../parts/race.tsx';
import { clock, cost, counted, date, duration, sentence, spaced } from '../words.ts';

export function TaskPage({ id }: { readonly id: string }) {
  const read = useRead(id, () => get<Task>(taskPath(id)), { on: ['task', 'step', 'progress', 'agent', 'queue'] });
  const task = read.data;
  const lead = task && (
    <>
      <Pill state={task.state} /> {task.archived && <Pill state="archived" />} {task.dismissed && <Pill state="dismissed" />}{' '}
      {task.title !== undefined && <code>{id}</code>}
    </>
  );
  return (
    <>
      <Heading title={task?.title ?? id} lead={lead} back="Tasks">
        {task !== undefined && <TaskActions task={task} />}
      </Heading>
      {task?.retriedAs !== undefined && (
        <p class="remark">
          It was retried as <a href={linkTo('tasks', task.retriedAs)}>{task.retriedAs}</a>.
        </p>
      )}
      {task !== undefined && <RevisionNote task={task} />}
      <Loaded read={read}>
        {(found) => (mayHaveChange(found) ? <Ended key={`${id} ${found.endedAt}`} task={found} /> : <Whole task={found} />)}
      </Loaded>
    </>
  );
}

const mayHaveChange = ({ state, requires, winner }: Task): boolean =>
  winner !== undefined || (hasEnded(state) && requires.includes(stepsCapability));

/** If the task has left a change, that comes first, and all else is folded. */
function Ended({ task }: { readonly task: Task }) {
  const read = useChange(task.id);
  const [isOpen, setOpen] = useState(false);
  if (read.data === undefined && read.error !== undefined) return <Whole task={task} />;
  return (
    <Loaded read={read}>
      {(change) => (
        <>
          <ChangeView task={task} change={change} />
          <details class="fold" onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
            <summary>Attempts, files and details</summary>
            <div class="stack">{isOpen && <Whole task={task} />}</div>
          </details>
        </>
      )}
    </Loaded>
  );
}

function Whole({ task }: { readonly task: Task }) {
  const { id, error, stack, result, payload } = task;
  const runners = useRunners(task);
  // A race shows the attempts and the files of its winner.
  const work = runners.find((runner) => runner.id === task.winner) ?? task;
  // A new file has no event.
  const { data: past, error: refusal } = useRead(work.id, () => readPast(work.id), { on: ['task'], gapMs: 1000, againMs: () => 5000 });
  const attempts = attemptsOf(work, past);
  const earlier = past?.ends.filter((end) => end.createdIndex !== work.createdIndex) ?? [];
  return (
    <>
      <GapNote gaps={past?.gaps} />
      {refusal !== undefined && <p class="remark">Its earlier attempts and its files can't be read: {refusal.message}</p>}
      {past?.isCut && <p class="remark">Only its newest attempts are shown.</p>}
      <Questions task={task} />
      {task.answers === undefined ? <Why task={task} /> : <Dispute task={task} />}
      <Race task={task} runners={runners} />
      <TaskFlow id={id} />
      <div class="sides">
        <div>
          {result !== undefined && (
            <Card title="Result">
              <Text value={result} />
            </Card>
          )}
          {error !== undefined && error !== attempts.at(-1)?.error && (
            <Card title="Last error">
              <Fault error={error} stack={stack} />
            </Card>
          )}
          {task.requires.includes(stepsCapability) && <Family key={`${id} ${task.createdIndex} ${task.retriedIndex}`} id={id} />}
          <Attempts task={work} attempts={attempts} />
          <Files task={work} past={past} attempts={attempts} />
          <Card title="Payload">{(payload ?? '') === '' ? <p class="quiet">None.</p> : <Text value={payload} />}</Card>
          <Changes task={task} />
          {earlier.map((end) => (
            <Card title="An earlier task with this id" aside={`${end.state}, ${date(Date.parse(end.endedAt))}`}>
              {end.state === 'succeeded' ? <Text value={end.result} /> : <Fault error={end.error} stack={end.stack} />}
            </Card>
          ))}
        </div>
        <Details task={task} />
      </div>
    </>
  );
}

const readPast = (id: string): Promise<TaskHistory> => get(`/v1/history/tasks/${encodeURIComponent(id)}`);

function Why({ task }: { readonly task: Task }) {
  const { type, waitsFor, behind = 0, approval } = task;
  if (waitsFor === undefined) return null;
  // The card of a question says all, and has the field for the answer.
  const reasons = may('work', 'approve') ? waitsFor.filter(({ next }) => next?.startsWith('quorate answer ') !== true) : waitsFor;
  if (reasons.length === 0 && waitsFor.length > 0) return null;
  return (
    <Card title="Why isn't it taken?">
      {reasons.map(({ gate, detail, next, or }) => (
        <div class="reason" key={gate}>
          <p>{sentence(detail)}</p>
          {next !== undefined && <Command text={next} />}
          {or !== undefined && <Command text={or} />}
          {(gate === 'after' || (gate === 'approval' && approval === 'person')) && <GateActions task={task} gate={gate} />}
        </div>
      ))}
      {waitsFor.length === 0 && (
        <p>
          It is ready, and goes to an agent that claims tasks of the type {type}.{' '}
          {behind > 0 && `It is behind at least ${counted(behind, 'task')}.`}
        </p>
      )}
    </Card>
  );
}

function Changes({ task: { id, history, createdIndex } }: { readonly task: Task }) {
  return (
    <Card title="Changes of state" aside={history[0]?.index === createdIndex ? undefined : `the last ${history.length}`}>
      <Table
        heads={['State', 'Time', 'Agent', 'Fence', 'Reason']}
        items={history.map((step, at) => ({ ...step, ...journal.steps.get(stepKey(id, step.index, step.state)), at }))}
        keyOf={({ at }) => String(at)}
        cells={({ state, ts, index, agent, fence, reason, note, by }) => [
          <Pill state={state} />,
          <span class="figure" title={`log index ${index}`}>
            {ts === undefined ? `index ${index}` : clock(ts)}
          </span>,
          <AgentLink id={agent} />,
          agent === undefined || fence === 0 ? '' : fence,
          [reason && spaced(reason), note, by && `by token ${by}`].filter(Boolean).join(' · '),
        ]}
      />
    </Card>
  );
}

const Details = ({ task }: { readonly task: Task }) => (
  <Card title="Details">
    <Progress task={task} />
    <Facts
      facts={{
        Type: <a href={`#/tasks?type=${encodeURIComponent(task.type)}`}>{task.type}</a>,
        Queue: <a href={linkTo('queues', task.queue)}>{task.queue}</a>,
        Batch: task.batch && <a href={linkTo('batches', task.batch)}>{task.batch}</a>,
        Row: task.row,
        Parent: task.parent && <a href={linkTo('tasks', task.parent)}>{task.parent}</a>,
        Agent: task.agent && <AgentLink id={task.agent} />,
        Elapsed: task.assignedAt && <Since at={task.assignedAt} />,
        Waited: task.waitedMs !== undefined && duration(task.waitedMs),
        Cost: cost(task.spent),
        Budget: task.budget && `${cost(task.charged) || 'nothing'} of ${cost(task.budget)}`,
        Attempt: `${shownAttempt(task)} of ${task.maxAttempts + (task.attemptsBefore ?? 0)}`,
        Fence: task.fence,
        Lease: duration(task.leaseMs),
        'Attempt timeout': task.attemptTimeoutMs && duration(task.attemptTimeoutMs),
        Priority: task.priority,
        Requires: withoutBuiltIn(task.requires).join(', '),
        Race: task.race?.join(', '),
        Agreement: task.agree && `${task.agree} agents, on ${task.agreeOn?.join(', ') ?? 'the whole answer'}`,
        Swarm: task.swarm,
        'Only for': task.to,
        Key: task.key,
        Labels:
          task.labels &&
          Object.entries(task.labels).map((pair) => (
            <p>
              <a href={linkToTasks({ label: pair.join('=') })}>{pair.join('=')}</a>
            </p>
          )),
        Correlation: task.correlation && <a href={`#/tasks?correlation=${encodeURIComponent(task.correlation)}`}>{task.correlation}</a>,
        Trace: task.traceparent?.split('-')[1],
        Created: date(Date.parse(task.createdAt)),
        Ended: task.endedAt && date(Date.parse(task.endedAt)),
        'Not before': task.notBeforeAt && date(Date.parse(task.notBeforeAt)),
        Deadline: task.deadlineAt && date(Date.parse(task.deadlineAt)),
      }}
    />
  </Card>
);
