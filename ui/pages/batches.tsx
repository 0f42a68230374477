import type { Batch } from '../data/answers.ts';
import { batchPath, changeRows, setBudget } from '../data/changes.ts';
import { usePaged } from '../data/paging.ts';
import { filtersIn, linkTo } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { change, get } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { failuresIn, useTrend } from '../data/stats.ts';
import { Action, Actions, PauseAction } from '../parts/actions.tsx';
import { Card, Empty, Facts, Heading, Loaded, Since, Text } from '../parts/basics.tsx';
import { BatchRows } from '../parts/batch-rows.tsx';
import { BatchShares, BatchState, BatchTable, FailedAttempts } from '../parts/batch-table.tsx';
import { Causes } from '../parts/causes.tsx';
import { Filters } from '../parts/filters.tsx';
import { List } from '../parts/list.tsx';
import { NewBatch, TrialNote } from '../parts/new-batch.tsx';
import { Trends } from '../parts/trends.tsx';
import { TrialEstimate } from '../parts/trial-estimate.tsx';
import { cost, counted, date, duration, number } from '../words.ts';

const pageSize = 64;
/** A pause has no event. */
const occasions = { on: ['task'], gapMs: 1000, againMs: () => 10_000 } as const;

export function Batches() {
  const paged = usePaged<Batch>({ path: '/v1/batches', filter: filtersIn(['search']), size: pageSize, ...occasions });
  const empty = (
    <Empty title="No batches" command="quorate task submit look --from customers.csv --id spring">
      Each row of a file becomes a task, and the results come back as a table.
    </Empty>
  );
  return (
    <>
      <Heading title="Batches" />
      {may('submit') && <NewBatch />}
      <Filters names={['search']} />
      <section class="card">
        <List of="batches" paged={paged} empty={empty}>
          {(items) => <BatchTable items={items} />}
        </List>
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
            <TrialNote batch={batch} />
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

const BatchActions = ({ batch: { id, state, paused, counts, budget } }: { readonly batch: Batch }) => (
  <Actions>
    {failuresIn(counts) > 0 && (
      <Action
        label="Retry failed rows"
        needs={['submit']}
        run={() => changeRows(`${batchPath(id)}/retry`)}
        done={(count) => `${counted(count, 'row')} retried.`}
      />
    )}
    {(state !== 'ended' || paused) && (
      <PauseAction name={`Batch ${id}`} needs={['submit']} isPaused={paused} run={(verb) => change('POST', `${batchPath(id)}/${verb}`)} />
    )}
    {state !== 'ended' && budget !== undefined && (
      <Action
        label="Set the budget"
        field="Budget in USD"
        needs={['approve']}
        run={(text) => setBudget(id, text)}
        done={`${id} has a new budget.`}
      />
    )}
    {state !== 'ended' && (
      <Action
        label="Cancel the rest"
        needs={['submit']}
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
