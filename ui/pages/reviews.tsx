import type { OpenChange } from '../../src/contract/coding/reviews.ts';
import type { Gaps, Task } from '../data/answers.ts';
import { pagedIn } from '../data/paging.ts';
import { linkTo, place } from '../data/place.ts';
import { Reading, useRead, useReading } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { type Rivals, useRivals } from '../data/rivals.ts';
import { Card, Empty, GapNote, Heading, Loaded, Pill, Table } from '../parts/basics.tsx';
import { ChangeSize, ChangeView, RevisionNote, useChange } from '../parts/change.tsx';
import { Filters } from '../parts/filters.tsx';
import { LandApproved, LandingProgress } from '../parts/landing.tsx';
import { List } from '../parts/list.tsx';
import { counted, listed } from '../words.ts';

/** The reviews of others have no event. */
const openChanges = new Reading(() => get<{ items: OpenChange[]; isCut: boolean; gaps?: Gaps }>('/v1/changes'), {
  on: ['task', 'vote'],
  gapMs: 1000,
  againMs: ({ items }) => (items.length > 0 ? 5000 : undefined),
});

const needsReview = ({ stage }: OpenChange): boolean => stage === 'unreviewed' || stage === 'voting';
const groupOf = ({ batch, repository }: OpenChange): string => `${batch === undefined ? 'Single tasks' : `Batch ${batch}`} · ${repository}`;

export function Reviews() {
  const read = useReading(openChanges);
  const all = read.data?.items ?? [];
  const rivals = useRivals(all);
  const paged = pagedIn(read, ({ id, title, prompt, batch, repository, stage }) => [id, title, prompt, batch, repository, stage]);
  const first = paged.found.find(needsReview);
  const underWay = all.flatMap(({ stage, landing }) => (stage === 'landing' ? (landing?.id ?? []) : []));
  return (
    <>
      <Heading title="Reviews" lead={read.data && `${counted(all.filter(needsReview).length, 'change')} to review`}>
        {first !== undefined && (
          <a class="button" href={linkTo('reviews', first.id)} aria-keyshortcuts="n">
            Begin <kbd>n</kbd>
          </a>
        )}
      </Heading>
      {[...new Set([place.value.query['landing'], ...underWay])].map((id) => id && <LandingProgress key={id} id={id} />)}
      <Filters names={['search']} />
      <GapNote gaps={read.data?.gaps} />
      {read.data?.isCut && <p class="remark">Older changes may be missing here. The page of each batch has all its changes.</p>}
      <List
        of="open changes"
        paged={paged}
        empty={<Empty title="No open changes">A change of a coding agent is here until it is merged or rejected.</Empty>}
      >
        {(shown) =>
          [...new Set(shown.map(groupOf))].map((name) => (
            <Card key={name} title={name}>
              <Changes changes={shown.filter((change) => groupOf(change) === name)} rivals={rivals} />
              <LandApproved changes={paged.found.filter((change) => groupOf(change) === name)} />
            </Card>
          ))
        }
      </List>
    </>
  );
}

const Changes = ({ changes, rivals }: { readonly changes: readonly OpenChange[]; readonly rivals: Rivals | undefined }) => (
  <Table
    heads={['Change', 'Size', 'Conflicts', 'State']}
    items={changes}
    keyOf={({ id }) => id}
    cells={(change) => [
      <div class="name">
        <a href={linkTo('reviews', change.id)}>{change.prompt ?? change.id}</a>
        <span class="quiet">{[change.id, change.title, change.resolution && 'resolution'].filter(Boolean).join(' · ')}</span>
      </div>,
      <ChangeSize change={change.resolution ?? change} />,
      rivals?.has(change.id) === true ? <Conflicts id={change.id} rivals={rivals} /> : <span class="quiet">not compared</span>,
      <Pill state={change.stage} />,
    ]}
  />
);

function Conflicts({ id, rivals }: { readonly id: string; readonly rivals: Rivals | undefined }) {
  const others = rivals?.get(id) ?? [];
  return others.length === 0 ? null : (
    <p class="prose">
      <Pill state="conflicts" /> with {listed(others.map((other) => other.id))} in{' '}
      {listed([...new Set(others.flatMap(({ paths }) => paths))])}
    </p>
  );
}

/** One change of the queue. A verdict leads on to the next change, and after the last one back to the list. */
export function ReviewPage({ id }: { readonly id: string }) {
  const all = useReading(openChanges).data?.items ?? [];
  const rivals = useRivals(all);
  const task = useRead(id, () => get<Task>(taskPath(id)), { on: [] });
  const read = useChange(id);
  const next = linkTo('reviews', all.slice(all.findIndex((each) => each.id === id) + 1).find(needsReview)?.id);
  const goOn = (): void => void (place.value.id === id && (location.hash = next));
  const keys = (
    <span class="keys">
      <kbd>a</kbd> approve <kbd>c</kbd> ask for changes, and <kbd>Ctrl</kbd>+<kbd>Enter</kbd> to send
    </span>
  );
  return (
    <>
      <Heading title={id} lead={may('approve') ? keys : undefined} back="Reviews">
        <a class="button" href={next} aria-keyshortcuts="n">
          Next <kbd>n</kbd>
        </a>
      </Heading>
      <Conflicts id={id} rivals={rivals} />
      {task.data !== undefined && <RevisionNote task={task.data} />}
      <Loaded read={task}>
        {(found) => <Loaded read={read}>{(change) => <ChangeView task={found} change={change} onReviewed={goOn} />}</Loaded>}
      </Loaded>
    </>
  );
}
