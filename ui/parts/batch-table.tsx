import { shownStateOf } from '../../src/contract/batch-state.ts';
import { shareText } from '../../src/table/trial.ts';
import type { Batch } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { failuresIn } from '../data/stats.ts';
import { counted, mainCost, shortId } from '../words.ts';
import { Ago, Pill, Table } from './basics.tsx';
import { Shares } from './shares.tsx';

export function BatchState({ batch }: { readonly batch: Batch }) {
  const { state, counts, total, trialOf = total } = batch;
  return <Pill state={state === 'ended' && counts.succeeded === trialOf ? 'succeeded' : shownStateOf(batch)} />;
}

export const BatchShares = ({ batch: { counts, total, submitted } }: { readonly batch: Batch }) => (
  <Shares counts={{ ...counts, failed: failuresIn(counts), waiting: counts.waiting + total - submitted }} />
);

/** Shows a fault that all rows meet, long before the first of them is dead. */
export const FailedAttempts = ({ batch: { failedAttempts, commonestError } }: { readonly batch: Batch }) =>
  failedAttempts === undefined ? null : (
    <span class="value fault">
      {counted(failedAttempts, 'failed attempt')}
      {commonestError !== undefined && `, most often: ${commonestError.error}`}
    </span>
  );

export const BatchTable = ({ items }: { readonly items: readonly Batch[] }) => (
  <Table
    heads={['Batch', 'State', 'Progress', 'Cost', 'Submitted']}
    items={items}
    keyOf={({ id }) => id}
    cells={(batch) => [
      <div class="name">
        <a href={linkTo('batches', batch.id)}>{shortId(batch.id)}</a>
        <span class="quiet">
          {batch.trialOf === undefined ? counted(batch.total, 'row') : `a trial of ${shareText(batch)}`} · {batch.type}
        </span>
        {batch.waitsFor?.map(({ detail }) => (
          <span class="value">{detail}</span>
        ))}
        {batch.state !== 'ended' && <FailedAttempts batch={batch} />}
      </div>,
      <BatchState batch={batch} />,
      <BatchShares batch={batch} />,
      mainCost(batch.usage),
      <Ago atMs={Date.parse(batch.createdAt)} />,
    ]}
  />
);
