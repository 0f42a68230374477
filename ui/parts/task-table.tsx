import { shownAttempt } from '../../src/core/steps.ts';
import { useRef, useState } from 'preact/hooks';
import { withoutColours } from '../../src/contract/cause.ts';
import { repositoryAmong } from '../../src/core/source.ts';
import type { Listed, Task } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { type Filter, type Found, searchTasks, timeOfTask } from '../data/search.ts';
import { cut, duration, mainCost } from '../words.ts';
import { AgentLink, Ago, Empty, firstTask, GapNote, Loaded, Pill, Since, TaskName } from './basics.tsx';
import { SelectionTable } from './selection.tsx';

/** The newest tasks that meet a filter, from the state and the history. */
export const TaskTable = ({ filter }: { readonly filter: Filter }) => <Search key={JSON.stringify(filter)} filter={filter} />;

function Search({ filter }: { readonly filter: Filter }) {
  const [depth, setDepth] = useState(1);
  const read = useRead(`${depth}`, () => searchTasks(filter, depth), {
    on: ['task'],
    gapMs: 1000,
    againMs: ({ refusal }) => refusal && 5000,
  });
  // The rows stay while a deeper search is under way.
  const shown = useRef<Found | undefined>(undefined);
  shown.current = read.data ?? shown.current;
  return (
    <Loaded read={{ ...read, data: shown.current }}>
      {({ items, hasMore, gaps, refusal }) => (
        <>
          <GapNote gaps={gaps} />
          {refusal !== undefined && (
            <p class="remark">
              <b>The history was not searched:</b> {refusal.message}
            </p>
          )}
          {items.length > 0 ? (
            <SelectionTable
              heads={['Task', 'State', 'Agent', 'Queue', 'Attempts', 'Duration', 'Cost', 'Created or ended']}
              items={items}
              hasMore={hasMore}
              keyOf={({ id, createdIndex }) => `${id} ${createdIndex}`}
              cells={cellsOf}
            />
          ) : Object.values(filter).some((value) => value !== undefined) ? (
            <Empty title={hasMore ? 'No such tasks among the newest ones' : 'No such tasks'} />
          ) : (
            <Empty title="No tasks" command={firstTask}>
              A task waits in a queue until an agent claims it. Afterwards the history keeps it.
            </Empty>
          )}
          {hasMore && (
            <p class="pager">
              <button type="button" aria-busy={read.data === undefined} onClick={() => setDepth(depth + 1)}>
                Look further back
              </button>
            </p>
          )}
        </>
      )}
    </Loaded>
  );
}

/** A list of the history has no payloads, so this reads the prompt. */
function ArchivedChange({ task }: { readonly task: Listed }) {
  const whole = useRead(task.id, () => get<Task>(taskPath(task.id)), { on: [] }).data;
  return <TaskName task={whole?.createdIndex === task.createdIndex ? whole : task} />;
}

const cellsOf = (task: Listed) => [
  <div class="listed">
    {task.payload === undefined && repositoryAmong(task.requires ?? []) !== undefined ? (
      <ArchivedChange task={task} />
    ) : (
      <TaskName task={task} />
    )}
    {task.state === 'dead' && task.error !== undefined && <p class="value fault">{cut(withoutColours(task.error), 199)}</p>}
  </div>,
  <Pill state={task.state} />,
  <AgentLink id={task.agent} />,
  <a href={linkTo('queues', task.queue)}>{task.queue}</a>,
  shownAttempt(task) || '',
  task.durationMs === undefined ? (
    task.assignedAt && <Since at={task.assignedAt} />
  ) : (
    <span class="figure">{duration(task.durationMs)}</span>
  ),
  mainCost(task.spent),
  <Ago atMs={timeOfTask(task)} />,
];
