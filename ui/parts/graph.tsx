import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Flow } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { spaced } from '../words.ts';
import { toneOf } from './basics.tsx';

type Relative = Flow['tasks'][number];
type Placed = Relative & { readonly x: number; readonly y: number };

const box = { width: 168, height: 46, stepX: 208, stepY: 56 };

/** Predecessors to the left, successors to the right. It opens with the task of this id in sight. */
export function Graph({ flow, id }: { readonly flow: Flow; readonly id: string }) {
  const frame = useRef<HTMLDivElement>(null);
  const placed = placesOf(flow);
  const corners = [...placed.values()];
  useLayoutEffect(() => {
    const own = placed.get(id);
    const shown = frame.current;
    if (own && shown) shown.scrollTo(own.x - (shown.clientWidth - box.width) / 2, own.y - (shown.clientHeight - box.height) / 2);
  }, [id]);
  const edges = flow.edges.map((edge) => {
    const from = placed.get(edge.from);
    const to = placed.get(edge.to);
    return from && to && <path d={pathBetween(from, to)} />;
  });
  return (
    <div class="graph" ref={frame}>
      <svg width={Math.max(...corners.map(({ x }) => x)) + box.width + 2} height={Math.max(...corners.map(({ y }) => y)) + box.stepY}>
        {edges}
        {corners.map((task) => (
          <GraphTask key={task.id} task={task} x={task.x} y={task.y} isOwn={task.id === id} />
        ))}
      </svg>
    </div>
  );
}

/** Puts each task one column after its last predecessor, so that all edges lead to the right. */
function placesOf({ tasks, edges }: Flow): ReadonlyMap<string, Placed> {
  const before = new Map(tasks.map(({ id }) => [id, new Array<string>()]));
  for (const { from, to } of edges) before.get(to)?.push(from);
  const columnOf = new Map<string, number>();
  const columns: Relative[][] = [];
  // Each task comes after its predecessors.
  for (const task of tasks) {
    const column = Math.max(0, ...(before.get(task.id) ?? []).map((id) => 1 + (columnOf.get(id) ?? 0)));
    columnOf.set(task.id, column);
    (columns[column] ??= []).push(task);
  }
  const most = Math.max(...columns.map(({ length }) => length));
  const placed = new Map<string, Placed>();
  // Each column is spread over the whole height, in the order of its predecessors, so that edges stay short.
  const heightBefore = ({ id }: Relative): number => placed.get(before.get(id)?.[0] ?? '')?.y ?? 0;
  for (const [at, column] of columns.entries())
    for (const [place, task] of column.toSorted((a, b) => heightBefore(a) - heightBefore(b)).entries()) {
      const row = Math.floor(((place + 0.5) * most) / column.length - 0.5);
      placed.set(task.id, { ...task, x: at * box.stepX + 2, y: row * box.stepY + 2 });
    }
  return placed;
}

/** An arrow. It passes other columns in the gap below its row, where no box hides it. */
function pathBetween(from: Placed, to: Placed): string {
  const x = from.x + box.width;
  const y = from.y + box.height / 2;
  const toY = to.y + box.height / 2;
  const gap = box.stepX - box.width;
  const bend = (down: number): string => `c20 0 14 ${down} ${gap - 2} ${down}`;
  const far = to.x - from.x > box.stepX;
  const half = box.stepY / 2;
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
