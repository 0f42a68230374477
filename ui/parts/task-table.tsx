import { shownAttempt } from '../../src/core/steps.ts';
import { useRef, useState } from 'preact/hooks';
import { withoutColours } from '../../src/contract/cause.ts';
import { repositoryAmong } from '../../src/core/source.ts';
import type { Listed, Task } from '../data/answers.ts';
import { linkTo, place } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { type Filter, type Found, searchTasks, timeOfTask } from '../data/search.ts';
import { cut, duration, mainCost } from '../words.ts';
import { AgentLink, Ago, Empty, firstTask, Pill, Since, TaskName } from './basics.tsx';
import { List } from './list.tsx';
import { SelectionTable } from './selection.tsx';

const cursorName = 'tasks-cursor';

/** The tasks that meet a filter, from the state and the history, the newest first. */
export function TaskTable({ filter }: { readonly filter: Filter }) {
  const cursor = place.value.query[cursorName];
  return <Search key={JSON.stringify([filter, cursor])} filter={filter} cursor={cursor} />;
}

function Search({ filter, cursor }: { readonly filter: Filter; readonly cursor: string | undefined }) {
  const [depth, setDepth] = useState(1);
  const read = useRead(`${depth}`, () => searchTasks(filter, cursor, depth), {
    on: ['task'],
    gapMs: 1000,
    againMs: ({ refusal }) => refusal && 5000,
  });
  // The rows stay while a deeper search is under way.
  const shown = useRef<Found | undefined>(undefined);
  const data = (shown.current = read.data ?? shown.current);
  const isCut = data?.isCut === true;
  const isFiltered = !isCut && Object.values(filter).some((value) => value !== undefined);
  const empty = isCut ? (
    <Empty title="No such tasks among the newest ones" />
  ) : (
    <Empty title="No tasks" command={firstTask}>
      A task waits in a queue until an agent claims it. Afterwards the history keeps it.
    </Empty>
  );
  return (
    <>
      {data?.refusal !== undefined && (
        <p class="remark">
          <b>The history was not searched:</b> {data.refusal.message}
        </p>
      )}
      <List of="tasks" paged={{ ...read, data, cursorName, isFiltered }} empty={empty}>
        {(items) => (
          <SelectionTable
            heads={['Task', 'State', 'Agent', 'Queue', 'Attempts', 'Duration', 'Cost', 'Created or ended']}
            items={items}
            hasMore={isCut || (data?.cursor ?? cursor) !== undefined}
            keyOf={({ id, createdIndex }) => `${id} ${createdIndex}`}
            cells={cellsOf}
          />
        )}
      </List>
      {isCut && (
        <p class="pager">
          <button type="button" aria-busy={read.data === undefined} onClick={() => setDepth(depth + 1)}>
            Look further back
          </button>
        </p>
      )}
    </>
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
  <Pill state={task.dismissed === true ? 'dismissed' : task.state} />,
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
