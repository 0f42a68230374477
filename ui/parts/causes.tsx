import { useState } from 'preact/hooks';
import { withoutColours } from '../../src/contract/cause.ts';
import type { HistoryStats } from '../../src/contract/history-stats.ts';
import type { Task } from '../data/answers.ts';
import { canRetry } from '../data/changes.ts';
import { pagedIn } from '../data/paging.ts';
import { linkTo, linkToTasks } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import type { Filter } from '../data/search.ts';
import { failedStates, failuresIn } from '../data/stats.ts';
import { counted, number, shortId } from '../words.ts';
import { TaskActions } from './actions.tsx';
import { Ago, Card, Loaded, Text } from './basics.tsx';
import { List } from './list.tsx';

interface CausesProps {
  readonly stats: HistoryStats | undefined;
  /** Chooses the same tasks as the figures. */
  readonly filter: Filter;
  /** With `all`, they can be searched and paged. */
  readonly most?: number | 'all';
}

/** The failures by their causes. Each opens to the error and the stack of its newest task. */
export function Causes({ stats, filter, most = 5 }: CausesProps) {
  if (stats === undefined || stats.causes.length === 0) return null;
  const failures = failuresIn(stats.total);
  const shown = most === 'all' ? stats.causes : stats.causes.slice(0, most);
  const paged = pagedIn({ data: { items: shown } }, ({ cause, task }) => [cause, task], { size: 50 });
  const isEnd = most !== 'all' || paged.data?.cursor === undefined;
  const others = shown.reduce((left, { count }) => left - count, failures);
  const failed = { ...filter, state: failedStates };
  const listOf = (causes: readonly HistoryStats['causes'][number][]) => (
    <ul class="causes">
      {causes.map((each) => (
        <Cause key={each.cause} {...each} href={linkToTasks({ ...failed, cause: each.cause })} />
      ))}
    </ul>
  );
  return (
    <Card title="Errors by cause" aside={<a href={linkToTasks(failed)}>{counted(failures, 'failed task')}</a>}>
      {most === 'all' ? (
        <List of="causes" paged={paged}>
          {listOf}
        </List>
      ) : (
        listOf(shown)
      )}
      {isEnd && others > 0 && <p class="quiet">And {counted(others, 'task')} with other causes.</p>}
    </Card>
  );
}

function Cause({ cause, count, task, lastAt, href }: HistoryStats['causes'][number] & { readonly href: string }) {
  /** The task that was the newest when it was opened. It stays while a person reads. */
  const [example, setExample] = useState<string>();
  return (
    <li>
      <details onToggle={({ currentTarget }) => setExample(currentTarget.open ? task : undefined)}>
        <summary>
          <span class="pill bad">{number(count)} ×</span>
          <code class="value">{cause}</code>
          <span class="quiet">
            <Ago atMs={Date.parse(lastAt)} />
          </span>
        </summary>
        {example !== undefined && <Example id={example} href={href} />}
      </details>
    </li>
  );
}

function Example({ id, href }: { readonly id: string; readonly href: string }) {
  const read = useRead(id, () => get<Task>(taskPath(id)), { on: [] });
  return (
    <div class="example">
      <Loaded read={read}>{({ error, stack }) => <Fault error={error} stack={stack} />}</Loaded>
      <p class="quiet">
        From <a href={linkTo('tasks', id)}>{shortId(id)}</a> · <a href={href}>All tasks with this cause</a>
      </p>
      {read.data !== undefined && canRetry(read.data.state) && <TaskActions task={read.data} />}
    </div>
  );
}

/** An error with its stack. */
export const Fault = ({ error, stack }: Pick<Task, 'error' | 'stack'>) =>
  error === undefined ? null : (
    <div class="thrown">
      <Text value={withoutColours(error)} />
      {stack !== undefined && <Text value={withoutColours(stack)} />}
    </div>
  );
