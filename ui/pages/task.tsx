import type { Task } from '../data/answers.ts';
import { journal, stepKey } from '../data/journal.ts';
import { linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { GateActions, TaskActions } from '../parts/actions.tsx';
import { AgentLink, Card, Command, Facts, Heading, Loaded, Pill, Progress, Since, Table, Text, toneOf } from '../parts/basics.tsx';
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

function Why({ task: { id, waitsFor, behind, approval, requires } }: { readonly task: Task }) {
  if (waitsFor === undefined) return null;
  const isForPerson = (gate: string): boolean =>
    gate === 'approval' ? approval === 'person' : gate === 'agent' && waitsFor.length === 1 && requires.includes('person');
  return (
    <Card title="Why isn't it taken?">
      {waitsFor.map(({ gate, detail, next }) => (
        <div class="reason" key={gate}>
          <p>{sentence(detail)}</p>
          {next !== undefined && <Command text={next} />}
          {isForPerson(gate) && <GateActions id={id} gate={gate} />}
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

type Relative = Pick<Task, 'id' | 'state' | 'title'> & { readonly via?: string };

/** Tasks that are drawn on each side, the nearest first. */
const maxRelatives = 16;
const box = { width: 168, height: 46, stepX: 208, stepY: 56 };

/** Predecessors to the left, successors to the right. Each has an edge on its shortest path to this task. */
function Graph({ id }: { readonly id: string }) {
  const { data } = useRead(id, () => get<{ task: Relative; after: Relative[]; blocks: Relative[] }>(`${taskPath(id)}/tree`), {
    on: ['task'],
    gapMs: 1000,
  });
  if (data === undefined || data.after.length + data.blocks.length === 0) return null;
  const placed = new Map([[id, { ...data.task, column: 0, row: 0 }]]);
  const rows = new Map([[0, 1]]);
  for (const [side, relatives] of [
    [-1, data.after],
    [1, data.blocks],
  ] as const) {
    for (const task of relatives.slice(0, maxRelatives)) {
      const column = (placed.get(task.via ?? id)?.column ?? 0) + side;
      const row = rows.get(column) ?? 0;
      rows.set(column, row + 1);
      placed.set(task.id, { ...task, column, row });
    }
  }
  const [first, most] = [Math.min(...rows.keys()), Math.max(...rows.values())];
  const cornerOf = ({ column, row }: { column: number; row: number }) => ({
    x: (column - first) * box.stepX + 2,
    y: (row + (most - (rows.get(column) ?? 1)) / 2) * box.stepY + 2,
  });
  const edges = [...placed.values()].map((task) => {
    const near = placed.get(task.via ?? id);
    if (near === undefined || task.id === id) return null;
    const [from, to] = task.column < 0 ? [cornerOf(task), cornerOf(near)] : [cornerOf(near), cornerOf(task)];
    const [x, y, toY] = [from.x + box.width, from.y + box.height / 2, to.y + box.height / 2];
    return <path d={`M${x} ${y}C${x + 20} ${y} ${x + 14} ${toY} ${to.x - 2} ${toY}m-5 -4l5 4l-5 4`} />;
  });
  const hidden = data.after.length + data.blocks.length + 1 - placed.size;
  return (
    <Card title="Dependencies" aside={hidden > 0 ? `${hidden} more are not drawn` : undefined}>
      <div class="graph">
        <svg width={(rows.size - 1) * box.stepX + box.width + 4} height={(most - 1) * box.stepY + box.height + 4}>
          {edges}
          {[...placed.values()].map((task) => (
            <GraphTask key={task.id} task={task} {...cornerOf(task)} isOwn={task.id === id} />
          ))}
        </svg>
      </div>
    </Card>
  );
}

function GraphTask({
  task: { id, title = id, state },
  x,
  y,
  isOwn,
}: {
  readonly task: Relative;
  readonly x: number;
  readonly y: number;
  readonly isOwn: boolean;
}) {
  return (
    <a href={linkTo('tasks', id)} class={toneOf(state)} aria-current={isOwn}>
      <title>{title}</title>
      <rect x={x} y={y} width={box.width} height={box.height} rx={8} />
      <text x={x + 12} y={y + 20}>
        {title.length > 22 ? `${title.slice(0, 21)}…` : title}
      </text>
      <text x={x + 12} y={y + 36} class="state">
        {spaced(state)}
      </text>
    </a>
  );
}
