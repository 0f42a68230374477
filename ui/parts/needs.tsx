import type { ComponentChildren } from 'preact';
import type { Task, Vote, Waiting } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead, useReading } from '../data/reading.ts';
import { lacksBallot, votes, waiting } from '../data/readings.ts';
import { get, taskPath, withQuery } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { cut, number, sentence } from '../words.ts';
import { GateActions, gateRights } from './actions.tsx';
import { Command, shownTitle } from './basics.tsx';

const labels = {
  approval: 'Approval',
  agent: 'Question',
  agreement: 'No agreement',
  after: 'Stuck',
  budget: 'Budget',
  'task-budget': 'Budget',
  'batch-budget': 'Budget',
  batch: 'Failing base',
  outage: 'Outage',
  paused: 'Paused',
  rest: 'Resting',
  review: 'Review',
  landing: 'Red target',
  stall: 'Stalled',
};

/** Most characters of a payload in a list. */
const maxShown = 400;

/** All that waits for a person: items of `/v1/waiting`, and votes without this node's ballot. */
export function useNeeds(): { readonly items: readonly Waiting[]; readonly open: readonly Vote[]; readonly count: number } {
  const items = useReading(waiting).data?.items ?? [];
  const open = useReading(votes).data?.items.filter(lacksBallot) ?? [];
  return { items, open, count: items.length + open.length };
}

/** The node looks only at the oldest blocked tasks, and lists only so many. */
export function MoreNeeds() {
  const { items = [], cursor } = useReading(votes).data ?? {};
  return (
    <>
      {useReading(waiting).data?.isCut === true && (
        <p class="quiet">
          There may be more: too many tasks wait to look at them all. <a href="#/tasks?state=blocked">See the blocked tasks</a>
        </p>
      )}
      {cursor !== undefined && items.at(-1)?.state === 'open' && (
        <p class="quiet">There may be more: only the newest {items.length} open votes are counted.</p>
      )}
    </>
  );
}

/** Says what proves a decision: the log of one honest cluster, or a certificate that anyone can check. */
export const Proof = ({ isVote }: { readonly isVote: boolean }) => <span class="proof">proof: {isVote ? 'certificate' : 'log'}</span>;

export const Need = (props: {
  readonly label: string;
  readonly title: string;
  readonly href: string;
  readonly about: ComponentChildren;
  readonly children?: ComponentChildren;
}) => (
  <li class="need" data-item>
    <span class="pill warn">{props.label}</span>
    <div class="name">
      <a href={props.href}>{props.title}</a>
      <span class="quiet">{props.about}</span>
    </div>
    {props.children}
  </li>
);

export function WaitingNeed({ item }: { readonly item: Waiting }) {
  const { gate, queue, batch, task, agent, detail, next } = item;
  if (agent !== undefined) return <Need label={labels[gate]} title={agent} href={linkTo('agents', agent)} about={sentence(detail)} />;
  if (gate === 'review' || gate === 'landing') {
    const href = gate === 'review' ? linkTo('reviews', task) : withQuery(linkTo('reviews'), { landing: task });
    return (
      <Need label={labels[gate]} title={item.prompt ?? shownTitle(item.title) ?? `${task}`} href={href} about={`${task}: ${detail}`} />
    );
  }
  if (gate === 'agreement')
    return (
      <Need label={labels[gate]} title={shownTitle(item.title) ?? `${task}`} href={linkTo('tasks', task)} about={sentence(detail)}>
        <a class="button" href={linkTo('tasks', task)}>
          Compare the answers
        </a>
      </Need>
    );
  if (gate === 'stall')
    return <Need label={labels[gate]} title={shownTitle(item.title) ?? `${task}`} href={linkTo('tasks', task)} about={sentence(detail)} />;
  if (task !== undefined) return <TaskNeed item={item} id={task} />;
  const [title, href] = batch === undefined ? [`Queue ${queue}`, linkTo('queues', queue)] : [`Batch ${batch}`, linkTo('batches', batch)];
  return (
    <Need label={labels[gate]} title={title} href={href} about={sentence(detail)}>
      {next !== undefined && <Command text={next} />}
    </Need>
  );
}

/** The payload of the MCP tool `ask_vote` in words. Undefined for any other, so that no field is hidden. */
export function questionIn(payload: unknown, title: string | undefined): string | undefined {
  if (typeof payload !== 'object' || payload === null) return undefined;
  const { subject, details = '', options, from = '', ...others }: Record<string, unknown> = { ...payload };
  if (subject !== title || typeof details !== 'string' || typeof from !== 'string' || Object.keys(others).length > 0) return undefined;
  if (!Array.isArray(options) || !options.every((option) => typeof option === 'string')) return undefined;
  return [from && `${from} asks`, options.join(' or '), details].filter(Boolean).join(' · ');
}

/** Shows the payload too, because that is the question, or the thing that is approved. */
function TaskNeed({ item: { gate, title, detail, next }, id }: { readonly item: Waiting; readonly id: string }) {
  const task = useRead(id, () => get<Task>(taskPath(id)), { on: gate === 'after' ? ['task'] : [], gapMs: 1000 }).data;
  const isAsked = gate === 'approval' || gate === 'agent';
  const isVote = gate === 'approval' && task?.approval === 'vote';
  const payload = task?.payload ?? '';
  const question = gate === 'agent' ? questionIn(payload, title) : undefined;
  const text = question ?? (typeof payload === 'string' ? payload : JSON.stringify(payload));
  const isCut = text.length > maxShown;
  const about = (
    <>
      {!isAsked || text === '' ? sentence(detail) : <bdi class={gate === 'agent' ? 'prose' : undefined}>{cut(text, maxShown)}</bdi>}
      {task !== undefined && isAsked && <Proof isVote={isVote} />}
    </>
  );
  // No one should approve what they have seen only the beginning of.
  const actions =
    gate === 'approval' && isCut ? (
      <a class="button" href={linkTo('tasks', id)}>
        Read all {number(text.length)} characters
      </a>
    ) : (
      task && <GateActions task={task} gate={gate} />
    );
  return (
    <Need label={labels[gate]} title={shownTitle(title) ?? id} href={linkTo('tasks', id)} about={about}>
      {isVote || !may(...(gateRights[gate] ?? [])) || gate === 'task-budget'
        ? next !== undefined && <Command text={next} />
        : task !== undefined && actions}
    </Need>
  );
}

export function VoteNeed({ vote: { id, subject, kind, ballots, n, task, step } }: { readonly vote: Vote }) {
  const about = (
    <>
      {task !== undefined && <bdi>{`Task ${task} asks: ${step} · `}</bdi>}
      {kind} · {ballots.length} of {n} ballots are cast
      <Proof isVote />
    </>
  );
  return (
    <Need label="Vote" title={subject} href={linkTo('decisions', id)} about={about}>
      <a class="button" href={linkTo('decisions', id)}>
        See the vote
      </a>
    </Need>
  );
}

export const keyOfWaiting = ({ gate, queue, batch, task, agent }: Waiting): string => `${gate} ${queue} ${task ?? agent ?? batch}`;
