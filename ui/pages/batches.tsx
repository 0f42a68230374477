import type { Batch, Page } from '../data/answers.ts';
import { batchPath, changeRows } from '../data/changes.ts';
import { linkTo, place } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { change, get, isReadOnly } from '../data/request.ts';
import { failuresIn, useTrend } from '../data/stats.ts';
import { Action, Actions, PauseAction } from '../parts/actions.tsx';
import { Card, Empty, Facts, Heading, Loaded, Pager, Since, Text } from '../parts/basics.tsx';
import { BatchRows } from '../parts/batch-rows.tsx';
import { BatchShares, BatchState, BatchTable, FailedAttempts } from '../parts/batch-table.tsx';
import { Causes } from '../parts/causes.tsx';
import { NewBatch, TrialNote } from '../parts/new-batch.tsx';
import { Trends } from '../parts/trends.tsx';
import { TrialEstimate } from '../parts/trial-estimate.tsx';
import { cost, counted, date, duration, number } from '../words.ts';

const pageSize = 64;
/** A pause has no event. */
const occasions = { on: ['task'], gapMs: 1000, againMs: () => 10_000 } as const;

export function Batches() {
  const { cursor } = place.value.query;
  const read = useRead(cursor ?? '', () => get<Page<Batch>>('/v1/batches', { cursor, limit: pageSize }), occasions);
  return (
    <>
      <Heading title="Batches" />
      {!isReadOnly && <NewBatch />}
      <section class="card">
        <Loaded read={read}>
          {(page) =>
            page.items.length === 0 ? (
              <Empty title="No batches" command="quorate task submit look --from customers.csv --id spring">
                Each row of a file becomes a task, and the results come back as a table.
              </Empty>
            ) : (
              <>
                <BatchTable items={page.items} />
                <Pager page={page} />
              </>
            )
          }
        </Loaded>
      </section>
    </>
  );
}

export function BatchPage({ id }: { readonly id: string }) {
  const read = useRead(id, () => get<Batch>(batchPath(id)), occasions);
  return (
    <>
      <Heading title={id} lead={read.data && <BatchState batch={read.data} />} back="Batches">
        {read.data !== undefined && <BatchActions batch={read.data} />}
      </Heading>
      <Loaded read={read}>
        {(batch) => (
          <>
            <TrialEstimate batch={batch} />
            <TrialNote id={id} />
            <Summary batch={batch} />
            {batch.source !== undefined && (
              <p>
                <a class="button" href={linkTo('reviews')}>
                  Review and land the changes
                </a>
              </p>
            )}
            <BatchRows batch={batch} />
            <Details batch={batch} />
          </>
        )}
      </Loaded>
    </>
  );
}

const BatchActions = ({ batch: { id, state, paused, counts } }: { readonly batch: Batch }) => (
  <Actions>
    {failuresIn(counts) > 0 && (
      <Action
        label="Retry failed rows"
        run={() => changeRows(`${batchPath(id)}/retry`)}
        done={(count) => `${counted(count, 'row')} retried.`}
      />
    )}
    {(state !== 'ended' || paused) && (
      <PauseAction name={`Batch ${id}`} isPaused={paused} run={(verb) => change('POST', `${batchPath(id)}/${verb}`)} />
    )}
    {state !== 'ended' && (
      <Action
        label="Cancel the rest"
        run={() => changeRows(`${batchPath(id)}/cancel`)}
        asks={`Cancel all unfinished rows of ${id}?`}
        done={(count) => `${counted(count, 'row')} cancelled.`}
      />
    )}
  </Actions>
);

function Summary({ batch }: { readonly batch: Batch }) {
  const { type, queue, total, trialOf: all = total, submitted, counts, usage, createdAt, startAt, endedAt } = batch;
  const ended = submitted - counts.waiting - counts.running;
  return (
    <section class="card wide">
      <BatchShares batch={batch} />
      {batch.failedAttempts !== undefined && (
        <p>
          <FailedAttempts batch={batch} />
        </p>
      )}
      <Facts
        facts={{
          Ended: `${number(ended)} of ${counted(all, 'row')} · ${Math.floor((100 * ended) / Math.max(1, all))} %`,
          Cost: cost(usage),
          Models: batch.models?.join(', '),
          Budget: batch.budget && cost(batch.budget),
          Submitted: date(Date.parse(createdAt)),
          'Not before': startAt && date(Date.parse(startAt)),
          Elapsed: endedAt === undefined ? <Since at={createdAt} /> : duration(Date.parse(endedAt) - Date.parse(createdAt)),
          Type: type,
          Queue: <a href={linkTo('queues', queue)}>{queue}</a>,
        }}
      />
    </section>
  );
}

function Details({ batch: { id, prompt, createdAt, endedAt } }: { readonly batch: Batch }) {
  const trend = useTrend({ batch: id }, createdAt, endedAt);
  return (
    <>
      {prompt !== undefined && (
        <Card title="Prompt">
          <Text value={prompt} />
        </Card>
      )}
      <Trends read={trend} />
      <Causes stats={trend.data} filter={{ batch: id }} />
    </>
  );
}
