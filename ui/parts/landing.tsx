import { useState } from 'preact/hooks';
import { hasEndedUnconfirmed } from '../../src/contract/coding/landing-end.ts';
import type { LandingItem } from '../../src/contract/coding/landing.ts';
import type { OpenChange } from '../../src/contract/coding/reviews.ts';
import type { Task } from '../data/answers.ts';
import { canRetry } from '../data/changes.ts';
import { linkTo, linkWith } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { change, get, Refusal, send, taskPath } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { counted, quoted, sentence } from '../words.ts';
import { Action, Actions, TaskActions } from './actions.tsx';
import { Card, Command, Loaded, Pill } from './basics.tsx';
import { PagedTable } from './list.tsx';
import { nameKey } from './review.tsx';

/** In `localStorage`. */
const targetKey = 'quorate.target';

/** Lands exactly the approved ones among these changes. */
export function LandApproved({ changes }: { readonly changes: readonly OpenChange[] }) {
  const [target, setTarget] = useState(localStorage.getItem(targetKey) ?? 'main');
  const tasks = changes.filter(({ stage }) => stage === 'approved').map(({ id }) => id);
  const onto = target.trim();
  const land = async (): Promise<void> => {
    if (tasks.length === 0) throw new Refusal(400, 'Approve a change first.');
    const by = localStorage.getItem(nameKey)?.trim() || undefined;
    const { id } = await change<{ id?: string }>('POST', '/v1/landings', { tasks, onto, by });
    localStorage.setItem(targetKey, onto);
    location.hash = linkWith({ landing: id });
  };
  const question = tasks.length > 0 && { asks: `Land ${counted(tasks.length, 'change')} onto ${onto}?` };
  return !may('approve') ? null : (
    <Actions>
      <label>
        Target <input size={12} value={target} onInput={({ currentTarget }) => setTarget(currentTarget.value)} />
      </label>
      <Action
        label="Land approved"
        needs={['approve']}
        run={land}
        done="The landing is submitted."
        look={tasks.length > 0 ? 'main' : undefined}
        {...question}
      />
    </Actions>
  );
}

async function readLanding(id: string) {
  const task = await get<Task>(taskPath(id));
  const landing: { onto: string; items: LandingItem[] } = await (await send(`${taskPath(id)}/landing`)).json();
  return { task, ...landing };
}

export function LandingProgress({ id }: { readonly id: string }) {
  // The notes of a landing have no events.
  const read = useRead(id, () => readLanding(id), { on: [], againMs: ({ task }) => (task.endedAt === undefined ? 1000 : undefined) });
  return (
    <Card title="Landing" aside={<a href={linkTo('tasks', id)}>{id}</a>}>
      <Loaded read={read}>
        {({ task, onto, items }) => {
          const ownBranch = items.find((item) => item.ownBranch !== undefined)?.ownBranch;
          const obstacle =
            task.state === 'succeeded' ? undefined : (task.waitsFor?.find(({ gate }) => gate !== 'wait')?.detail ?? task.error);
          // The branch may then lack the changes, or fail the check.
          const isUnconfirmed = task.endedAt !== undefined && hasEndedUnconfirmed(task.state, items, task.error);
          return (
            <>
              <p>
                <Pill state={task.state} /> {items.filter(({ state }) => state === 'merged').length} of {items.length}{' '}
                {isUnconfirmed ? 'were merged earlier into' : 'landed on'} {ownBranch ?? onto}. {obstacle && sentence(obstacle)}
              </p>
              {canRetry(task.state) && <TaskActions task={task} />}
              <PagedTable
                of="changes"
                textsOf={(item) => [item.task, item.state]}
                heads={['Change', 'State', 'Detail']}
                items={items}
                keyOf={(item) => item.id}
                cells={(item) => [
                  <a href={linkTo('tasks', item.task)}>{item.task}</a>,
                  <Pill state={item.state} />,
                  <span class="prose">{item.detail}</span>,
                ]}
              />
              {ownBranch !== undefined && !isUnconfirmed && (
                <>
                  <p class="quiet">To take them, run this on {onto} in the worker's checkout:</p>
                  <Command text={`git merge --ff-only ${quoted(`refs/heads/${ownBranch}`)}`} />
                </>
              )}
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}
