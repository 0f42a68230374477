import type { Task } from '../data/answers.ts';
import { linkTo, linkToTasks } from '../data/place.ts';
import { useReading } from '../data/reading.ts';
import { agents, countIn, held, heldStates, queues, status, waiting } from '../data/readings.ts';
import { connection, reach } from '../data/stream.ts';
import { AgentLink, Card, Empty, firstTask, Loaded, NoAgents, Progress, Since, Table, TaskName } from '../parts/basics.tsx';
import { Charts } from '../parts/charts.tsx';
import { healthOf } from '../parts/health.ts';
import { keyOfWaiting, MoreNeeds, Need, useNeeds, VoteNeed, WaitingNeed } from '../parts/needs.tsx';
import { News } from '../parts/news.tsx';
import { cost, counted, number } from '../words.ts';

const maxNeeds = 5;
const maxWorking = 50;

export const Now = () => (
  <>
    <News />
    <Health />
    <Needs />
    <Working />
    <Charts />
  </>
);

function Health() {
  const own = useReading(status).data;
  const isLost = connection.value.state === 'lost';
  const { tone, title, detail } = isLost
    ? { tone: 'plain', title: 'The state of the cluster is unknown.', detail: 'The other nodes may be working as usual.' }
    : own === undefined || reach.value === undefined
      ? { tone: 'plain', title: 'Asking the node…', detail: 'This takes a moment.' }
      : healthOf(reach.value, own);
  return (
    <div class={`health ${tone}`} aria-live="polite">
      <h2>{title}</h2>
      <p class="quiet">
        {detail} {tone !== 'good' && tone !== 'plain' && <a href={linkTo('cluster')}>See the cluster</a>}
      </p>
    </div>
  );
}

function Needs() {
  const { items, open, count } = useNeeds();
  const dead = countIn(useReading(queues).data, ['dead']);
  const isSplit = reach.value !== undefined && reach.value.class !== 'none' && reach.value.state !== 'healthy';
  const isCut = items.length > maxNeeds || open.length > maxNeeds;
  return (
    <Card title="Needs you" aside={isCut ? <a href={linkTo('decisions')}>All {number(count)}</a> : undefined}>
      {count === 0 && dead === 0 && !isSplit ? (
        <Loaded read={waiting.read.value}>
          {() => <p class="quiet">Nothing. Approvals, questions, reviews, votes and splits will show up here.</p>}
        </Loaded>
      ) : (
        <ul class="needs">
          {isSplit && (
            <Need
              label="Split"
              title="Some nodes are lost or cut off"
              href={linkTo('splits')}
              about="The cluster heals by itself when they are back."
            />
          )}
          {items.slice(0, maxNeeds).map((item) => (
            <WaitingNeed key={keyOfWaiting(item)} item={item} />
          ))}
          {open.slice(0, maxNeeds).map((vote) => (
            <VoteNeed key={vote.id} vote={vote} />
          ))}
          {dead > 0 && (
            <Need
              label="Dead"
              title={counted(dead, 'dead task')}
              href="#/tasks?state=dead"
              about="No attempt is left. A retry puts such a task in its queue again."
            />
          )}
        </ul>
      )}
      <MoreNeeds />
    </Card>
  );
}

function Working() {
  const read = useReading(held);
  const page = useReading(agents).data;
  const all = useReading(queues).data;
  const count = countIn(all, heldStates);
  const pending = countIn(all, ['pending']);
  const up = page?.items.filter((agent) => agent.status !== 'down') ?? [];
  const more = page?.cursor === undefined ? '' : 'at least ';
  const aside = (
    <a href={linkTo('agents')}>{`${more}${counted(up.length, 'agent')}, ${number(up.filter(({ load }) => load === 0).length)} idle`}</a>
  );
  return (
    <Card title="Working now" aside={up.length === 0 ? undefined : aside}>
      <Loaded read={read}>
        {({ items }) =>
          items.length > 0 ? (
            <WorkTable
              tasks={items.toSorted((a, b) => (a.agent ?? '').localeCompare(b.agent ?? '', 'en', { numeric: true })).slice(0, maxWorking)}
            />
          ) : page?.items.length === 0 ? (
            <NoAgents />
          ) : page === undefined || all === undefined ? (
            <Empty title="No agent works" />
          ) : up.length === 0 && page.cursor === undefined ? (
            <Empty title="All agents are down">{pending > 0 && `With ${counted(pending, 'task')} pending.`}</Empty>
          ) : pending > 0 ? (
            <Empty title={`No agent works, with ${counted(pending, 'task')} pending`}>
              The page of <a href={linkTo('tasks')}>each task</a> says why it waits.
            </Empty>
          ) : (
            <Empty title="The agents wait for work" command={firstTask}>
              Submit a task, and watch it here.
            </Empty>
          )
        }
      </Loaded>
      {count > maxWorking && (
        <p class="pager">
          <a href={linkToTasks({ state: heldStates.join() })}>All {number(count)} →</a>
        </p>
      )}
    </Card>
  );
}

const WorkTable = ({ tasks }: { readonly tasks: readonly Task[] }) => (
  <Table
    heads={['Task', 'Agent', 'Progress', 'Elapsed', 'Cost']}
    items={tasks}
    keyOf={({ id }) => id}
    cells={(task) => [
      <TaskName task={task} />,
      <AgentLink id={task.agent} />,
      <Progress task={task} />,
      <Since at={task.assignedAt} />,
      cost(task.usage),
    ]}
  />
);
