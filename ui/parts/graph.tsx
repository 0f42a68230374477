import type { Task } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { spaced } from '../words.ts';
import { Card, toneOf } from './basics.tsx';

type Relative = Pick<Task, 'id' | 'state' | 'title'>;
type Edge = { readonly from: string; readonly to: string };
type Placed = Relative & { readonly x: number; readonly y: number };

/** Tasks that are drawn on each side, the nearest first. */
const maxRelatives = 16;
const box = { width: 168, height: 46, stepX: 208, stepY: 56 };

/** Predecessors to the left, successors to the right. */
export function Graph({ id }: { readonly id: string }) {
  const { data } = useRead(
    id,
    () => get<{ task: Relative; after: Relative[]; blocks: Relative[]; edges: Edge[] }>(`${taskPath(id)}/tree`),
    {
      on: ['task'],
      gapMs: 1000,
    },
  );
  if (data === undefined || data.after.length + data.blocks.length === 0) return null;
  const placed = placesOf([data.task, ...data.after.slice(0, maxRelatives), ...data.blocks.slice(0, maxRelatives)], data.edges);
  const corners = [...placed.values()];
  const edges = data.edges.map((edge) => {
    const [from, to] = [placed.get(edge.from), placed.get(edge.to)];
    return from && to && <path d={pathBetween(from, to)} />;
  });
  const hidden = data.after.length + data.blocks.length + 1 - placed.size;
  return (
    <Card title="Dependencies" aside={hidden > 0 ? `${hidden} more are not drawn` : undefined}>
      <div class="graph">
        <svg width={Math.max(...corners.map(({ x }) => x)) + box.width + 2} height={Math.max(...corners.map(({ y }) => y)) + box.stepY}>
          {edges}
          {corners.map((task) => (
            <GraphTask key={task.id} task={task} x={task.x} y={task.y} isOwn={task.id === id} />
          ))}
        </svg>
      </div>
    </Card>
  );
}

/** Puts each task one column after its last predecessor, so that all edges lead to the right. */
function placesOf(tasks: readonly Relative[], edges: readonly Edge[]): ReadonlyMap<string, Placed> {
  const drawn = new Set(tasks.map(({ id }) => id));
  const columns = new Map<string, number>();
  const columnOf = (id: string): number => {
    const column =
      columns.get(id) ?? Math.max(0, ...edges.flatMap(({ from, to }) => (to === id && drawn.has(from) ? columnOf(from) + 1 : [])));
    columns.set(id, column);
    return column;
  };
  const besideOf = (task: Relative) => tasks.filter(({ id }) => columnOf(id) === columnOf(task.id));
  const most = Math.max(...tasks.map((task) => besideOf(task).length));
  const rowOf = (task: Relative): number => besideOf(task).indexOf(task) + Math.floor((most - besideOf(task).length) / 2);
  return new Map(tasks.map((task) => [task.id, { ...task, x: columnOf(task.id) * box.stepX + 2, y: rowOf(task) * box.stepY + 2 }]));
}

/** An arrow. It passes other columns in the gap below its row, where no box hides it. */
function pathBetween(from: Placed, to: Placed): string {
  const [x, y, toY] = [from.x + box.width, from.y + box.height / 2, to.y + box.height / 2];
  const gap = box.stepX - box.width;
  const bend = (down: number): string => `c20 0 14 ${down} ${gap - 2} ${down}`;
  const [far, half] = [to.x - from.x > box.stepX, box.stepY / 2];
  return `M${x} ${y}${far ? `${bend(half)}H${to.x - gap}${bend(toY - y - half)}` : bend(toY - y)}m-5 -4l5 4l-5 4`;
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
