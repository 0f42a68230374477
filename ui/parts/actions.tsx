import { signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { cellOf } from '../../src/core/cell.ts';
import { pageText } from '../../src/core/text.ts';
import type { Status, Task, Vote } from '../data/answers.ts';
import { canCancel, canDismiss, canRetry, dismiss, rerun, retry } from '../data/changes.ts';
import { download } from '../data/download.ts';
import { linkTo } from '../data/place.ts';
import { change, get, Refusal, refusalOf, taskPath } from '../data/request.ts';
import { may, type Right } from '../data/rights.ts';
import { hasEnded } from '../data/search.ts';
import { tell } from '../data/stream.ts';
import { arrivedButton, isPausing, pauseActions } from '../gestures.ts';
import { listed } from '../words.ts';

/** The result of the last action. Its form is often gone by then, so the page shows it. */
export const notice = signal<{ readonly text: string; readonly isWarning?: boolean } | undefined>(undefined);

interface ActionProps<T> {
  /** The words of the button. */
  readonly label: string;
  /** Without these rights, there is no button. */
  readonly needs: readonly Right[];
  readonly run: (text: string) => Promise<T> | T;
  /** The notice after it has worked. */
  readonly done: string | ((outcome: T) => string);
  /** Name of a field whose text `run` gets. */
  readonly field?: string;
  /** A question to confirm first, for an action that can't be undone. */
  readonly asks?: string | undefined;
  readonly look?: 'main' | 'bare' | undefined;
  /** The key that presses the button. */
  readonly shortcut?: string | undefined;
}

type Phase = { readonly is: 'ready' } | { readonly is: 'running' } | { readonly is: 'refused'; readonly why: Refusal };

const textOf = ({ status, message }: Refusal): string =>
  status === 0 ? 'The node did not answer, so this may or may not have happened.' : message;

const warn = (text: string): void => void (notice.value = { text, isWarning: true });

/** The one way in which a page changes or saves something. */
export const Action = <T,>(props: ActionProps<T>) => (may(...props.needs) ? <ActionForm {...props} /> : null);

function ActionForm<T>({ label, run, done, field, asks, look, shortcut }: ActionProps<T>) {
  const phase = useSignal<Phase>({ is: 'ready' });
  const button = useRef<HTMLButtonElement>(null);
  const typed = useSignal('');
  const isPaused = (): boolean => isPausing.value || arrivedButton.value === button.current;
  // If another person was faster, the form goes. It must not take along the reason, or a text that was never sent.
  useLayoutEffect(() => {
    const { hash } = location;
    return () => {
      const last = phase.peek();
      if (location.hash !== hash) return;
      if (last.is === 'refused' && last.why.problem.code === 'wrong_state') warn(`${label}: ${last.why.message}`);
      else if (last.is === 'ready' && typed.peek() !== '') warn(`${label}: your text came too late, and was not sent: ${typed.peek()}`);
    };
  }, [location.hash]);
  const act = async (): Promise<void> => {
    if (phase.value.is === 'running' || isPaused()) return;
    const isConfirmed = asks === undefined || confirm(pageText(asks));
    pauseActions();
    if (!isConfirmed) return;
    phase.value = { is: 'running' };
    try {
      const outcome = await run(typed.value);
      notice.value = { text: typeof done === 'string' ? done : done(outcome) };
      typed.value = '';
      phase.value = { is: 'ready' };
    } catch (error) {
      const why = refusalOf(error);
      phase.value = { is: 'refused', why };
      if (button.current === null) warn(`${label}: ${textOf(why)}`);
    }
    pauseActions();
    tell('action');
  };
  return (
    <form
      class="action"
      onSubmit={(event) => {
        event.preventDefault();
        void act();
      }}
    >
      {field !== undefined && (
        <input
          aria-label={field}
          placeholder={field}
          required
          autocomplete="off"
          value={typed.value}
          onInput={({ currentTarget }) => (typed.value = currentTarget.value)}
        />
      )}
      <button
        ref={button}
        type="submit"
        class={look}
        aria-busy={phase.value.is === 'running'}
        aria-disabled={isPaused()}
        aria-keyshortcuts={shortcut}
      >
        {label}
      </button>
      {phase.value.is === 'refused' && <p role="alert">{textOf(phase.value.why)}</p>}
    </form>
  );
}

export const Actions = ({ children }: { readonly children: ComponentChildren }) => <div class="actions">{children}</div>;

/** Saves a file that the page already has. */
export const Download = ({
  label,
  name,
  content,
  look = 'bare',
}: Pick<ActionProps<void>, 'label' | 'look'> & { readonly name: string; readonly content: string | Blob }) => (
  <Action label={label} needs={[]} run={() => download(name, content)} done={`${name} is saved.`} look={look} />
);

/** The rights that open each gate. */
export const gateRights: Readonly<Record<string, readonly Right[]>> = {
  agent: ['work', 'approve'],
  approval: ['approve'],
  after: ['submit'],
};

export function GateActions({ task: { id, failedBefore = [] }, gate }: { readonly task: Task; readonly gate: string }) {
  const open = (isOpen: boolean) => () => change('POST', `${taskPath(id)}/gates/${gate}`, { open: isOpen });
  const needs = gateRights[gate] ?? [];
  if (gate === 'agent')
    return (
      <Actions>
        <Action label="Answer" needs={needs} field="Your answer" run={(text) => answer(id, text)} done={`${id} is answered.`} look="main" />
      </Actions>
    );
  return gate === 'approval' ? (
    <Actions>
      <Action label="Approve" needs={needs} run={open(true)} done={`${id} is approved.`} look="main" />
      <Action label="Reject" needs={needs} run={open(false)} done={`${id} is rejected.`} />
    </Actions>
  ) : failedBefore.length === 0 ? null : (
    <Actions>
      <Action
        label="Go on without"
        needs={needs}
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
    const claim = change<{ items: { fence: number }[] }>('POST', `${path}/claims`, { generation, task: id });
    const { items } = await claim.catch((error: unknown) => whyUnanswered(id, error));
    if (items[0] === undefined)
      return await whyUnanswered(id, new Refusal(409, `${id} can't be answered now: it waits for something else`));
    await change('POST', `${taskPath(id)}/complete`, { fence: items[0].fence, result, usage: {} });
  } finally {
    await change('DELETE', path).catch(() => {});
  }
}

/** @throws Refusal that says so if another answer was faster, and otherwise the error. */
async function whyUnanswered(id: string, error: unknown): Promise<never> {
  const { state } = await get<Task>(taskPath(id));
  if (state === 'pending' || state === 'blocked') throw error;
  const why = hasEnded(state) && state !== 'succeeded' ? `${id} is ${state}` : `someone else has answered ${id}`;
  throw new Refusal(409, `Your answer came too late: ${why}.`, { code: 'wrong_state' });
}

export function TaskActions({ task }: { readonly task: Task }) {
  const { id, state, fence, retriedAs } = task;
  const path = taskPath(id);
  const runAgain = async (): Promise<void> => void (location.hash = linkTo('tasks', await rerun(task)));
  const handOver = (to: string) => change('POST', `${path}/release`, { fence, to: to.trim() });
  return (
    <Actions>
      {(state === 'running' || state === 'assigned') && (
        <Action label="Hand over" needs={['work']} field="capability or agent:NAME" run={handOver} done={`${id} is handed over.`} />
      )}
      {canRetry(state) && retriedAs === undefined && (
        <Action label="Retry" needs={['submit']} run={() => retry(id)} done={(outcome) => `${id} is ${outcome}.`} look="main" />
      )}
      {canDismiss(task) && retriedAs === undefined && task.dismissed !== true && (
        <Action
          label="Dismiss"
          needs={['submit']}
          run={() => dismiss(id)}
          asks={`Dismiss ${id}? It no longer counts as failed.`}
          done={`${id} is dismissed.`}
        />
      )}
      {state === 'succeeded' && <Action label="Run again" needs={['submit']} run={runAgain} done={`A copy of ${id} is submitted.`} />}
      {canCancel(state) && (
        <Action
          label="Cancel"
          needs={['submit']}
          run={() => change('DELETE', path)}
          asks={`Cancel ${id}?`}
          done={`${id} is being cancelled.`}
        />
      )}
    </Actions>
  );
}

/** Pauses or resumes a batch, a queue or a schedule. */
export const PauseAction = ({
  name,
  needs,
  isPaused,
  run,
}: {
  readonly name: string;
  readonly needs: readonly Right[];
  readonly isPaused: boolean;
  readonly run: (verb: 'pause' | 'resume') => Promise<unknown>;
}) =>
  isPaused ? (
    <Action label="Resume" needs={needs} run={() => run('resume')} done={`${name} goes on.`} look="main" />
  ) : (
    <Action label="Pause" needs={needs} run={() => run('pause')} done={`${name} is paused.`} />
  );

/** The node takes a ballot only with its operator's token. */
export const BallotActions = ({ vote: { id, options }, node }: { readonly vote: Vote; readonly node: string }) => (
  <Actions>
    {options.map((choice) => (
      <Action
        key={choice}
        label={`Vote ${choice}`}
        needs={['operator']}
        run={() => change('POST', `/v1/votes/${id}/ballots`, { choice })}
        asks={`Cast the ballot of ${node} for "${choice}"? It can't be changed.`}
        done={`The ballot of ${node} is cast.`}
      />
    ))}
  </Actions>
);
