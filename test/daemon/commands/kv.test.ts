import { expect } from 'chai';
import { rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { failure, QuorateError } from '../../../src/core/errors.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { until } from '../../support/polling.ts';
import { run, runWith } from '../../support/processes/run.ts';
import { silentNode } from './fake-node.ts';

describe('daemon: keys', () => {
  let node: LocalNode;
  let at: readonly string[] = [];
  before(async () => {
    node = await localNode();
    at = ['--endpoints', node.base];
  });
  after(() => node.stop());

  /** The output of `kv watch` after all of `steps` were printed, one after the other. */
  async function watched(
    args: readonly string[],
    steps: readonly (readonly [shown: string, then: () => Promise<unknown>])[],
  ): Promise<string> {
    const end = new AbortController();
    let out = '';
    const ended = runWith({ interrupt: end.signal, out: (text) => void (out += text) }, 'kv', 'watch', ...args, ...at);
    for (const [shown, then] of steps) {
      await until(`${shown} in ${out}`, () => (out.includes(shown) ? true : undefined));
      await then();
    }
    end.abort();
    expect((await ended).code).to.equal(130);
    return out;
  }
  const put = (key: string, value: string) => () => run('kv', 'put', key, value, ...at);
  const nothing = () => Promise.resolve();

  it('are refused by name if no URL can name them', async () => {
    const { code, err } = await run('kv', 'put', '..', 'x', ...at);

    expect([code, err]).to.deep.equal([2, "quorate: kv put: .. can't be a key: no URL can name it\n"]);
  });

  it('are still watched after a read has failed for want of a quorum', async () => {
    const { service } = node.node;
    const readPoint = service.readPoint.bind(service);
    const putUnread = async (): Promise<void> => {
      service.readPoint = () => {
        service.readPoint = readPoint;
        return Promise.reject(new QuorateError(failure('no_quorum', 'only a minority')));
      };
      await put('shaky', 'later')();
    };

    await watched(
      ['shaky'],
      [
        ['does not exist', putUnread],
        ['later', nothing],
      ],
    );
  });

  it('are watched one at a time, from before they exist', async () => {
    const out = await watched(
      ['one'],
      [
        ['one  does not exist', put('one-more', 'no')],
        ['one  does not exist', put('one', 'first')],
        ['first', () => run('kv', 'delete', 'one', ...at)],
        ['first\none  does not exist', nothing],
      ],
    );

    expect(out).to.match(/^one {2}does not exist\none {2}version \d+ {2}first\none {2}does not exist\n$/);
  });

  for (const args of [['app/'], ['app', '--prefix']]) {
    it(`are watched below a prefix: ${args.join(' ')}`, async () => {
      await run('kv', 'put', 'app/a', 'old', ...at);

      const out = await watched(args, [
        ['old', put('other', 'no')],
        ['old', put('app/b', 'new')],
        ['new', () => run('kv', 'delete', 'app/a', ...at)],
        ['app/a  does not exist', nothing],
      ]);

      expect(out.split('\n').map((line) => line.split(' ').at(-1))).to.deep.equal(['old', 'new', 'exist', '']);
      await run('kv', 'delete', 'app/b', ...at);
    });
  }

  it('are watched as a whole, from an empty prefix on', async () => {
    const both = () => run('kv', 'txn', '--put', 'db/password=new', '--put', 'db/host=b', ...at);

    const text = await watched(
      ['db/', '--whole'],
      [
        ['-- 0 keys', both],
        ['-- 2 keys', nothing],
      ],
    );
    const json = await watched(['db', '--whole', '-o', 'json'], [['\n', nothing]]);

    expect(text.replaceAll(/version \d+/g, 'N')).to.equal('-- 0 keys\ndb/host  N  b\ndb/password  N  new\n-- 2 keys\n');
    expect(JSON.parse(json).items.map(({ value }: { value: string }) => value)).to.deep.equal(['b', 'new']);
  });

  it('come from an argument, a file or stdin', async () => {
    const file = join(tmpdir(), `quorate-value-${process.pid}`);
    writeFileSync(file, 'from a file');

    await run('kv', 'put', 'v/1', 'text', ...at);
    await run('kv', 'put', 'v/2', `@${file}`, ...at);
    await runWith({ readStdin: () => Promise.resolve('@from stdin') }, 'kv', 'put', 'v/3', '-', ...at);
    rmSync(file);
    const missing = await run('kv', 'put', 'v/4', `@${file}`, ...at);

    const { out } = await run('kv', 'list', '--prefix', 'v/', '-o', 'ndjson', ...at);
    expect(
      out
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).value),
    ).to.deep.equal(['text', 'from a file', '@from stdin']);
    expect(missing.err).to.contain('starts with @');
  });

  it('are refused if they are not text, because others would come back', async () => {
    const file = join(tmpdir(), `quorate-bytes-${process.pid}`);
    writeFileSync(file, Buffer.from([0x1f, 0x8b, 0x08]));

    const { code, err } = await run('kv', 'put', 'v/bytes', `@${file}`, ...at);
    rmSync(file);

    expect(code).to.equal(2);
    expect(err).to.contain('is not text in UTF-8').and.contain('encode binary data first');
  });

  it('change together or not at all', async () => {
    await run('kv', 'put', 't/old', 'x', ...at);
    const txn = ['kv', 'txn', '--if', 't/lock=0', '--put', 't/lock=a=b', '--put', 't/new=1', '--delete', 't/old', ...at];

    const first = await run(...txn);
    const second = await run(...txn);

    expect(first.out).to.match(/^committed at version \d+\n$/);
    expect(second.code).to.equal(5);
    expect(second.err).to.match(/^quorate: kv txn: t\/lock is at version \d+ — read the key again/);
    const { out } = await run('kv', 'list', '--prefix', 't/', '-o', 'ndjson', ...at);
    expect(out.match(/"key":"[^"]*","value":"[^"]*"/g)).to.deep.equal(['"key":"t/lock","value":"a=b"', '"key":"t/new","value":"1"']);
  });

  it('need something to do in a transaction, and a version that is a number', async () => {
    expect(await run('kv', 'txn', ...at)).to.include({
      code: 2,
      err: 'quorate: kv txn: nothing to do — set --put, --delete or --if\n',
    });
    expect((await run('kv', 'txn', '--if', 'a=b', ...at)).err).to.include(
      "'--if <key=version>' argument 'a=b' is invalid. Expected a whole",
    );
  });

  it('are written, once, if the first node takes the request and never answers', async () => {
    const silent = await silentNode();

    const { code, err } = await run('kv', 'put', 's', 'x', '--if-version', '0', '--endpoints', `${silent.url},${node.base}`);
    silent.stop();

    expect(code, err).to.equal(0);
  });

  it('say how a long list goes on', async () => {
    for (const key of ['l/1', 'l/2', 'l/3']) await run('kv', 'put', key, 'x', ...at);

    const first = await run('kv', 'list', '--prefix', 'l/', '--limit', '2', ...at);
    const cursor = /--cursor (\S+)/.exec(first.err)?.[1] ?? '';
    const rest = await run('kv', 'list', '--prefix', 'l/', '--cursor', cursor, ...at);

    expect(first.err).to.contain('There may be more');
    expect(rest).to.include({ err: '' });
    expect(rest.out).to.contain('l/3').and.not.contain('l/2');
  });
});
