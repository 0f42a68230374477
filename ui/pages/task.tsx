import type { Task } from '../data/answers.ts';
import { journal, stepKey } from '../data/journal.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { GateActions, TaskActions } from '../parts/actions.tsx';
import { AgentLink, Card, Command, Facts, Heading, Loaded, Pill, Progress, Since, Table, Text } from '../parts/basics.tsx';
import { Graph } from '../parts/graph.tsx';
import { clock, cost, counted, date, duration, sentence, spaced } from '../words.ts';

export function TaskPage({ id }: { readonly id: string }) {
  const read = useRead(id, () => get<Task>(taskPath(id)), { on: ['task', 'progress', 'agent', 'queue'] });
  const task = read.data;
  const lead = task && (
    <>
      <Pill state={task.state} /> {task.title !== undefined && <code>{id}</code>}
    </>
  );
  return (
    <>
      <Heading title={task?.title ?? id} lead={lead} back="Tasks">
        {task !== undefined && <TaskActions task={task} />}
      </Heading>
      <Loaded read={read}>
        {(found) => (
          <div class="sides">
            <div>
              <Why task={found} />
              {found.error !== undefined && (
                <Card title="Last error">
                  <Text value={found.error} />
                  {found.stack !== undefined && <Text value={found.stack} />}
                </Card>
              )}
              {found.result !== undefined && (
                <Card title="Result">
                  <Text value={found.result} />
                </Card>
              )}
              <Graph id={id} />
              <History task={found} />
              <Card title="Payload">{(found.payload ?? '') === '' ? <p class="quiet">None.</p> : <Text value={found.payload} />}</Card>
              {found.fence !== undefined && <Output id={id} />}
            </div>
            <Details task={found} />
          </div>
        )}
      </Loaded>
    </>
  );
}

function Why({ task }: { readonly task: Task }) {
  const { waitsFor, behind, approval, requires } = task;
  if (waitsFor === undefined) return null;
  const isForPerson = (gate: string): boolean =>
    gate === 'approval' ? approval === 'person' : gate === 'agent' && waitsFor.length === 1 && requires.includes('person');
  return (
    <Card title="Why isn't it taken?">
      {waitsFor.map(({ gate, detail, next, or }) => (
        <div class="reason" key={gate}>
          <p>{sentence(detail)}</p>
          {next !== undefined && <Command text={next} />}
          {or !== undefined && <Command text={or} />}
          {(gate === 'after' || isForPerson(gate)) && <GateActions task={task} gate={gate} />}
        </div>
      ))}
      {waitsFor.length === 0 && (
        <p>It is ready, and goes to an agent that claims work. {(behind ?? 0) > 0 && `It is behind ${counted(behind ?? 0, 'task')}.`}</p>
      )}
    </Card>
  );
}

function History({ task: { id, history } }: { readonly task: Task }) {
  return (
    <Card title="History">
      <Table
        heads={['Step', 'Time', 'Agent', 'Fence', 'Reason']}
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

function Output({ id }: { readonly id: string }) {
  // Output has no events.
  const { data } = useRead(id, () => get<{ readonly state: string; readonly text: string }>(`${taskPath(id)}/output`), {
    on: ['task'],
    gapMs: 2000,
    againMs: ({ state }) => (state === 'running' ? 2000 : undefined),
  });
  return data === undefined || data.text === '' ? null : (
    <Card title="Output" aside="of the newest attempt">
      <Text value={data.text} />
    </Card>
  );
}

const Details = ({ task }: { readonly task: Task }) => (
  <Card title="Details">
    <Progress task={task} />
    <Facts
      facts={{
        Type: <a href={`#/tasks?type=${encodeURIComponent(task.type)}`}>{task.type}</a>,
        Queue: <a href={`#/tasks?queue=${encodeURIComponent(task.queue)}`}>{task.queue}</a>,
        Agent: task.agent && <AgentLink id={task.agent} />,
        Elapsed: task.assignedAt && <Since at={task.assignedAt} />,
        Cost: cost(task.usage),
        Attempt: `${task.attempt} of ${task.maxAttempts}`,
        Fence: task.fence,
        Lease: duration(task.leaseMs),
        'Attempt timeout': task.attemptTimeoutMs && duration(task.attemptTimeoutMs),
        Priority: task.priority,
        Requires: task.requires.join(', '),
        Swarm: task.swarm,
        Key: task.key,
        Labels: Object.entries(task.labels ?? {})
          .map(([name, value]) => `${name}=${value}`)
          .join(', '),
        Correlation: task.correlation && <a href={`#/tasks?correlation=${encodeURIComponent(task.correlation)}`}>{task.correlation}</a>,
        Trace: task.traceparent?.split('-')[1],
        Created: date(Date.parse(task.createdAt)),
        'Not before': task.notBeforeAt && date(Date.parse(task.notBeforeAt)),
        Deadline: task.deadlineAt && date(Date.parse(task.deadlineAt)),
      }}
    />
  </Card>
);
