import { drawOwnSplit } from '../../sim/picture/split.ts';
import { leadersText, pauseScope } from '../../src/contract/split-words.ts';
import { conflictText } from '../../src/contract/vector-clocks.ts';
import type { Split, Splits as SplitList } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { splitOccasions } from '../data/readings.ts';
import { get } from '../data/request.ts';
import { nowMs, reach } from '../data/stream.ts';
import { Card, Empty, Facts, Heading, Loaded, Pill, Table } from '../parts/basics.tsx';
import { PagedTable } from '../parts/list.tsx';
import { Legend, Picture } from '../parts/picture.tsx';
import { counted, date, duration, number, sentence } from '../words.ts';

const classes: Readonly<Record<string, string>> = {
  none: 'Lost links',
  'node-loss': 'Lost nodes',
  partial: 'Partial split',
  simplex: 'One-way split',
  complete: 'Complete split',
  flapping: 'Flapping links',
};

/** A node keeps a hundred. */
const splitsPerPage = 10;

const titleOf = (split: Split): string => classes[split.class] ?? split.class;
const sidesOf = ({ sides }: Split): string => sides.map((side) => side.join(', ')).join('  |  ');
const stateOf = ({ endMs }: Split): string => (endMs === null ? 'not_healed' : 'healed');

export function Splits() {
  const read = useRead('', () => get<SplitList>('/v1/partition/history'), splitOccasions);
  return (
    <>
      <Heading
        title="Splits"
        lead={`Lost nodes and cut links that ${reach.value?.node ?? 'this node'} has seen since its start, and how they healed.`}
      />
      <Loaded read={read}>
        {({ items, sinceMs = 0 }) => {
          const [newest, ...older] = items.toReversed();
          return newest === undefined ? (
            <section class="card">
              <Empty title={`No split since ${date(sinceMs)}`} command="quorate dev partition 1">
                Cut a node of a development cluster off, and watch. Then run quorate dev heal.
              </Empty>
            </section>
          ) : (
            <>
              <SplitCards split={newest} />
              {older.length > 0 && (
                <Card title="Earlier">
                  <PagedTable
                    of="splits"
                    size={splitsPerPage}
                    textsOf={(split) => [split.id, titleOf(split), sidesOf(split)]}
                    heads={['Split', 'Began', 'Lasted', 'Requeued']}
                    items={older}
                    keyOf={({ id }) => id}
                    cells={(split) => [
                      <div class="name">
                        <a href={linkTo('splits', split.id)}>{titleOf(split)}</a>
                        <span class="quiet">{sidesOf(split)}</span>
                      </div>,
                      date(split.startMs),
                      split.endMs === null ? '' : duration(split.endMs - split.startMs),
                      split.report?.tasks.requeued,
                    ]}
                  />
                </Card>
              )}
            </>
          );
        }}
      </Loaded>
    </>
  );
}

export function SplitPage({ id }: { readonly id: string }) {
  const read = useRead(id, () => get<SplitList>('/v1/partition/history'), { on: ['partition', 'links'] });
  return (
    <>
      <Heading title={`Split ${id}`} back="Splits" />
      <Loaded read={read}>
        {({ items }) => {
          const split = items.find((each) => each.id === id);
          return split ? (
            <SplitCards split={split} />
          ) : (
            <Empty title="This node knows no such split">Each node numbers its own, and forgets them when it stops.</Empty>
          );
        }}
      </Loaded>
    </>
  );
}

function SplitCards({ split }: { readonly split: Split }) {
  const { node = '', rows = [] } = reach.value ?? {};
  const { startMs, detectedMs, writesPausedMs = 0, happenings, omitted, report } = split;
  const endMs = split.endMs ?? Math.max(startMs, nowMs.value);
  const names = rows.map((row) => row.node);
  return (
    <>
      <Card title={titleOf(split)} aside={<Pill state={stateOf(split)} />}>
        <div class="wide">
          <Facts
            facts={{
              Sides: sidesOf(split),
              Began: date(startMs),
              'Noticed after': detectedMs !== null && duration(detectedMs),
              Lasted: duration(endMs - startMs),
              'Writes paused': writesPausedMs === 0 ? 'no' : `${duration(writesPausedMs)} ${pauseScope(happenings)}`,
            }}
          />
        </div>
        <Picture draw={(width) => drawOwnSplit(split, node, names, endMs, width)} />
        <Legend signs={{ running: 'leads; a colour for each term', dots: 'has lost a link' }} />
        {omitted > 0 && <p class="quiet">The picture lacks the last {counted(omitted, 'event')}, which the node has not kept.</p>}
      </Card>
      {report !== null && <Report report={report} />}
    </>
  );
}

function Report({ report }: { readonly report: NonNullable<Split['report']> }) {
  const { raft, tasks, gossip, bft, notes, discarded, durationMs } = report;
  return (
    <Card title="Heal report" aside={`whole ${duration(durationMs)} after the first link was back`}>
      <div class="wide">
        <Facts
          facts={{
            Leader: leadersText(report),
            Log: `${counted(raft.caughtUpEntries, 'entry', 'entries')} caught up, ${number(raft.truncated.length)} truncated`,
            Snapshots: raft.snapshots > 0 && `${number(raft.snapshots)} installed`,
            'Late results': tasks.orphanResults > 0 && number(tasks.orphanResults),
            Tasks: `${number(tasks.requeued)} requeued, ${counted(tasks.kept, 'lease')} kept, ${number(tasks.fenced.length)} fenced`,
            Gossip: `${number(gossip.merged)} merged, ${counted(gossip.conflicts.length, 'conflict')}`,
            Votes: `${number(bft.resumed)} resumed, ${number(bft.decided)} decided, ${number(bft.expired)} expired`,
          }}
        />
      </div>
      {tasks.fenced.length > 0 && (
        <Table
          heads={['Fenced task', 'Went to', 'Fence']}
          items={tasks.fenced}
          keyOf={({ task, oldFence }) => `${task} ${oldFence}`}
          cells={({ task, agent, oldFence, newFence }) => [
            <a href={linkTo('tasks', task)}>{task}</a>,
            agent || 'its queue',
            `${oldFence} → ${newFence}`,
          ]}
        />
      )}
      {gossip.conflicts.length > 0 && (
        <details open={gossip.conflicts.length <= 10}>
          <summary>Concurrent writes</summary>
          {gossip.conflicts.map((conflict) => (
            <p>{sentence(conflictText(conflict))}</p>
          ))}
        </details>
      )}
      {[...notes, ...discarded].map((note) => (
        <p class="quiet">{note}</p>
      ))}
    </Card>
  );
}
