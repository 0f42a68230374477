import { expect } from 'chai';
import { simulatedKeys } from '../../../sim/world/simulated-keys.ts';
import { openGuard } from '../../../sim/world/world.ts';
import { type NodeId, nodeId, type Term } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { encodeConfigurationChange, type MemberChange } from '../../../src/raft/configuration-change.ts';
import { changeConfiguration, configurationOf } from '../../../src/raft/configuration.ts';
import type { AppendEntries, Entry, InstallSnapshot } from '../../../src/raft/messages.ts';
import { CertificateGuard } from '../../../src/replica/guarded/certificate-guard.ts';
import { ElectionProofs } from '../../../src/replica/liars/election-proofs.ts';
import { MessageValidator } from '../../../src/replica/liars/message-validator.ts';
import type { SnapshotRecord } from '../../../src/state/snapshot/snapshot-fields.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { encodeEntry } from '../../../src/wire/commands.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { rules } from '../guarded/guarded-cluster.ts';
import { contextOf } from '../support.ts';

const [self, leader, third, learner] = ['n1', 'n2', 'n3', 'n4'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId];
const three = configurationOf([self, leader, third]);
const four = configurationOf([self, leader, third, nodeId('n5')]);

/** A follower in term 2, to which the leader has proved its election. */
function follower(configuration = three, guard = openGuard(configuration.voters)) {
  const context = contextOf({ id: self, founding: configuration, guard, keys: simulatedKeys(self) });
  guard.restore([], configuration);
  context.raft.step(leader, { type: 'Heartbeat', term: 2, leaderCommit: 0, context: 0 });
  const elections = new ElectionProofs({ ...context, ask: () => {} });
  const mayPass = elections.mayPass.bind(elections);
  elections.mayPass = (from, message) => from === leader || mayPass(from, message);
  return { validator: new MessageValidator({ ...context, elections }), raft: context.raft, clock: context.clock };
}

/** One of the two chunks of a snapshot up to index 1000. */
function chunkOf(term: Term, chunk: number, record: SnapshotRecord, index = 1000): InstallSnapshot {
  const [data = new Uint8Array()] = encodeSnapshot([record], Infinity);
  const snapshot = { index, term: 1, configuration: three, chain: new Uint8Array(32) };
  return { type: 'InstallSnapshot', term, snapshot, chunk, chunks: 2, data };
}

const stateAt = (index: number, version = newestVersion): SnapshotRecord => ['state', 2, index, 1, version];

describe("replica: snapshots at Raft's door", () => {
  it('one of an earlier term, which anyone may send, ends no node by its state version', () => {
    const { validator } = follower();

    expect(() => validator.step(learner, chunkOf(1, 0, stateAt(1, 99)))).not.to.throw();
  });

  it("one of an earlier term doesn't spoil that of the leader", () => {
    const { validator, raft } = follower();

    validator.step(leader, chunkOf(2, 0, stateAt(1000)));
    raft.takeReady();
    validator.step(learner, chunkOf(1, 0, ['end', 0]));
    validator.step(leader, chunkOf(2, 1, ['end', 1]));

    expect([validator.badGuards, raft.commitIndex]).to.deep.equal([[], 1000]);
  });

  it('one whose state is ahead of its log is refused: no node could apply the next entry', () => {
    const { validator, raft } = follower();

    validator.step(leader, chunkOf(2, 0, stateAt(1001)));

    expect(validator.badGuards[0]?.detail).to.contain('its state is at index 1001');
    expect(raft.takeReady()?.snapshotChunk).to.equal(undefined);
  });
});

