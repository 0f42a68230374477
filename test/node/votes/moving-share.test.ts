import { expect } from 'chai';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { faultTolerance } from '../../../src/byzantine/quorum.ts';
import { defined } from '../../../src/core/assert.ts';
import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import { handShare, openValue, sealValue, textOfBytes } from '../../../src/crypto/sealed-value.ts';
import { createSealKey } from '../../../src/crypto/sealing.ts';
import { chosenIn, nextMove, type Recipients, type ShareOwner } from '../../../src/node/votes/moving-share.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import { mayForward } from '../../../src/replica/senders.ts';
import { maxTakes } from '../../../src/state/bounds.ts';
import type { Command } from '../../../src/state/commands.ts';
import { haveSameHolders, type SealedSecret, sealKeyText, type SealKeyRecord, splitText } from '../../../src/state/secrets.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { Log } from '../../support/state/log.ts';

const place = { cluster: 'c', name: 's', after: 0 };

/** Nodes on one log, five by default. All but the last hold a secret. */
class Movers {
  readonly log = new Log();
  readonly owners: readonly ShareOwner[];

  private constructor(owners: readonly ShareOwner[]) {
    this.owners = owners;
  }

  static async start(holders = 4, threshold = 2, version = newestVersion): Promise<Movers> {
    const all = new Movers(
      await Promise.all(
        Array.from({ length: holders + 1 }, (_, i) => i + 1).map(async (number) => {
          const { publicKey, sign } = signingKey(new Uint8Array(32).fill(number));
          return { node: nodeId(peerIdOf(publicKey)), cluster: 'c', key: await createSealKey(), sign };
        }),
      ),
    );
    all.log.state = new ClusterState({}, version);
    for (const { node, key, sign } of all.owners) {
      const record = { node, generation: 1, key: textOfBytes(key.publicKey) };
      all.log.must({ op: 'PutSealKey', ...record, signature: textOfBytes(sign(sealKeyText(record))) });
    }
    const value = await sealValue('hush', place, all.members(all.owners.slice(0, holders)), threshold);
    all.log.must({ op: 'SealSecret', name: 's', after: 0, ...value });
    return all;
  }

  members(owners: readonly ShareOwner[]): readonly SealKeyRecord[] {
    return this.log.state.secrets.holdersAmong(new Set(owners.map(({ node }) => node)));
  }

  recipients(owners: readonly ShareOwner[]): Recipients {
    return { holders: this.members(owners), threshold: 2 };
  }

  get secret(): SealedSecret {
    return defined(this.log.state.secrets.sealed('s'), 'a secret');
  }

  /** These nodes do what is to do, until there is nothing left. Returns the number of commands. */
  async settle(active: readonly ShareOwner[], members: readonly ShareOwner[]): Promise<number> {
    for (let count = 0; ;) {
      const before = count;
      for (const owner of active) {
        const command = await nextMove(this.secret, this.recipients(members), owner, true);
        if (command === undefined) continue;
        this.log.must(command);
        count += 1;
      }
      if (count === before) return count;
    }
  }

  /** What a reader gets from these nodes. */
  async open(from: readonly ShareOwner[]): Promise<string | undefined> {
    const reader = await createSealKey();
    const { value } = this.secret;
    const handed = await Promise.all(
      from.map(async ({ node, key }) => ({
        node,
        sealed: (await handShare(value, place, node, key, textOfBytes(reader.publicKey))) ?? '',
      })),
    );
    return openValue(value, place, reader, handed);
  }
}

