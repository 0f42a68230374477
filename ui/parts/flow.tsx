import type { Flow } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { counted, listed, shortId } from '../words.ts';
import { barOf } from './attempts.tsx';
import { Card, GapNote, shownTitle } from './basics.tsx';
import { Graph } from './graph.tsx';
import { Timeline } from './timeline.tsx';

/** The graph and the timeline of all tasks that are tied to this one. Nothing if it stands alone. */
export function TaskFlow({ id }: { readonly id: string }) {
  const { data, error } = useRead(id, () => get<Flow>(`${taskPath(id)}/flow`), { on: ['task'], gapMs: 2000 });
  if (data === undefined) return error === undefined ? null : <p class="remark">Its flow can't be read: {error.message}</p>;
  const { tasks, missing, isCut, gaps } = data;
  if (tasks.length + missing.length === 1) return null;
  const lanes = tasks.map((task) => ({
    name: shownTitle(task.title) ?? shortId(task.id),
    href: linkTo('tasks', task.id),
    isCurrent: task.id === id,
    fromAt: task.createdAt,
    toAt: task.endedAt,
    bars: task.attempts.map(barOf),
  }));
  return (
    <Card title="Flow" aside={`${isCut ? 'the nearest ' : ''}${counted(tasks.length, 'task')}`}>
      <GapNote gaps={gaps} />
      {missing.length > 0 && <p class="remark">No longer kept, and so not drawn: {listed(missing)}.</p>}
      <h3>Dependencies</h3>
      <Graph flow={data} id={id} />
      <h3>Timeline</h3>
      <Timeline lanes={lanes} />
    </Card>
  );
}
