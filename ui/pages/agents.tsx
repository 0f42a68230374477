import { drawWork, type WorkBar } from '../../sim/picture/timeline.ts';
import type { Agent, Page } from '../data/answers.ts';
import { journal } from '../data/journal.ts';
import { linkTo, place } from '../data/place.ts';
import { useRead, useReading } from '../data/reading.ts';
import { held, nameOf, windowSize } from '../data/readings.ts';
import { change, get } from '../data/request.ts';
import { nowMs } from '../data/stream.ts';
import { Action, Actions } from '../parts/actions.tsx';
import { AgentLink, Card, Facts, Heading, Loaded, NoAgents, Pager, Pill, Table } from '../parts/basics.tsx';
import { Legend, Picture } from '../parts/picture.tsx';
import { TaskTable } from '../parts/task-table.tsx';
import { clock, counted, date, duration, elapsed } from '../words.ts';

const maxLanes = 40;
/** Suspicions come from gossip, and have no events. */
const occasions = { on: ['agent', 'task', 'breaker', 'links'], gapMs: 1000, againMs: () => 5000 } as const;

const statusOf = ({ status, rest }: Agent): string => (status === 'available' && rest !== undefined ? 'resting' : status);

export function Agents() {
  const { cursor = '' } = place.value.query;
  const read = useRead(cursor, () => get<Page<Agent>>('/v1/agents', { cursor, limit: windowSize }), occasions);
  return (
    <>
      <Heading title="Agents" />
      <Loaded read={read}>
        {(page) =>
          page.items.length === 0 ? (
            <section class="card">
              <NoAgents />
            </section>
          ) : (
            <>
              <Lanes names={page.items.map(({ id }) => id)} />
              <Reservations />
              <Card title="Registered">
                <Table
                  heads={['Agent', 'Status', 'Holds', 'Capabilities', 'Node', 'Last heard']}
                  items={page.items}
                  keyOf={({ id }) => id}
                  cells={(agent) => [
                    <div class="name">
                      <a href={linkTo('agents', agent.id)}>{agent.id}</a>
                      <span class="quiet">{doubtsAbout(agent)}</span>
                    </div>,
                    <Pill state={statusOf(agent)} />,
                    `${agent.load ?? 0} of ${agent.concurrency}`,
                    agent.capabilities.join(', '),
                    nameOf(agent.node),
                    heardOf(agent),
                  ]}
                />
                <Pager page={page} />
              </Card>
            </>
          )
        }
      </Loaded>
    </>
  );
}

export function AgentPage({ id }: { readonly id: string }) {
  const path = `/v1/agents/${encodeURIComponent(id)}`;
  const read = useRead(id, () => get<Agent>(path), occasions);
  const lead = read.data && (
    <>
      <Pill state={statusOf(read.data)} /> {doubtsAbout(read.data)}
    </>
  );
  return (
    <>
      <Heading title={id} lead={lead} back="Agents" />
      {read.data?.rest !== undefined && (
        <Actions>
          <Action label="End the rest" run={() => change('POST', `${path}/wake`)} done={`${id} no longer rests.`} />
        </Actions>
      )}
      <div class="sides">
        <div>
          <Lanes names={[id]} />
          <Reservations agent={id} />
        </div>
        <Card title="Details">
          <Loaded read={read}>
            {(agent) => (
              <Facts
                facts={{
                  Holds: `${agent.load ?? 0} of ${agent.concurrency}`,
                  Capabilities: agent.capabilities.join(', '),
                  Swarms: agent.swarms.join(', '),
                  Queues: agent.queues?.join(', '),
                  Account: agent.account,
                  Group: agent.group && `${agent.group} (${agent.role ?? 'member'})`,
                  Node: nameOf(agent.node),
                  'Last heard': heardOf(agent),
                  'Down after': `${duration(agent.ttlMs)} of silence`,
                  Generation: agent.generation,
                  Labels: pairsText(agent.labels),
                  Values: pairsText(agent.values),
                }}
              />
            )}
          </Loaded>
        </Card>
      </div>
      <Card title="Tasks">
        <TaskTable filter={{ agent: id }} />
      </Card>
    </>
  );
}

