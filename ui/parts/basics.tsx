import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { promptLineOf } from '../../src/core/prompt-line.ts';
import type { Gaps, Task } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import type { Read } from '../data/reading.ts';
import { connection, nowMs } from '../data/stream.ts';
import { ago, date, elapsed, shortId, spaced } from '../words.ts';

interface Parent {
  readonly children?: ComponentChildren;
}

export type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'plain';

const statesByTone = {
  good: ['succeeded', 'available', 'decided', 'healed', 'leader', 'approve', 'active', 'passed', 'approved', 'merged'],
  busy: ['assigned', 'running', 'busy', 'healing', 'submitting', 'voting', 'changes_requested', 'landing', 'checking', 'revising'],
  warn: [
    'retry_wait',
    'cancelling',
    'draining',
    'resting',
    'suspect',
    'open',
    'no_consensus',
    'disputed',
    'no_changes',
    'reject',
    'paused',
    'held_up',
    'missing',
    'conflicts',
    'unapproved',
  ],
  bad: ['dead', 'expired', 'down', 'not_heard', 'not_healed', 'failed', 'rejected'],
};

export const toneOf = (state: string): string => Object.entries(statesByTone).find(([, states]) => states.includes(state))?.[0] ?? 'plain';

export const Pill = ({ state }: { readonly state: string }) => <span class={`pill ${toneOf(state)}`}>{spaced(state)}</span>;

export const Brand = ({ href }: { readonly href: string }) => (
  <a class="brand" href={href}>
    <svg viewBox="0 0 24 24" aria-hidden="true">
      <circle cx="12" cy="6" r="5" />
      <circle cx="5.5" cy="17.5" r="5" />
      <circle cx="18.5" cy="17.5" r="5" opacity="0.35" />
    </svg>
    Quorate
  </a>
);

/** The top of a page. `back` names the page that lists such things. */
export function Heading({
  title,
  lead,
  back,
  children,
}: Parent & { readonly title: string; readonly lead?: ComponentChildren; readonly back?: string }) {
  return (
    <div class="heading">
      <div>
        {back !== undefined && (
          <a class="back" href={linkTo(back.toLowerCase())}>
            ← {back}
          </a>
        )}
        <h1>{title}</h1>
        {lead !== undefined && <p class="lead">{lead}</p>}
      </div>
      {children}
    </div>
  );
}

export const Card = ({ title, aside, children }: Parent & { readonly title: string; readonly aside?: ComponentChildren }) => (
  <section class="card">
    <header>
      <h2>{title}</h2>
      {aside !== undefined && <div class="quiet">{aside}</div>}
    </header>
    {children}
  </section>
);

/** Says why there is nothing, and which command changes that. */
export const Empty = ({ title, command, children }: Parent & { readonly title: string; readonly command?: string }) => (
  <div class="empty">
    <p class="strong">{title}</p>
    {children !== undefined && <p class="quiet">{children}</p>}
    {command !== undefined && <Command text={command} />}
  </div>
);

export function Command({ text }: { readonly text: string }) {
  const [copied, setCopied] = useState<string>();
  // Browsers have no clipboard for pages without TLS, except on loopback.
  const copy = (): void =>
    void navigator.clipboard.writeText(text).then(
      () => setCopied(text),
      () => {},
    );
  return (
    <div class="command">
      <code>{text}</code>
      {isSecureContext && (
        <button type="button" class="bare" onClick={copy} onBlur={() => setCopied(undefined)}>
          {copied === text ? 'Copied' : 'Copy'}
        </button>
      )}
    </div>
  );
}

/** Shows an answer, or why there is none. */
export function Loaded<T>({
  read: { data, error },
  children,
}: {
  readonly read: Read<T>;
  readonly children: (data: T) => ComponentChildren;
}) {
  if (data !== undefined)
    return (
      <>
        {/* Without a connection, a banner says so for the whole page. */}
        {error !== undefined && connection.value.state === 'live' && <p class="remark">This may be out of date: {error.message}</p>}
        {children(data)}
      </>
    );
  return (
    <>
      <GapNote gaps={error?.problem.gaps} />
      <p class="empty quiet">
        {error !== undefined ? error.message : connection.value.state === 'lost' ? 'This is shown when the node is back.' : 'Loading…'}
      </p>
    </>
  );
}

