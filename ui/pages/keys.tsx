import type { Key, Page } from '../data/answers.ts';
import { linkTo, linkWith, place } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { windowSize } from '../data/readings.ts';
import { get } from '../data/request.ts';
import { Card, Empty, Heading, Loaded, Pager, Table, Text } from '../parts/basics.tsx';
import { Filters } from '../parts/filters.tsx';
import { Locks } from '../parts/locks.tsx';
import { counted, number } from '../words.ts';

export function Keys() {
  const { prefix = '', cursor } = place.value.query;
  const read = useRead(JSON.stringify([prefix, cursor]), () => get<Page<Key>>('/v1/kv', { prefix, cursor, limit: windowSize }), {
    on: ['key'],
    gapMs: 1000,
  });
  const folders = new Set(read.data?.items.flatMap(({ key }) => /^[^/]{0,40}\//.exec(key.slice(prefix.length)) ?? []));
  return (
    <>
      <Heading title="Keys" lead="The version of a key is the log index of its last write." />
      <Filters names={['prefix']} />
      {folders.size > 0 && (
        <nav class="chips" aria-label="Prefixes">
          {[...folders].slice(0, 20).map((folder) => (
            <a href={linkWith({ prefix: prefix + folder })}>{folder}</a>
          ))}
        </nav>
      )}
      <Locks prefix={prefix} />
      <section class="card">
        <Loaded read={read}>
          {(page) => (
            <>
              {page.items.length > 0 ? (
                <Table
                  heads={['Key', 'Value', 'Version']}
                  items={page.items}
                  keyOf={({ key }) => key}
                  cells={({ key, value, version }) => [
                    <div class="name">
                      <a href={linkTo('keys', key)}>{key}</a>
                    </div>,
                    <code class="value">{value.slice(0, 200)}</code>,
                    number(version),
                  ]}
                />
              ) : prefix === '' && cursor === undefined ? (
                <Empty title="No keys yet" command="quorate kv put greeting hello">
                  Agents share notes and settings as keys.
                </Empty>
              ) : (
                <Empty title="No such keys" />
              )}
              <Pager page={page} />
            </>
          )}
        </Loaded>
      </section>
    </>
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
