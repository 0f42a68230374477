import { expect } from 'chai';
import { permitKey } from '../../src/core/permit.ts';
import * as fc from 'fast-check';
import { maxExpiredKeys, maxKeyLength } from '../../src/state/bounds.ts';
import type { Command } from '../../src/state/commands.ts';
import { KeyValue } from '../../src/state/key-value.ts';
import { ClusterState } from '../../src/state/state.ts';
import { encodeSessionCommand, refusalOfEncoded } from '../../src/wire/commands.ts';
import { Log } from '../support/state/log.ts';

const put = (key: string, value: string, ifVersion?: number): Command => ({ op: 'PutKey', key, value, ifVersion });
const remove = (key: string, ifVersion?: number): Command => ({ op: 'DeleteKey', key, ifVersion });

describe('tasks: keys', () => {
  it('the version of a key is the index of its last write', () => {
    const log = new Log();
    log.must(put('a', '1'));
    log.must(put('b', '1'));

    const value = log.must(put('a', '2'));

    expect(value).to.deep.equal({ kind: 'key', version: 3 });
    expect(log.state.keys.get('a')).to.deep.equal({ key: 'a', value: '2', version: 3 });
  });

  it('an expiry deletes only the version that it names, and only if that has a time to live', () => {
    const log = new Log();
    for (const key of ['due', 'written', 'kept']) log.must({ op: 'PutKey', key, value: '1', ifVersion: undefined, ttlMs: 1000 });
    log.must({ op: 'PutKey', key: 'written', value: '2', ifVersion: undefined, ttlMs: 2000 });
    log.must(put('kept', '2'));

    log.must({
      op: 'ExpireKeys',
      expired: [
        { key: 'due', version: 1 },
        { key: 'written', version: 2 },
        { key: 'kept', version: 5 },
      ],
    });

    for (const { keys } of [log.state, ClusterState.restore([...log.state.snapshot()])]) {
      expect([...keys]).to.deep.equal([
        { key: 'kept', value: '2', version: 5 },
        { key: 'written', value: '2', version: 4, ttlMs: 2000 },
      ]);
      expect([...keys.expiring.keys()]).to.deep.equal(['written']);
    }
  });

  it('a time to live needs state version 5', () => {
    const log = new Log();
    log.state = new ClusterState({}, 4);

    expect(log.refusal({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined, ttlMs: 1000 })).to.equal('upgrade_unfinished');
  });

  it('the most and longest keys fit into one expiry', () => {
    const expired = Array.from({ length: maxExpiredKeys }, () => ({ key: '€'.repeat(maxKeyLength), version: 2 ** 50 }));

    const bytes = encodeSessionCommand({ session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command: { op: 'ExpireKeys', expired } });

    expect(refusalOfEncoded(bytes)).to.equal(undefined);
  });

  it('a guarded write asks for the version it has seen, 0 for none, and is told the present one', () => {
    const log = new Log();

    const absent = log.apply(put('k', '1', 7));
    log.must(put('k', '1', 0));
    const present = log.apply(put('k', '2', 0));
    log.must(put('k', '3', 2));

    expect(!absent.ok && absent.failure).to.deep.include({ code: 'version_mismatch', data: { version: 0 } });
    expect(!present.ok && present.failure).to.deep.include({ code: 'version_mismatch', data: { version: 2 } });
    expect(log.state.keys.get('k')?.value).to.equal('3');
  });

  it('a delete says when there is nothing, and guards like a write', () => {
    const log = new Log();
    log.must(put('k', '1'));

    const missing = log.refusal(remove('other'));
    const missingGuarded = log.refusal(remove('other', 4));
    const stale = log.refusal(remove('k', 9));
    log.must(remove('k', 1));

    expect([missing, missingGuarded, stale]).to.deep.equal(['not_found', 'version_mismatch', 'version_mismatch']);
    expect(log.state.keys.size).to.equal(0);
    expect(log.events.at(-1)).to.deep.include({ kind: 'key', key: 'k', version: undefined });
  });

  it('takes the permit to restart also when it is full, from state version 9 on', () => {
    const outcomes = [8, 9].map((version) => {
      const log = new Log({ maxKeys: 1 }, version);
      log.must(put('a', ''));
      return log.apply(put(permitKey, '{}')).ok;
    });

    expect(outcomes).to.deep.equal([false, true]);
  });

  it('has room for so many keys and so much text, and writing over a key needs only what it grows by', () => {
    const log = new Log({ maxKeys: 2, maxKeyText: 10 });
    log.must(put('a', '1234'));
    log.must(put('b', '123'));

    const third = log.refusal(put('c', ''));
    const grown = log.refusal(put('b', '12345'));
    log.must(put('b', '1234'));
    log.must(remove('a'));
    log.must(put('c', ''));

    expect([third, grown]).to.deep.equal(['overloaded', 'overloaded']);
    expect(log.state.keys.text).to.equal(6);
  });

  describe('transactions', () => {
    const change = (key: string, fields: { value?: string; delete?: boolean; ifVersion?: number }) => ({
      key,
      value: undefined,
      delete: false,
      ifVersion: undefined,
      ...fields,
    });
    const transact = (...changes: ReturnType<typeof change>[]): Command => ({ op: 'TransactKeys', changes });

    it('write, delete and check several keys at one index', () => {
      const log = new Log();
      log.must(put('old', '1'));
      log.must(put('lock', 'me'));

      const value = log.must(
        transact(
          change('new', { value: '2', ifVersion: 0 }),
          change('old', { delete: true, ifVersion: 1 }),
          change('lock', { ifVersion: 2 }),
          change('never there', { delete: true }),
        ),
      );

      expect(value).to.deep.equal({ kind: 'key', version: 3 });
      expect([...log.state.keys]).to.deep.equal([
        { key: 'lock', value: 'me', version: 2 },
        { key: 'new', value: '2', version: 3 },
      ]);
      expect(log.events.slice(2)).to.deep.equal([
        { kind: 'key', index: 3, ts: log.ts, key: 'new', version: 3 },
        { kind: 'key', index: 3, ts: log.ts, key: 'old', version: undefined },
      ]);
    });

    it('change nothing if one version differs, and name that key', () => {
      const log = new Log();
      log.must(put('b', '1'));

      const stale = log.apply(transact(change('a', { value: '2' }), change('b', { value: '2', ifVersion: 7 })));

      expect(stale.ok ? undefined : stale.failure).to.deep.equal({
        code: 'version_mismatch',
        detail: 'b is at version 1',
        data: { key: 'b', version: 1 },
      });
      expect([...log.state.keys]).to.deep.equal([{ key: 'b', value: '1', version: 1 }]);
    });

    it('need room only for what they add in total', () => {
      const log = new Log({ maxKeys: 2, maxKeyText: 10 });
      log.must(put('a', '1234'));
      log.must(put('b', '1234'));

      const third = log.refusal(transact(change('a', { value: '' }), change('c', { value: '' })));
      const longer = log.refusal(transact(change('a', { value: '123' }), change('b', { value: '123456' })));
      log.must(transact(change('a', { delete: true }), change('c', { value: '1234' })));

      expect([third, longer]).to.deep.equal(['overloaded', 'overloaded']);
      expect(log.state.keys.text).to.equal(10);
    });
  });

  it('lists by prefix, in order and page by page, as a sorted array would', async () => {
    const keys = fc.uniqueArray(fc.string({ unit: fc.constantFrom('a', 'b', '/', 'é', '\u{1F600}'), minLength: 1, maxLength: 4 }), {
      maxLength: 60,
    });
    await fc.assert(
      fc.property(
        keys,
        fc.array(fc.nat()),
        fc.string({ unit: fc.constantFrom('a', 'b', '/'), maxLength: 2 }),
        fc.integer({ min: 1, max: 7 }),
        (all, gone, prefix, limit) => {
          const store = new KeyValue();
          for (const [i, key] of all.entries()) store.put(key, String(i), i + 1);
          for (const i of gone) {
            const entry = store.get(all[i % Math.max(1, all.length)] ?? '');
            if (entry !== undefined) store.delete(entry);
          }

          const pages: string[] = [];
          for (let page = store.list(prefix, undefined, limit); page.length > 0; page = store.list(prefix, pages.at(-1), limit)) {
            expect(page.length).to.be.at.most(limit);
            pages.push(...page.map((entry) => entry.key));
          }

          // Strings are sorted by code units by default.
          expect(pages).to.deep.equal(
            all.filter((key) => store.get(key) !== undefined && key.startsWith(prefix)).toSorted((a, b) => (a < b ? -1 : 1)),
          );
        },
      ),
    );
  });
});
