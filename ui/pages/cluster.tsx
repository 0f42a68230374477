import { drawMatrix } from '../../sim/picture/matrix.ts';
import { livesOf } from '../../sim/picture/seen-lives.ts';
import { drawLeaders } from '../../sim/picture/timeline.ts';
import type { Reach, Status } from '../data/answers.ts';
import { journal } from '../data/journal.ts';
import { logRows, outlines } from '../data/logs.ts';
import { useReading } from '../data/reading.ts';
import { hasTooFewVoters, splits, status } from '../data/readings.ts';
import { connection, nowMs, reach } from '../data/stream.ts';
import { Card, Facts, Heading, Loaded, Pill, Table } from '../parts/basics.tsx';
import { healthOf } from '../parts/health.ts';
import { Logs } from '../parts/logs.tsx';
import { Legend, Picture } from '../parts/picture.tsx';
import { bytes, clock, duration, number } from '../words.ts';

export function Cluster() {
  const read = useReading(status);
  const seen = reach.value;
  const health = read.data && seen && connection.value.state === 'live' ? healthOf(seen, read.data) : undefined;
  return (
    <>
      <Heading title="Cluster" lead={health && `${health.title} ${health.detail}`} />
      <Loaded read={read}>
        {(own) =>
          seen && (
            <>
              <div class={seen.rows.length > 9 ? 'stack' : 'pair'}>
                <Card title="Who hears whom" aside="rows hear columns">
                  <Picture draw={(width) => drawMatrix(seen.rows, width)} />
                  <Legend signs={{ hears: 'hears', deaf: 'does not hear', unknown: 'no news' }} />
                </Card>
                <Card title="Nodes">
                  <Nodes seen={seen} own={own} />
                </Card>
              </div>
              <NodeLogs seen={seen} />
              <Leaders seen={seen} />
              <Card title={`Disk and state of ${own.name}`} aside="each node shows its own">
                <div class="wide">
                  <Facts
                    facts={{
                      'Free on disk': `${bytes(own.disk.freeBytes)} (needs ${bytes(own.disk.neededBytes)})`,
                      Store: own.disk.damage ?? (own.lost === null ? 'no damage found' : `its ${own.lost} is lost`),
                      Writes: seen.raftOk ? 'a majority is connected' : 'no majority is connected',
                      Votes: hasTooFewVoters() ? 'need four voters' : seen.bftOk ? 'a quorum is connected' : 'no quorum is connected',
                      Release: `${own.version}, state version ${own.stateVersion}`,
                    }}
                  />
                </div>
              </Card>
            </>
          )
        }
      </Loaded>
    </>
  );
}

const NodeLogs = ({ seen }: { readonly seen: Reach }) => (
  <Loaded read={useReading(outlines)}>{({ items }) => <Logs rows={logRows(seen, items)} />}</Loaded>
);

/** The address of another node's dashboard. A member names its own, so it may be anything. */
export const dashboardOf = (http: string): string => (/^https?:\/\//.test(http) ? `${http}/ui/${location.hash}` : location.hash);

function Nodes({ seen: { node: self, rows }, own: { members } }: { readonly seen: Reach; readonly own: Status }) {
  const highest = Math.max(...rows.map(({ fresh, commitIndex }) => (fresh ? commitIndex : 0)));
  return (
    <Table
      heads={['Node', 'Role', 'Term', 'Committed']}
      items={rows}
      keyOf={({ node }) => node}
      cells={({ node, fresh, leader, term, commitIndex, evidence, reachedByOthers }) => {
        const { http = '', voter } = members.find(({ name }) => name === node) ?? {};
        const doubt = evidence && `suspected after ${duration(evidence.silenceMs)} of silence${reachedByOthers ? '; others reach it' : ''}`;
        const role = leader === node ? 'leader' : voter === false ? 'learner' : leader === undefined ? 'no_leader' : 'follower';
        const unknown = <span class="quiet">unknown</span>;
        return [
          <div class="name">
            {node === self ? <span class="strong">{node}</span> : <a href={dashboardOf(http)}>{node}</a>}
            <span class="quiet">{node === self ? 'serves this page' : (doubt ?? http)}</span>
          </div>,
          <Pill state={fresh ? role : 'not_heard'} />,
          fresh ? term : unknown,
          fresh ? (
            <span class="figure">
              {commitIndex < highest && <span class="quiet">{number(highest - commitIndex)} behind · </span>}
              {number(commitIndex)}
            </span>
          ) : (
            unknown
          ),
        ];
      }}
    />
  );
}

function Leaders({ seen: { node: own, rows } }: { readonly seen: Reach }) {
  const past = useReading(splits).data;
  const toMs = nowMs.value + 1000;
  const { terms, outages } = journal;
  const nodes = rows.map(({ node }) => node);
  const sinceMs = past?.sinceMs ?? toMs;
  const lives = livesOf({ own, nodes, terms, outages, splits: past?.items ?? [], sinceMs }, toMs - 3_600_000, toMs);
  return (
    <Card title="Leaders" aside={`as ${own} saw them, since ${clock(Math.max(lives.fromMs, sinceMs))}`}>
      <Picture draw={(width) => drawLeaders(lives, { fromMs: lives.fromMs, toMs, width, time: clock })} />
      <Legend
        signs={{ running: 'leads; a colour for each term', follows: 'follows', silent: 'not heard', cut: 'links cut', unknown: 'unknown' }}
      />
    </Card>
  );
}
