import type { ComponentChildren } from 'preact';
import { type Paged, pagedIn } from '../data/paging.ts';
import { linkWith, place } from '../data/place.ts';
import { Empty, GapNote, Loaded, Table } from './basics.tsx';
import { Filters } from './filters.tsx';

interface ListProps<T> {
  /** The plural of its items, such as `agents`. */
  readonly of: string;
  readonly paged: Paged<T>;
  /** Shown if there are none at all. */
  readonly empty?: ComponentChildren;
  readonly children: (items: readonly T[]) => ComponentChildren;
}

/** One page of a list, with the links to the others. */
export function List<T>({ of, paged, empty, children }: ListProps<T>) {
  const { cursorName, isFiltered, isSearching = false } = paged;
  const { query } = place.value;
  const isFirst = query[cursorName] === undefined;
  const linkAt = (cursor: string | undefined): string => linkWith({ ...query, [cursorName]: cursor });
  const absence = isSearching ? 'Searching…' : !isFirst ? `No further ${of}` : isFiltered ? `No such ${of}` : undefined;
  return (
    <Loaded read={paged}>
      {({ items, cursor, gaps }) => (
        <>
          <GapNote gaps={gaps} />
          {items.length > 0 ? children(items) : absence === undefined ? (empty ?? <Empty title={`No ${of}`} />) : <Empty title={absence} />}
          {!isSearching && (!isFirst || cursor !== undefined) && (
            <nav class="pager" aria-label={`Pages of the ${of}`}>
              {!isFirst && <a href={linkAt(undefined)}>← First page</a>}
              {cursor !== undefined && <a href={linkAt(cursor)}>Next page →</a>}
            </nav>
          )}
        </>
      )}
    </Loaded>
  );
}

/** True if a list has nothing to show, and no earlier page. */
export const isBlank = ({ data, cursorName }: Paged<unknown>): boolean =>
  (data?.items.length ?? 0) === 0 && place.value.query[cursorName] === undefined;

type TableProps<T> = Parameters<typeof Table<T>>[0];

interface PagedTableProps<T> extends TableProps<T> {
  readonly of: string;
  readonly textsOf: (item: T) => readonly (string | undefined)[];
  readonly size?: number;
}

/** A table of items that the page has as a whole. It gets a search once it has several pages. */
export function PagedTable<T>({ of, textsOf, size = 100, ...table }: PagedTableProps<T>) {
  if (table.items.length <= size) return <Table {...table} />;
  return (
    <>
      <Filters names={['search']} />
      <List of={of} paged={pagedIn({ data: table }, textsOf, { size, name: of })}>
        {(items) => <Table {...table} items={items} />}
      </List>
    </>
  );
}