describe('replica: the word of a leader that may lie', () => {
  const hourMs = 3_600_000;
  const entryAt = (ts: number): AppendEntries => {
    const entries = [{ term: 2, index: 1, count: 1, kind: 'command', data: encodeEntry(ts, []) }] as const;
    return { type: 'AppendEntries', term: 2, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, entries };
  };
  const leaps = {
    'an entry two hours ahead': (unixMs: number) => entryAt(unixMs + 2 * hourMs),
    'a snapshot two hours ahead': (unixMs: number) => chunkOf(2, 0, ['state', 2, 1, unixMs + 2 * hourMs, newestVersion]),
    'a snapshot that skips 2^45 indices': () => chunkOf(2, 0, stateAt(1), 2 ** 45),
  };

  for (const [name, leap] of Object.entries(leaps))
    it(`is not enough for ${name}, but that of F + 1 voters is`, () => {
      const { validator, raft, clock } = follower(four);

      const taken = [leader, learner, third].map((node) => {
        validator.onHeads(node, [{ node, index: 2 ** 45, chain: new Uint8Array(32), signature: new Uint8Array(64) }]);
        validator.step(leader, leap(clock.unixMs()));
        const ready = raft.takeReady();
        return (ready?.entries[0] ?? ready?.snapshotChunk) !== undefined;
      });

      expect(taken).to.deep.equal([false, false, true]);
    });

  it('is enough for an entry half an hour ahead', () => {
    const { validator, raft, clock } = follower(four);

    validator.step(leader, entryAt(clock.unixMs() + hourMs / 2));

    expect(raft.takeReady()?.entries).to.have.length(1);
  });

  it('is enough for a time that the clock has shown for a moment', () => {
    const { validator, raft, clock } = follower(four);
    const unixMs = clock.unixMs();

    clock.unixMs = () => unixMs + 2 * hourMs;
    validator.step(leader, { type: 'Heartbeat', term: 2, leaderCommit: 0, context: 0 });
    clock.unixMs = () => unixMs;
    validator.step(leader, entryAt(unixMs + 2 * hourMs));

    expect(raft.takeReady()?.entries).to.have.length(1);
  });

  it('is enough for the entries before one that is too far ahead', () => {
    const { validator, raft, clock } = follower(four);
    const near = entryAt(clock.unixMs());
    const far = entryAt(clock.unixMs() + 2 * hourMs).entries.map((entry) => ({ ...entry, index: 2 }));

    validator.step(leader, { ...near, entries: [...near.entries, ...far], leaderCommit: 2 });

    expect(raft.takeReady()?.entries).to.have.length(1);
    expect(raft.commitIndex).to.equal(1);
  });

  const ofFour = (message: InstallSnapshot, configuration = four) => ({ ...message, snapshot: { ...message.snapshot, configuration } });
  const end = ofFour(chunkOf(2, 1, ['end', 1]));
  const swaps: Readonly<Record<string, readonly InstallSnapshot[]>> = {
    'the first chunk of another snapshot': [{ ...end, chunk: 0, data: new Uint8Array(4) }, ofFour(chunkOf(2, 0, stateAt(1), 2 ** 45)), end],
    'a last chunk that Raft ignores': [
      ofFour(chunkOf(2, 0, stateAt(1))),
      ofFour(end, { ...four, autoLeave: true }),
      { ...end, chunks: 3 },
      { ...ofFour(chunkOf(2, 2, ['junk'])), chunks: 3 },
    ],
  };

  for (const [name, messages] of Object.entries(swaps))
    it(`installs no unreadable snapshot by way of ${name}`, () => {
      const { validator, raft } = follower(four);

      for (const message of messages) {
        validator.step(leader, message);
        raft.takeReady();
      }

      expect(raft.commitIndex).to.equal(0);
    });

  it('is not enough for a snapshot that no log can have made', () => {
    const { validator } = follower(four);

    validator.step(leader, chunkOf(2, 0, stateAt(Number.NaN)));

    expect(validator.badGuards[0]?.detail).to.contain('a number is out of range');
  });

  it("is reported once by the next leader, if it has moved a follower's commit index beyond the log", () => {
    const errors: unknown[] = [];
    const context = contextOf({ logger: { ...silentLogger, error: (fields: unknown) => void errors.push(fields) } });
    Object.defineProperty(context.raft, 'role', { value: 'leader' });
    Object.defineProperty(context.raft, 'term', { value: 3 });
    const validator = new MessageValidator(context);
    const answer = { type: 'AppendEntriesResponse', term: 3, success: true, conflictIndex: 0, conflictTerm: 0, rejoining: 0 } as const;

    for (const index of [0, 1000, 1000]) validator.step(third, { ...answer, index });

    expect(errors).to.deep.equal([{ peer: third, index: 1000 }]);
  });

  it('begins no joint change that would end with too many learners, and so never', () => {
    const full = { ...four, learners: Array.from({ length: 256 }, (_, i) => nodeId(`ghost-${i}`)) };
    const changes = [{ type: 'add-learner', node: leader }] as const;

    expect(changeConfiguration(full, { transition: 'joint-implicit', context: '', changes })).to.include({ ok: false });
  });

  it('adds no more learners than a frame can name', () => {
    const changes = Array.from({ length: 257 }, (_, i) => ({ type: 'add-learner', node: nodeId(`ghost-${i}`) }) as const);

    expect(changeConfiguration(four, { transition: 'auto', context: '', changes })).to.include({ ok: false });
  });
});

describe('replica: entries that a lying leader sends again, with other contents', () => {
  const noop = (index: number, count = 1): Entry => ({ term: 2, index, count, kind: 'noop', data: new Uint8Array() });
  const joint = (index: number, change: MemberChange): Entry => {
    const data = encodeConfigurationChange({ transition: 'joint-explicit', context: '', changes: [change] });
    return { ...noop(index), kind: 'configuration', data };
  };
  // No other change can follow this one before it is left, so Raft would skip the removal.
  const harmless = (index: number): Entry => joint(index, { type: 'add-learner', node: learner });
  const removal = (index: number): Entry => joint(index, { type: 'remove', node: third });
  const lies = {
    'that the log lacks': [[noop(1)], [harmless(1), removal(2)]],
    'that a longer entry replaces': [
      [harmless(1), noop(2)],
      [noop(2, 2), removal(3)],
    ],
  };

  for (const [name, messages] of Object.entries(lies))
    it(`hide no removal of a voter behind a change ${name}`, () => {
      const { founding } = openGuard(four.voters);
      const keyOf = (node: NodeId) => founding.members.find((member) => member.nodeId === node)?.ed25519PublicKey;
      const { validator, raft } = follower(four, new CertificateGuard({ rules: { ...rules, keyOf }, founding }));

      for (const entries of messages)
        validator.step(leader, { type: 'AppendEntries', term: 2, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, entries });

      expect(raft.takeReady()?.entries).to.deep.equal(messages[0]);
      expect(validator.badGuards[0]?.detail).to.contain('it requires a certificate');
    });
});
