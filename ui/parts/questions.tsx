import { stepsCapability } from '../../src/core/steps.ts';
import type { Task, TaskSteps, WaitingList } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { hasEnded } from '../data/search.ts';
import { shortId } from '../words.ts';
import { GateActions } from './actions.tsx';
import { Card, Text } from './basics.tsx';
import { questionIn } from './needs.tsx';

/** Limit of the questions that a task's page shows at once. The next ones follow as these are answered. */
const maxShown = 10;

const isOpenQuestion = ({ state, requires }: Task): boolean => state === 'pending' && requires.includes('person');

/** The questions among the unfinished children. */
async function questionsOf({ id, state, requires }: Task): Promise<readonly Task[]> {
  if (hasEnded(state) || !requires.includes(stepsCapability)) return [];
  const { children } = await get<TaskSteps>(`${taskPath(id)}/steps`);
  const open = new Set(children.filter(({ ended }) => ended === undefined).map((child) => child.id));
  if (open.size === 0) return [];
  const { items } = await get<WaitingList>('/v1/waiting');
  const ids = items.flatMap(({ gate, task = '' }) => (gate === 'agent' && open.has(task) ? task : []));
  return await Promise.all(ids.slice(0, maxShown).map((each) => get<Task>(taskPath(each))));
}

/** The question that a task is, or those that it has asked, each with a field for the answer. */
export function Questions({ task }: { readonly task: Task }) {
  const { data: asked = [] } = useRead(`${hasEnded(task.state)}`, () => questionsOf(task), { on: ['task'], gapMs: 1000 });
  return (
    <>
      {[task, ...asked].filter(isOpenQuestion).map((question) => (
        <Card
          key={question.id}
          title="Waits for the answer of a person"
          aside={question === task ? undefined : <a href={linkTo('tasks', question.id)}>{shortId(question.id)}</a>}
        >
          <Text value={questionIn(question.payload, question.title) ?? question.payload ?? question.title ?? question.type} />
          <GateActions task={question} gate="agent" />
        </Card>
      ))}
    </>
  );
}
