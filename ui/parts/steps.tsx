import { useRef } from 'preact/hooks';
import { stepsCapability } from '../../src/core/steps.ts';
import type { Task, TaskSteps } from '../data/answers.ts';
import { linkTo, linkWith, place } from '../data/place.ts';
import { type Read, useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { number, shortId, spaced } from '../words.ts';
import { shownTitle, Text, toneOf } from './basics.tsx';
import { Fault } from './causes.tsx';
import type { Lane } from './timeline.tsx';

/** The times of each child take a request. */
const maxTimedChildren = 50;

interface Logbook extends TaskSteps {
  readonly timed: ReadonlyMap<string, Task>;
}

/** The steps and the children of a task. Undefined if it has saved none. */
export function useLogbook({ id, requires }: Task): Read<Logbook | undefined> {
  const timed = useRef(new Map<string, Task>()).current;
  const hasSteps = requires.includes(stepsCapability);
  const load = async (): Promise<Logbook | undefined> => {
    if (!hasSteps) return undefined;
    const steps = await get<TaskSteps>(`${taskPath(id)}/steps`);
    for (const child of steps.children.slice(0, maxTimedChildren)) {
      // A child that can't be read is drawn without its times.
      const task = timed.get(child.id)?.state === 'succeeded' ? undefined : await get<Task>(taskPath(child.id)).catch(() => undefined);
      if (task !== undefined) timed.set(child.id, task);
    }
    return { ...steps, timed };
  };
  return useRead(`${hasSteps}`, load, { on: ['task', 'step'], gapMs: 1000 });
}

/** A lane for each step of these attempts, with those of its children below it. */
export function stepLanes(logbook: Logbook, isWithin: (fence: number) => boolean): readonly Lane[] {
  return logbook.items
    .filter(({ fence }) => isWithin(fence))
    .flatMap(({ name, kind, error, fence, startedAt: fromAt, endedAt: toAt }): Lane[] => {
      const tone = error !== undefined ? 'bad' : kind === 'run' || kind === 'spawn' ? 'good' : 'plain';
      const step = {
        name: error !== undefined ? `${name} · failed` : kind === 'run' ? name : `${name} · ${kind}`,
        href: linkWith({ fence: `${fence}`, step: name }),
        isCurrent: name === place.value.query['step'],
        bars: [{ fromAt, toAt, tone, about: `step ${name}` }],
      };
      return [{ ...step, depth: 1, fromAt, toAt }, ...childLanes(logbook, name, fromAt)];
    });
}

const childLanes = ({ children, timed }: Logbook, step: string, spawnedAt: string): readonly Lane[] =>
  children.filter(({ spawn }) => spawn === step).map((child) => childLane(child, timed.get(child.id), spawnedAt));

function childLane({ id, ended = 'unfinished' }: TaskSteps['children'][number], task: Task | undefined, spawnedAt: string): Lane {
  const state = task?.state ?? ended;
  const toAt = task === undefined ? spawnedAt : task.endedAt;
  return {
    name: `${shownTitle(task?.title) ?? task?.type ?? shortId(id)} · ${spaced(state)}`,
    href: linkTo('tasks', id),
    isCurrent: false,
    depth: 2,
    fromAt: spawnedAt,
    toAt,
    bars:
      task?.startedAt === undefined ? [] : [{ fromAt: task.startedAt, toAt, tone: toneOf(state), about: `child ${id}: ${spaced(state)}` }],
  };
}

/** A lane for each wait that has no outcome yet, with that of a call's child below it. */
export function waitLanes(logbook: Logbook, { endedAt: toAt }: Task): readonly Lane[] {
  return (logbook.waits ?? []).flatMap(({ name, kind, startedAt: fromAt }): Lane[] => {
    const bars = [{ fromAt, toAt, tone: 'warn', about: `open wait ${name}` }];
    const href = linkWith({ fence: undefined, step: name });
    return [{ name: `${name} · ${kind}`, href, isCurrent: false, depth: 1, fromAt, toAt, bars }, ...childLanes(logbook, name, fromAt)];
  });
}

/** Says what the timeline lacks, and shows the value of the step that the address names. */
export function StepDetails({ read: { data, error } }: { readonly read: Read<Logbook | undefined> }) {
  if (data === undefined) return error === undefined ? null : <p class="remark">Its steps can't be read: {error.message}</p>;
  const step = data.items.find(({ name }) => name === place.value.query['step']);
  return (
    <>
      {data.children.length > maxTimedChildren && (
        <p class="quiet">
          Times are drawn for the first {maxTimedChildren} of {number(data.children.length)} children.
        </p>
      )}
      {step !== undefined && <h3>Step {step.name}</h3>}
      {step !== undefined && (step.error === undefined ? <Text value={step.value} /> : <Fault error={step.error} />)}
    </>
  );
}
