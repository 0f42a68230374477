import { expect } from 'chai';
import { LogFollower } from '../../../daemon/commands/log/follow.ts';
import { commandLines, type Log } from '../../../daemon/commands/log/log-entries.ts';
import { chaosCuts } from '../../../daemon/node/faults/link-faults.ts';
import { logPage } from '../../../src/node/disk/log-page.ts';
import { taskId } from '../../../src/core/ids.ts';
import type { Entry } from '../../../src/raft/messages.ts';
import { RaftLog } from '../../../src/raft/raft-log.ts';
import type { Command } from '../../../src/state/commands.ts';
import { encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { run } from '../../support/processes/run.ts';

const put = (key: string, value = 'v'): Command => ({ op: 'PutKey', key, value, ifVersion: undefined });

function entryOf(term: number, index: number, ...commands: Command[]): Entry {
  const encoded = commands.map((command) => encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command }));
  return { term, index, count: commands.length, kind: 'command', data: encodeEntry(1, encoded) };
}

const logWith = (committed: number, ...entries: Entry[]): RaftLog => new RaftLog(entries, { index: 0, term: 0 }, committed, committed);

function answerOf(log: RaftLog, after?: number): Log {
  const { committed: commitIndex, lastIndex, terms, replaced } = log;
  const outline = { node: 'node-1', role: 'follower', term: 2, commitIndex, lastIndex, terms, replaced };
  return JSON.parse(JSON.stringify({ ...outline, ...logPage(log, 0, { after, limit: 100 }) })) as Log;
}

const linesOf = (log: RaftLog): string[] => answerOf(log).entries.flatMap(commandLines);

describe('quorate log', () => {
  it('has each index of an entry with its term, its state and its command', () => {
    const log = logWith(2, entryOf(1, 2, put('a'), put('b')), entryOf(2, 4, put('c'), put('d')));

    const { entries } = logPage(log, 0, { after: 1, limit: 2 });

    expect(entries.map(({ index, term, committed, commands }) => [index, term, committed, commands[0]?.about])).to.deep.equal([
      [2, 1, true, { key: 'b', value: 'v' }],
      [3, 2, false, { key: 'c', value: 'v' }],
    ]);
  });

  it('shows no secret of an uncommitted entry', () => {
    const secret = 'abcdef01'.repeat(8);
    const commands: Command[] = [
      { op: 'PutSecret', name: 'db', value: secret },
      { op: 'PutHandleKey', hex: secret },
      { op: 'PutJoinToken', hash: secret, ttlMs: 1000 },
      { op: 'CreateToken', token: 't', hash: secret, scopes: ['read'], agents: undefined, swarm: undefined, keys: undefined, ttlMs: 1 },
      { op: 'PutNotifier', kind: 'webhook', url: `https://example.com/${secret}`, secret, stalledAfterMs: 600_000, test: false },
    ];

    const answer = answerOf(logWith(0, entryOf(1, commands.length, ...commands)));

    expect(answer.entries.map((entry) => entry.commands[0]?.what)).to.deep.equal(commands.map(({ op }) => op));
    expect(JSON.stringify(answer)).not.to.contain('abcdef01');
  });

  it('hides all before an erasure, even if the node does not know that it is committed', () => {
    const task = taskId('private-task');
    const log = logWith(
      1,
      entryOf(1, 1, { op: 'PurgeTask', task }),
      entryOf(1, 2, { op: 'EraseTasks', ids: [{ task }] }),
      entryOf(1, 3, put('a')),
    );

    expect(linesOf(log)).to.deep.equal(['(hidden: it may tell of an erased task)', 'EraseTasks', 'PutKey  key=a  value=v']);
    expect(JSON.stringify(answerOf(log))).not.to.contain(task);
  });

  it("keeps a user's text on its line, and cuts a long value", () => {
    const log = logWith(2, entryOf(1, 2, put('a\n9  x=y', '\u001b[2J\u202e'), put('b', 'x'.repeat(5000))));

    expect(linesOf(log)).to.deep.equal([
      String.raw`PutKey  key="a\n9  x=y"  value="\u001b[2J\u202e"`,
      `PutKey  key=b  value=${'x'.repeat(200)}…`,
    ]);
  });

  it('follows entries until they are committed, replaced or compacted', () => {
    const log = logWith(0, entryOf(1, 1, put('a')), entryOf(1, 2, put('b')), entryOf(1, 3, put('c')));
    const follower = new LogFollower(0);
    const next = (): string[] =>
      follower.take(answerOf(log, follower.printedIndex)).news.map((news) => `${news.index} ${news.term} ${news.state}`);
    expect(next()).to.deep.equal(['1 1 uncommitted', '2 1 uncommitted', '3 1 uncommitted']);
    expect(next()).to.deep.equal([]);

    log.merge({ index: 1, term: 1 }, [entryOf(2, 2, put('d'))]);
    log.commitTo(1);
    expect([...next(), ...next()]).to.deep.equal(['1 1 committed', '2 1 replaced', '3 1 replaced', '2 2 uncommitted']);
    expect(log.replaced).to.deep.equal([{ term: 1, from: 2, to: 3 }]);

    log.restore({ index: 9, term: 3 });
    expect(next()).to.deep.equal(['2 2 compacted']);
    expect(follower.printedIndex).to.equal(9);
  });
});

describe('quorate dev partition, without a development cluster', () => {
  it('names the command that cuts the same links', async () => {
    const { code, err } = await run('dev', 'partition', '1,2/3,4,5', '--dir', 'no-such-cluster');

    expect(code).not.to.equal(0);
    expect(err).to.contain('`quorate chaos cut node-1 node-2 --for 1m`');
  });

  it('translates one direction and a bridge', () => {
    expect(chaosCuts('1>2,3')).to.deep.equal(['quorate chaos cut node-1 --from node-2,node-3 --direction out --for 1m']);
    expect(chaosCuts('1,2,3/3,4,5')).to.deep.equal(['quorate chaos cut node-1 node-2 --from node-4,node-5 --for 1m']);
  });
});
