import { agreedText } from '../../src/contract/agreement.ts';
import type { Task } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { cost } from '../words.ts';
import { AgentLink, Card, Pill, Table } from './basics.tsx';

/** The runners of a race that are still kept; none for any other task. */
export function useRunners({ runners = [] }: Task): readonly Task[] {
  const load = () => Promise.allSettled(runners.map((id) => get<Task>(taskPath(id))));
  const { data = [] } = useRead(runners.join(), load, { on: ['task'], gapMs: 1000 });
  return data.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
}

export const Race = ({ task, runners }: { readonly task: Task; readonly runners: readonly Task[] }) =>
  runners.length === 0 ? null : (
    <Card title="Race" aside={task.agreed === undefined ? task.winner && `won by ${task.winner}` : `the answer of ${agreedText(task)}`}>
      <Table
        heads={['Runner', 'State', 'Agent', 'Cost']}
        items={runners}
        keyOf={({ id }) => id}
        cells={({ id, state, agent, spent }) => [
          <a href={linkTo('tasks', id)}>{id}</a>,
          <Pill state={state} />,
          <AgentLink id={agent} />,
          cost(spent),
        ]}
      />
    </Card>
  );