describe('node: shares that follow the members @slow', () => {
  it('any F + 1 present members open the secret after a change, and a former one is no help', async () => {
    const all = await Movers.start();
    const [former, ...members] = all.owners;

    await all.settle(all.owners, members);

    expect(haveSameHolders(all.secret.value.shares, all.members(members))).to.equal(true);
    expect(await all.open(members.slice(0, 2))).to.equal('hush');
    expect(await all.open(members.slice(2))).to.equal('hush');
    expect(await all.open([...members.slice(3), ...(former === undefined ? [] : [former])])).to.equal(undefined);
    expect(await all.settle(all.owners, members), 'once there is nothing to do').to.equal(0);
  });

  it('a member that was away gets its share when it is back', async () => {
    const all = await Movers.start();
    const members = all.owners.slice(1);

    await all.settle(members.slice(0, 3), members);
    expect(await all.open(members.slice(2))).to.equal(undefined);
    await all.settle(members.slice(3), members);

    expect(await all.open(members.slice(2))).to.equal('hush');
  });

  it('members get their shares though a dishonest one gives them wrong parts', async () => {
    const all = await Movers.start();
    const [liar, ...rest] = all.owners.slice(1) as [ShareOwner, ...ShareOwner[]];
    const members = [liar, ...rest];
    const split = await nextMove(all.secret, all.recipients(members), liar, true);
    if (split?.op !== 'SplitShare') throw new Error('a holder begins with a split');
    const [part] = split.shares;
    const wrong = { ...split, shares: split.shares.map((share) => ({ ...share, sealed: part?.sealed ?? '' })) };
    all.log.must({ ...wrong, signature: textOfBytes(liar.sign(splitText(all.secret.value, wrong))) });

    await all.settle(rest, members);

    expect(await all.open(rest.slice(0, 2))).to.equal('hush');
    expect(await all.open(rest.slice(1))).to.equal('hush');
  });

  it("shares follow although liars repeat a member's new shares, with the nodes in other orders", async () => {
    const all = await Movers.start(7, 3);
    const ring = all.owners.slice(0, 7).toSorted((a, b) => (a.node < b.node ? -1 : 1));
    const liars = ring.slice(2, 4);
    const honest = all.owners.filter((one) => !liars.includes(one));
    const recipients = { holders: all.members(all.owners), threshold: 3 };
    const view = { raft: { configuration: configurationOf(all.owners.map(({ node }) => node)) }, applier: all.log };
    for (const liar of liars) {
      const split = await nextMove(all.secret, recipients, liar, true);
      if (split?.op !== 'SplitShare') throw new Error('a holder begins with a split');
      const wrong = { ...split, shares: split.shares.map((one) => (one.node === honest[0]?.node ? one : { ...one, sealed: '' })) };
      all.log.must({ ...wrong, signature: textOfBytes(liar.sign(splitText(all.secret.value, wrong))) });
    }
    const sender = defined(liars[0], 'a liar').node;

    for (let step = 0; step <= maxTakes; step++)
      for (const owner of honest) {
        const command = await nextMove(all.secret, recipients, owner, true);
        if (command !== undefined) all.log.must(command);
        if (command?.op !== 'TakeShare') continue;
        const [a = '', b = '', c = ''] = command.from;
        for (const from of [
          [b, c, a],
          [c, a, b],
          [c, b, a],
        ]) {
          const repeat = { ...command, from };
          if (mayForward(view, sender, { session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command: repeat })) all.log.must(repeat);
        }
      }

    expect(haveSameHolders(all.secret.value.shares, recipients.holders)).to.equal(true);
  });

  it('one of the sets that members try is free of liars, whatever their ids and places', () => {
    const rounds = Array.from({ length: maxTakes }, (_, round) => round);

    for (let nodes = 4; nodes <= 9; nodes++)
      for (let draw = 0; draw < 300; draw++) {
        const splits = Array.from({ length: nodes }, (_, at) => ({ node: nodeId(`n${(at * 7919 * (draw + 1)) % 1009}-${at}`) }));
        const liars = splits.slice(0, faultTolerance(nodes));
        const isClean = (round: number): boolean => chosenIn(round, splits, liars.length + 1).every((split) => !liars.includes(split));
        expect(rounds.some(isClean), `${nodes} nodes, draw ${draw}`).to.equal(true);
      }
  });

  it('they follow though a liar announces a new key after each step', async () => {
    const all = await Movers.start();
    const members = all.owners.slice(1);
    const [liar, ...rest] = members as [ShareOwner, ...ShareOwner[]];

    for (let generation = 2; generation < 10; generation++) {
      for (const owner of rest) {
        const command = await nextMove(all.secret, all.recipients(members), owner, true);
        if (command !== undefined) all.log.must(command);
      }
      const record = { node: liar.node, generation, key: textOfBytes(liar.key.publicKey) };
      all.log.ts += 1000;
      all.log.apply({ op: 'PutSealKey', ...record, signature: textOfBytes(liar.sign(sealKeyText(record))) });
    }

    expect(await all.open(rest.slice(1))).to.equal('hush');
  });

  it('they follow though a learner repeats the splits that it has read in the log', async () => {
    const all = await Movers.start();
    const members = all.owners.slice(1);
    const configuration = { voters: members.map(({ node }) => node), outgoing: [], learners: [], learnersNext: [], autoLeave: false };
    const leader = { raft: { configuration }, applier: { state: all.log.state } };
    const seen: Command[] = [];
    const forward = (from: NodeId, command: Command): void => {
      if (mayForward(leader, from, { session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command })) all.log.apply(command);
    };

    for (let round = 0; round < 10; round++)
      for (const owner of members) {
        const command = await nextMove(all.secret, all.recipients(members), owner, true);
        if (command !== undefined) forward(owner.node, command);
        if (command?.op === 'SplitShare') seen.push(command);
        for (const split of seen) forward(nodeId('learner'), split);
      }

    expect(haveSameHolders(all.secret.value.shares, all.members(members))).to.equal(true);
  });

  it('the old shares stay until F + 1 honest members have new ones, also if two of seven voters have no key', async () => {
    const all = await Movers.start(7, 3);
    const members = all.owners.slice(0, 5);
    const liars = members.slice(0, 2);
    const honest = members.slice(2);
    const recipients = { holders: all.members(members), threshold: 3 };
    for (const liar of liars) {
      const split = await nextMove(all.secret, recipients, liar, true);
      if (split?.op !== 'SplitShare') throw new Error('a holder begins with a split');
      const wrong = { ...split, shares: split.shares.map((one) => (one.node === honest[2]?.node ? { ...one, sealed: '' } : one)) };
      all.log.must({ ...wrong, signature: textOfBytes(liar.sign(splitText(all.secret.value, wrong))) });
    }

    for (const owner of [...honest, ...members, ...honest]) {
      const command = await nextMove(all.secret, recipients, owner, true);
      if (command !== undefined) all.log.must(command);
    }

    expect(await all.open(honest)).to.equal('hush');
  });

  it('at state version 4 a move ends with four of five holders, as it does at nodes of that release', async () => {
    const all = await Movers.start(7, 3, 4);
    const recipients = { holders: all.members(all.owners.slice(0, 5)), threshold: 3 };
    const active = all.owners.slice(0, 4);

    for (const owner of [...active, ...active]) all.log.must(defined(await nextMove(all.secret, recipients, owner, true), 'a step'));

    expect(haveSameHolders(all.secret.value.shares, recipients.holders)).to.equal(true);
  });
});
