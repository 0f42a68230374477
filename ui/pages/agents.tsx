import { drawWork, type WorkBar } from '../../sim/picture/timeline.ts';
import type { Agent } from '../data/answers.ts';
import { journal } from '../data/journal.ts';
import { usePaged } from '../data/paging.ts';
import { filtersIn, linkTo, linkToTasks, pairsIn } from '../data/place.ts';
import { isUnknown, useRead, useReading } from '../data/reading.ts';
import { held, nameOf } from '../data/readings.ts';
import { change, get } from '../data/request.ts';
import { nowMs } from '../data/stream.ts';
import { Action, Actions } from '../parts/actions.tsx';
import { Unknown } from '../parts/activity.tsx';
import { AgentLink, Card, Facts, Heading, Loaded, NoAgents, Pill, Table } from '../parts/basics.tsx';
import { Filters } from '../parts/filters.tsx';
import { isBlank, List } from '../parts/list.tsx';
import { Legend, Picture } from '../parts/picture.tsx';
import { TaskTable } from '../parts/task-table.tsx';
import { clock, counted, date, duration, elapsed } from '../words.ts';

const maxLanes = 20;
/** Suspicions come from gossip, and have no events. */
const occasions = { on: ['agent', 'task', 'breaker', 'links'], gapMs: 1000, againMs: () => 5000 } as const;

const statusOf = ({ status, rest }: Agent): string => (status === 'available' && rest !== undefined ? 'resting' : status);

/** Those of `quorate agent query`. */
const filterNames = ['search', 'all', 'any', 'none', 'where', 'swarm', 'status'];

export function Agents() {
  const filter = filtersIn(filterNames);
  const paged = usePaged<Agent>({ path: '/v1/agents', filter: { ...filter, where: pairsIn(filter['where']) }, ...occasions });
  return (
    <>
      <Heading title="Agents" />
      <Filters names={filterNames} />
      <Lanes names={paged.data?.items.map(({ id }) => id) ?? []} />
      <Card title="Registered">
        <List of="agents" paged={paged} empty={<NoAgents />}>
          {(items) => (
            <Table
              heads={['Agent', 'Status', 'Holds', 'Capabilities', 'Node', 'Last heard']}
              items={items}
              keyOf={({ id }) => id}
              cells={cellsOf}
            />
          )}
        </List>
      </Card>
      <Reservations />
    </>
  );
}

const cellsOf = (agent: Agent) => [
  <div class="name">
    <a href={linkTo('agents', agent.id)}>{agent.id}</a>
    <span class="quiet">{doubtsAbout(agent)}</span>
  </div>,
  <Pill state={statusOf(agent)} />,
  `${agent.load ?? 0} of ${agent.concurrency}`,
  agent.capabilities.join(', '),
  nameOf(agent.node),
  heardOf(agent),
];

export function AgentPage({ id }: { readonly id: string }) {
  const path = `/v1/agents/${encodeURIComponent(id)}`;
  const read = useRead(id, () => get<Agent>(path), occasions);
  if (isUnknown(read)) return <Unknown name={id} why={read.error.message} back="Agents" filter={{ agent: id }} />;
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
          <Action label="End the rest" needs={['work']} run={() => change('POST', `${path}/wake`)} done={`${id} no longer rests.`} />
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
      <Card title="Tasks" aside={<a href={linkToTasks({ agent: id })}>Search them</a>}>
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
  const paged = usePaged<Reservation>({
    path: '/v1/reservations',
    filter: { agent, ...filtersIn(['search']) },
    name: 'files',
    on: ['reservation'],
  });
  return isBlank(paged) ? null : (
    <Card title="Reserved files">
      <List of="reserved files" paged={paged}>
        {(items) => (
          <Table
            heads={['Path', 'Agent', 'Why', 'Until']}
            items={items}
            keyOf={({ id }) => id}
            cells={({ path, agent: holder, why, until }) => [
              <code class="value">{path}</code>,
              <AgentLink id={holder} />,
              why && <span class="value">{why}</span>,
              clock(Date.parse(until)),
            ]}
          />
        )}
      </List>
    </Card>
  );
}

const heardOf = ({ lastSeenMs }: Agent): string => (lastSeenMs === null ? 'unknown here' : `${elapsed(lastSeenMs)} ago`);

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

/** The last hour, or as much of it as had work. An agent without work has no lane. */
function Lanes({ names }: { readonly names: readonly string[] }) {
  const tasks = useReading(held).data?.items ?? [];
  const toMs = nowMs.value + 1000;
  const bars = new Map<string, WorkBar[]>(names.map((name) => [name, []]));
  for (const bar of journal.attempts.values()) if (bar.toMs > toMs - 3_600_000) bars.get(bar.agent)?.push(bar);
  for (const { id, agent = '', assignedAt } of tasks)
    if (assignedAt !== undefined) bars.get(agent)?.push({ task: id, fromMs: Date.parse(assignedAt), toMs, outcome: 'running' });
  const all = [...bars].flatMap(([name, own]) => (own.length === 0 ? [] : { name, bars: own }));
  if (all.length === 0) return null;
  const lanes = all.slice(0, maxLanes);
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