/** Gaps that a note names. */
const maxGaps = 3;

/** Says of which times the history lacks records. */
export function GapNote({ gaps = [] }: { readonly gaps: Gaps }) {
  const times = [...new Set(gaps.map(({ from, to }) => `${date(Date.parse(from))} to ${date(Date.parse(to))}`))];
  return times.length === 0 ? null : (
    <p class="remark">
      <b>The history has {times.length === 1 ? 'a gap' : `${times.length} gaps`}.</b> This may lack what happened from{' '}
      {times.slice(0, maxGaps).join(', and from ')}
      {times.length > maxGaps ? ', and at other times.' : '.'}
    </p>
  );
}

/** A table. On a phone, each row becomes a card whose cells are named by their heads. */
export function Table<T>(props: {
  readonly heads: readonly string[];
  readonly items: readonly T[];
  readonly keyOf: (item: T) => string;
  readonly cells: (item: T) => readonly ComponentChildren[];
}) {
  const { heads, items, keyOf, cells } = props;
  return (
    <table>
      <thead>
        <tr>
          {heads.map((head) => (
            <th scope="col">{head}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {items.map((item) => (
          <tr key={keyOf(item)} data-item>
            {cells(item).map((cell, i) => (
              <td data-head={heads[i]}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Names and values; those without a value are left out. */
export const Facts = ({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }) => (
  <dl class="facts">
    {Object.entries(facts).map(
      ([name, value]) =>
        value !== undefined &&
        value !== false &&
        value !== '' && (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ),
    )}
  </dl>
);

/** Text of any length, or JSON. It scrolls, so a keyboard must be able to reach it. */
export const Text = ({ value }: { readonly value: unknown }) => (
  <pre tabIndex={0}>{typeof value === 'string' ? value : JSON.stringify(value, null, 2)}</pre>
);

export function textIn(data: FormData, name: string): string {
  const value = data.get(name);
  return typeof value === 'string' ? value : '';
}

// Components of their own, so that the clock renders nothing else again.
export const Since = ({ at }: { readonly at: string | undefined }) => (
  <span class="figure">{at === undefined ? '' : elapsed(nowMs.value - Date.parse(at))}</span>
);
export const Ago = ({ atMs }: { readonly atMs: number }) => (
  <span class="figure" title={date(atMs)}>
    {ago(nowMs.value - atMs)}
  </span>
);

export const AgentLink = ({ id }: { readonly id: string | undefined }) =>
  id === undefined ? null : <a href={linkTo('agents', id)}>{id}</a>;

/** A link with a blank title could not be seen. */
export const shownTitle = (title: string | undefined): string | undefined => (title?.trim() === '' ? undefined : title);

export const TaskName = ({
  task: { id, title, type, payload },
}: {
  readonly task: Pick<Task, 'id' | 'title' | 'type'> & { readonly payload?: unknown };
}) => (
  <div class="name">
    <a href={linkTo('tasks', id)}>{shownTitle(title) ?? shortId(id)}</a>
    <span class="quiet">{[title !== undefined && shortId(id), type, promptLineOf(payload, 80)].filter(Boolean).join(' · ')}</span>
  </div>
);

/** Progress from 0 to 1 is a bar. Agents may also report any other number. */
export function Progress({ task: { progress, note } }: { readonly task: Task }) {
  const isShare = progress !== undefined && progress >= 0 && progress <= 1;
  return progress === undefined && note === undefined ? null : (
    <div class="progress">
      {isShare && <progress value={progress} aria-label="Progress" />}
      <span class="quiet">
        {[isShare ? `${Math.round(progress * 100)} %` : progress, note].filter((part) => part !== undefined).join(' · ')}
      </span>
    </div>
  );
}

export const firstTask = `quorate task submit greet --payload '"hello"'`;

export const NoAgents = () => (
  <Empty title="No agent has joined yet" command="quorate agent run --id worker-1 --exec cat">
    An agent claims tasks and works on them. Start one in a terminal.
  </Empty>
);