interface Reservation {
  readonly id: string;
  readonly path: string;
  readonly agent: string;
  readonly until: string;
  readonly why?: string;
}

function Reservations({ agent }: { readonly agent?: string }) {
  const { data } = useRead('', () => get<Page<Reservation>>('/v1/reservations', { agent, limit: windowSize }), { on: ['reservation'] });
  return data === undefined || data.items.length === 0 ? null : (
    <Card title="Reserved files" aside={data.cursor === undefined ? undefined : `the first ${windowSize}`}>
      <Table
        heads={['Path', 'Agent', 'Why', 'Until']}
        items={data.items}
        keyOf={({ id }) => id}
        cells={({ path, agent: holder, why, until }) => [
          <code class="value">{path}</code>,
          <AgentLink id={holder} />,
          why && <span class="value">{why}</span>,
          clock(Date.parse(until)),
        ]}
      />
    </Card>
  );
}

const heardOf = ({ lastSeenMs }: Agent): string => (lastSeenMs === null ? '' : `${elapsed(lastSeenMs)} ago`);

/** The evidence for a suspicion, and the state of a breaker. */
function doubtsAbout({ evidence, breaker, rest }: Agent): string {
  const { noticedBy = null, silenceMs = null, boundMs = 0, measure } = evidence ?? {};
  const silence = silenceMs === null ? 'silence' : `${duration(silenceMs)} of silence`;
  // With `log`, the silence is that of the node which serves this page, and may count only from its start.
  const found = measure === 'log' ? 'marked it down' : `noticed ${silence}`;
  return [
    evidence && `${noticedBy === null ? 'A node' : nameOf(noticedBy)} ${found}; the bound is ${duration(boundMs)} (${measure}).`,
    rest &&
      `It rests ${rest.account === undefined ? '' : `with account ${rest.account} `}until ${date(Date.parse(rest.until))}: ${rest.reason}`,
    breaker && breaker.state !== 'closed' && `Its breaker is ${breaker.state} after ${counted(breaker.failures, 'failure')}.`,
  ]
    .filter(Boolean)
    .join(' ');
}

/** The last hour, or as much of it as had work. */
function Lanes({ names }: { readonly names: readonly string[] }) {
  const tasks = useReading(held).data?.items ?? [];
  const toMs = nowMs.value + 1000;
  const bars = new Map<string, WorkBar[]>(names.map((name) => [name, []]));
  for (const bar of journal.attempts.values()) if (bar.toMs > toMs - 3_600_000) bars.get(bar.agent)?.push(bar);
  for (const { id, agent = '', assignedAt } of tasks)
    if (assignedAt !== undefined) bars.get(agent)?.push({ task: id, fromMs: Date.parse(assignedAt), toMs, outcome: 'running' });
  const all = [...bars].map(([name, own]) => ({ name, bars: own }));
  // If there are too many, idle agents give way.
  const lanes = (all.length > maxLanes ? all.toSorted((a, b) => Math.sign(b.bars.length) - Math.sign(a.bars.length)) : all).slice(
    0,
    maxLanes,
  );
  const firstMs = lanes.flatMap((lane) => lane.bars).reduce((least, { fromMs }) => Math.min(least, fromMs), toMs);
  const spanMs = 60_000 * ([1, 2, 3, 5, 10, 15, 30].find((minutes) => toMs - minutes * 60_000 <= firstMs) ?? 60);
  const span = spanMs === 60_000 ? 'the last minute' : `the last ${spanMs / 60_000} minutes`;
  return (
    <Card title="Work" aside={all.length > maxLanes ? `${span}, ${maxLanes} of ${all.length} agents` : span}>
      <Picture draw={(width) => drawWork(lanes, { fromMs: toMs - spanMs, toMs, width, time: clock })} />
      <Legend signs={{ running: 'running', success: 'succeeded', failure: 'failed', other: 'returned' }} />
    </Card>
  );
}

const pairsText = (pairs: Readonly<Record<string, string>> = {}): string =>
  Object.entries(pairs)
    .map(([name, value]) => `${name}=${value}`)
    .join(', ');
