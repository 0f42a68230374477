import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { pageText } from '../../src/core/unseen.ts';
import { cellOf } from '../../src/core/cell.ts';
import type { Status, Task, Vote } from '../data/answers.ts';
import { canCancel, canRetry, rerun, retryOrRerun } from '../data/changes.ts';
import { linkTo } from '../data/place.ts';
import { change, get, isReadOnly, Refusal, refusalOf, taskPath } from '../data/request.ts';
import { hasEnded } from '../data/search.ts';
import { tell } from '../data/stream.ts';
import { listed } from '../words.ts';
import { textIn } from './basics.tsx';

/** The result of the last action. Its form is often gone by then, so the page shows it. */
export const notice = signal('');

interface ActionProps<T> {
  /** The words of the button. */
  readonly label: string;
  readonly run: (text: string) => Promise<T>;
  /** The notice after it has worked. */
  readonly done: string | ((outcome: T) => string);
  /** Name of a field whose text `run` gets. */
  readonly field?: string;
  /** A question to confirm first, for an action that can't be undone. */
  readonly asks?: string;
  readonly isMain?: boolean;
  /** The key that presses the button. */
  readonly shortcut?: string | undefined;
}

export function Action<T>({ label, run, done, field, asks, isMain, shortcut }: ActionProps<T>) {
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState('');
  const act = async (text: string): Promise<void> => {
    if (isBusy || (asks !== undefined && !confirm(pageText(asks)))) return;
    setBusy(true);
    setProblem('');
    try {
      const outcome = await run(text);
      notice.value = typeof done === 'string' ? done : done(outcome);
    } catch (error) {
      const { status, message } = refusalOf(error);
      setProblem(status === 0 ? 'The node did not answer, so this may or may not have happened.' : message);
    }
    tell('action');
    setBusy(false);
  };
  return (
    <form
      class="action"
      onSubmit={(event) => {
        event.preventDefault();
        void act(textIn(new FormData(event.currentTarget), 'text'));
      }}
    >
      {field !== undefined && <input name="text" aria-label={field} placeholder={field} required autocomplete="off" />}
      <button type="submit" class={isMain ? 'main' : ''} aria-busy={isBusy} aria-keyshortcuts={shortcut}>
        {label}
      </button>
      {problem !== '' && <p role="alert">{problem}</p>}
    </form>
  );
}

export const Actions = ({ children }: { readonly children: ComponentChildren }) =>
  isReadOnly ? null : <div class="actions">{children}</div>;

export function GateActions({ task: { id, failedBefore = [] }, gate }: { readonly task: Task; readonly gate: string }) {
  const open = (isOpen: boolean) => () => change('POST', `${taskPath(id)}/gates/${gate}`, { open: isOpen });
  if (gate === 'agent')
    return (
      <Actions>
        <Action label="Answer" field="Your answer" run={(text) => answer(id, text)} done={`${id} is answered.`} isMain />
      </Actions>
    );
  return gate === 'approval' ? (
    <Actions>
      <Action label="Approve" run={open(true)} done={`${id} is approved.`} isMain />
      <Action label="Reject" run={open(false)} done={`${id} is rejected.`} />
    </Actions>
  ) : failedBefore.length === 0 ? null : (
    <Actions>
      <Action
        label="Go on without"
        run={open(true)}
        asks={`Let ${id} go on without ${failedBefore.join(', ')}? It still waits for its other predecessors.`}
        done={`${id} goes on without ${listed(failedBefore)}.`}
      />
    </Actions>
  );
}

/** Completes a question as an agent that exists only for this, like `quorate answer`. */
async function answer(id: string, result: string): Promise<void> {
  const { requires, swarm } = await get<Task>(taskPath(id));
  const path = `/v1/agents/person-${crypto.getRandomValues(new Uint32Array(1)).join('')}`;
  // An agent can take only the tasks of its own cell.
  const { cell } = await get<Status>('/v1/status');
  const place = cell === undefined ? '' : `?cell=${cellOf(id, cell.of)}`;
  const { generation } = await change<{ generation: number }>('PUT', path + place, {
    capabilities: requires,
    swarms: swarm === undefined ? [] : [swarm],
  });
  try {
    const { items } = await change<{ items: { fence: number }[] }>('POST', `${path}/claims`, { generation, task: id });
    if (items[0] === undefined) throw new Refusal(409, `${id} can't be answered now: it waits for something else, or has an answer`);
    await change('POST', `${taskPath(id)}/complete`, { fence: items[0].fence, result, usage: {} });
  } finally {
    await change('DELETE', path).catch(() => {});
  }
}

export function TaskActions({ task }: { readonly task: Task }) {
  const { id, state, fence, archived } = task;
  const path = taskPath(id);
  const isRetryable = canRetry(state) && (archived !== true || task.batch !== undefined);
  const runAgain = async (): Promise<void> => void (location.hash = linkTo('tasks', await rerun(task)));
  const handOver = (to: string) => change('POST', `${path}/release`, { fence, to: to.trim() });
  return (
    <Actions>
      {(state === 'running' || state === 'assigned') && (
        <Action label="Hand over" field="capability or agent:NAME" run={handOver} done={`${id} is handed over.`} />
      )}
      {isRetryable && <Action label="Retry" run={() => retryOrRerun(id)} done={`${id} is in its queue again.`} isMain />}
      {hasEnded(state) && !isRetryable && <Action label="Run again" run={runAgain} done={`A copy of ${id} is submitted.`} />}
      {canCancel(state) && (
        <Action label="Cancel" run={() => change('DELETE', path)} asks={`Cancel ${id}?`} done={`${id} is being cancelled.`} />
      )}
    </Actions>
  );
}

/** Pauses or resumes a batch, a queue or a schedule. */
export const PauseAction = ({
  name,
  isPaused,
  run,
}: {
  readonly name: string;
  readonly isPaused: boolean;
  readonly run: (verb: 'pause' | 'resume') => Promise<unknown>;
}) =>
  isPaused ? (
    <Action label="Resume" run={() => run('resume')} done={`${name} goes on.`} isMain />
  ) : (
    <Action label="Pause" run={() => run('pause')} done={`${name} is paused.`} />
  );

/** The node takes a ballot only with its operator's token. */
export const BallotActions = ({ vote: { id, options }, node }: { readonly vote: Vote; readonly node: string }) => (
  <Actions>
    {options.map((choice) => (
      <Action
        key={choice}
        label={`Vote ${choice}`}
        run={() => change('POST', `/v1/votes/${id}/ballots`, { choice })}
        asks={`Cast the ballot of ${node} for "${choice}"? It can't be changed.`}
        done={`The ballot of ${node} is cast.`}
      />
    ))}
  </Actions>
);
