import type { Key } from '../data/answers.ts';
import { usePaged } from '../data/paging.ts';
import { filtersIn, linkTo, linkWith } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get } from '../data/request.ts';
import { Card, Empty, Heading, Loaded, Table, Text } from '../parts/basics.tsx';
import { Filters } from '../parts/filters.tsx';
import { isBlank, List } from '../parts/list.tsx';
import { Locks } from '../parts/locks.tsx';
import { counted, cut, number } from '../words.ts';

const filterNames = ['search', 'prefix'];
const foldersPerPage = 30;

export function Keys() {
  const filter = filtersIn(filterNames);
  const paged = usePaged<Key>({ path: '/v1/kv', filter, size: 200, on: ['key'], gapMs: 1000 });
  const empty = (
    <Empty title="No keys yet" command="quorate kv put greeting hello">
      Agents share notes and settings as keys.
    </Empty>
  );
  return (
    <>
      <Heading title="Keys" lead="The version of a key is the log index of its last write." />
      <Filters names={filterNames} />
      <Folders prefix={filter['prefix'] ?? ''} />
      <Locks filter={filter} />
      <section class="card">
        <List of="keys" paged={paged} empty={empty}>
          {(items) => <Table heads={['Key', 'Value', 'Version']} items={items} keyOf={({ key }) => key} cells={cellsOf} />}
        </List>
      </section>
    </>
  );
}

const cellsOf = ({ key, value, version }: Key) => [
  <div class="name">
    <a href={linkTo('keys', key)}>{key}</a>
  </div>,
  <code class="value">{cut(value)}</code>,
  number(version),
];

function Folders({ prefix }: { readonly prefix: string }) {
  const paged = usePaged<{ readonly name: string }>({
    path: '/v1/key-folders',
    filter: { prefix },
    size: foldersPerPage,
    name: 'folders',
    on: ['key'],
    gapMs: 3000,
  });
  const parentLength = prefix.lastIndexOf('/') + 1;
  return isBlank(paged) ? null : (
    <List of="folders" paged={paged}>
      {(items) => (
        <nav class="chips" aria-label="Prefixes">
          {items.map(({ name }) => (
            <a href={linkWith({ prefix: name })}>{cut(name.slice(parentLength), 40)}</a>
          ))}
        </nav>
      )}
    </List>
  );
}

export function KeyPage({ id }: { readonly id: string }) {
  const read = useRead(id, () => get<Key>(`/v1/kv/${encodeURIComponent(id)}`), { on: ['key'], gapMs: 1000 });
  return (
    <>
      <Heading title={id} back="Keys" />
      <Card title="Value" aside={read.data && `version ${number(read.data.version)} · ${counted(read.data.value.length, 'character')}`}>
        <Loaded read={read}>{({ value }) => <Text value={value} />}</Loaded>
      </Card>
    </>
  );
}
