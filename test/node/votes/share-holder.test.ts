import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { defined } from '../../../src/core/assert.ts';
import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import { commitOf, type SealedValue } from '../../../src/crypto/sealed-records.ts';
import { openValue, sealValue, textOfBytes } from '../../../src/crypto/sealed-value.ts';
import { createSealKey, seal, type SealKey, unseal } from '../../../src/crypto/sealing.ts';
import { openSealKey, ShareHolder } from '../../../src/node/votes/share-holder.ts';
import { EventLog } from '../../../src/replica/event-log.ts';
import type { Command } from '../../../src/state/commands.ts';
import { type SealedSecret, takenText } from '../../../src/state/secrets.ts';
import { Log, startTs } from '../../support/state/log.ts';

const place = { cluster: 'c', name: 's', after: 0 };

/** Four nodes with keys of their own on one log. Everything that they submit is applied at once. */
class Holders {
  readonly log = new Log();
  readonly submitted: Command['op'][] = [];
  /** The voters of each epoch that the nodes have verified. */
  readonly epochs: (readonly NodeId[])[] = [];
  readonly #events = new EventLog(0);
  readonly #holders: ShareHolder[] = [];
  /** The next steps of the holders that have finished theirs. */
  readonly #due: (() => void)[] = [];
  #waiting: { readonly count: number; readonly resolve: () => void } | undefined;

  static async start(): Promise<Holders> {
    const all = new Holders();
    const nodes = await Promise.all(
      [1, 2, 3, 4].map(async (number) => {
        const { publicKey, sign } = signingKey(new Uint8Array(32).fill(number));
        return { id: nodeId(peerIdOf(publicKey)), sign, key: await createSealKey() };
      }),
    );
    const configuration = { voters: nodes.map(({ id }) => id), outgoing: [], learners: [], learnersNext: [], autoLeave: false };
    all.epochs.push(configuration.voters);
    for (const { id, sign, key } of nodes) {
      const replica = {
        id,
        raft: { configuration },
        get guard() {
          return { isHeld: false, voters: all.epochs.map((members, epoch) => ({ epoch, members })) };
        },
        state: all.log.state,
        events: all.#events,
        requests: {
          submit: (
            command: Command,
            _key: unknown,
            _timeout: unknown,
            done: (answer: { ok: true; value: ReturnType<Log['apply']> }) => void,
          ) => {
            done({ ok: true, value: all.log.apply(command) });
            all.submitted.push(command.op);
            if (all.submitted.length === all.#waiting?.count) all.#waiting.resolve();
          },
        },
      };
      const after = (_ms: number, step: () => void): (() => void) => {
        all.#due.push(step);
        return () => {};
      };
      const holder = new ShareHolder({ clusterId: 'c', key, sign, replica, timers: { after }, logger: silentLogger });
      all.#holders.push(holder);
      holder.start();
    }
    await all.until(4);
    return all;
  }

  /** Resolves when so many commands were submitted since the start. */
  until(count: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.submitted.length >= count) resolve();
      else this.#waiting = { count, resolve };
    });
  }

  /** Lets each holder take a step, and resolves when all have finished it. */
  async step(): Promise<void> {
    for (const step of this.#due.splice(0)) step();
    while (this.#due.length < this.#holders.length) await setImmediate();
  }

  get secret(): SealedSecret {
    const secret = this.log.state.secrets.get('s');
    return defined(secret !== undefined && 'openings' in secret ? secret : undefined, 'a sealed secret');
  }

  async seal(): Promise<SealedValue> {
    const value = await sealValue('hush', place, [...this.log.state.secrets.keys()], 2);
    this.log.must({ op: 'SealSecret', name: 's', after: 0, ...value });
    return value;
  }

  /** Carries out an approval, as each node does after it has checked the certificate. `next` is applied in the same slice. */
  approve(reader: SealKey, proposal: string, next?: Command, subject = 'secret:s'): void {
    const { log } = this;
    const { version, value } = this.secret;
    const payload = JSON.stringify({ version, commit: commitOf(value), to: textOfBytes(reader.publicKey) });
    const decision = { kind: 'secret-unlock', subject, payloadDigest: 'd', epoch: 0, proposer: 1, proposerSeq: 1 };
    const from = log.events.length;
    const notAfterMs = startTs + 1000;
    log.index += 1;
    log.state.enact(log.index, log.ts, { ...decision, proposal, payload, notAfterMs }, log.events);
    if (next !== undefined) log.apply(next);
    this.#events.append(log.events.slice(from));
  }

  /** The first node is gone, and the others don't know its key any more. */
  lose(): void {
    const [first] = this.log.state.secrets.keys();
    this.#holders[0]?.stop();
    this.log.state.secrets.forgetKey(defined(first, 'a key').node);
  }

  stop(): void {
    for (const holder of this.#holders) holder.stop();
  }
}

describe('node: shares of secrets @slow', () => {
  let all: Holders;

  beforeEach(async () => {
    all = await Holders.start();
  });

  afterEach(() => all.stop());

  it('announces its key, and hands its share to an approved reader', async () => {
    const value = await all.seal();
    const reader = await createSealKey();

    all.approve(reader, 'p');
    await all.until(8);

    expect(all.submitted).to.deep.equal([...Array<string>(4).fill('PutSealKey'), ...Array<string>(4).fill('HandShare')]);
    expect(await openValue(value, place, reader, all.secret.openings[0]?.shares ?? [])).to.equal('hush');
  });

  it('gives nothing to a reader that a dishonest leader wrote into the state', async () => {
    const value = await all.seal();
    const thief = await createSealKey();
    const reader = await createSealKey();
    const invented = { proposal: 'p', to: textOfBytes(thief.publicKey), untilTs: startTs + 1000, shares: [] };
    all.log.state.secrets.put({ ...all.secret, openings: [invented] });

    all.approve(reader, 'p');
    // Another state takes the place of this one before the nodes have answered.
    all.log.state.secrets.put({ ...all.secret, openings: [invented] });
    await all.until(8);

    const { shares = [] } = all.secret.openings[0] ?? {};
    expect(shares).to.have.length(4);
    expect(await openValue(value, place, thief, shares)).to.equal(undefined);
    expect(await openValue(value, place, reader, shares)).to.equal('hush');
  });

  it('gives nothing to an invented reader after an approval whose subject only looks like that of the secret', async () => {
    const { secrets } = all.log.state;
    const value = await sealValue('hush', place, secrets.holdersAmong(new Set(all.epochs[0])), 2);
    all.log.must({ op: 'SealSecret', name: 's', after: 0, ...value });
    const thief = await createSealKey();
    const { secret } = all;
    const invented = { proposal: 'p', to: textOfBytes(thief.publicKey), untilTs: startTs + 1000, shares: [] };
    // A snapshot can have both.
    secrets.put({ ...secret, name: '' });
    secrets.put({ ...secret, openings: [invented] });

    all.approve(await createSealKey(), 'p', undefined, 'Secret:s');
    for (let step = 0; step < 3; step++) await all.step();

    expect(await openValue(value, place, thief, all.secret.openings[0]?.shares ?? [])).to.equal(undefined);
  });

  it('gives no share of another value that a dishonest leader moves under the approval', async () => {
    const approved = await all.seal();
    const other = await sealValue('never approved', place, [...all.log.state.secrets.keys()], 2);
    const { publicKey, sign } = signingKey(new Uint8Array(32).fill(1));
    const liar = nodeId(peerIdOf(publicKey));
    const splits = other.shares.slice(0, 2).map(({ node }) => ({ node, commits: other.commits, shares: other.shares }));
    const move = { from: splits.map(({ node }) => node), commits: other.commits };
    const taken = other.shares.map(({ node, sealed }) => ({ ...move, node, sealed }));
    // A snapshot has no signatures for these.
    all.log.state.secrets.put({ ...all.secret, value: approved, splits, taken });
    const last = { ...move, node: liar, sealed: 'x' };
    const reader = await createSealKey();

    all.approve(reader, 'p', { op: 'TakeShare', name: 's', ...last, signature: textOfBytes(sign(takenText(splits, last))) });
    await all.until(7);

    expect(await openValue(other, place, reader, all.secret.openings[0]?.shares ?? [])).to.equal(undefined);
  });

  it('splits its share so that no member alone learns the secret, also while another voter has no key', async () => {
    await all.seal();
    all.lose();

    all.approve(await createSealKey(), 'p');
    await all.until(10);

    expect(all.secret.splits.map(({ commits }) => commits.length)).to.deep.equal([2, 2, 2]);
  });

  it('gets a new share if it was removed, and returns with another key before the shares have moved', async () => {
    const { secrets } = all.log.state;
    const node = defined(all.epochs[0]?.[0], 'a voter');
    const key = textOfBytes((await createSealKey()).publicKey);
    const holders = secrets.holdersAmong(new Set(all.epochs[0])).map((one) => (one.node === node ? { ...one, key } : one));
    all.log.must({ op: 'SealSecret', name: 's', after: 0, ...(await sealValue('hush', place, holders, 2)) });

    all.log.must({ op: 'ForgetMember', node });
    for (let step = 0; step < 5; step++) await all.step();
    all.approve(await createSealKey(), 'p');
    await all.step();

    expect(all.secret.openings[0]?.shares).to.have.length(4);
  });

  it('keeps its share if it was removed, and returns with the same key', async () => {
    await all.seal();
    const [first] = all.log.state.secrets.keys();
    const { node } = defined(first, 'a key');

    all.log.must({ op: 'ForgetMember', node });
    for (let step = 0; step < 2; step++) await all.step();

    expect(all.log.state.secrets.keyOf(node)?.generation).to.equal(1);
  });

  it('splits no share of a later epoch for the voters of the last one that it knows', async () => {
    const holders = [...all.log.state.secrets.keys()].slice(1);
    const members = [...holders.map(({ node }) => node), nodeId('new')];
    const later = { ...place, epochs: [{ epoch: 1, members }] };
    all.log.must({ op: 'SealSecret', name: 's', after: 0, ...(await sealValue('hush', later, holders, 2)) });

    for (let step = 0; step < 3; step++) await all.step();
    expect(all.submitted).not.to.include('SplitShare');

    // The voter that had left returns.
    all.epochs.push(members, ...all.epochs);
    for (let step = 0; step < 3; step++) await all.step();
    expect(all.secret.value.shares).to.have.length(4);

    // An approval of epoch 0 doesn't open the new shares.
    all.approve(await createSealKey(), 'p');
    for (let step = 0; step < 3; step++) await all.step();
    expect(all.submitted).not.to.include('HandShare');
  }).timeout(30_000);

  it('moves a secret behind eight whose shares no node can open', async () => {
    const value = await sealValue('hush', place, [...all.log.state.secrets.keys()].slice(1), 2);
    // Shares are bound to the name of their secret.
    for (const name of 'abcdefghs') all.log.must({ op: 'SealSecret', name, after: 0, ...value });

    for (let step = 0; step < 20 && all.secret.value.shares.length < 4; step++) await all.step();

    expect(all.secret.value.shares).to.have.length(4);
  }).timeout(30_000);

  it('begins no move while the splits of stuck secrets take too much room, however long that lasts', async () => {
    const { secrets } = all.log.state;
    const value = await sealValue('hush', place, [...secrets.keys()].slice(1), 2);
    all.log.must({ op: 'SealSecret', name: 'a', after: 0, ...value });
    const part = defined(value.shares[0], 'a share');
    secrets.addTo('a', { splits: [{ node: part.node, commits: [], shares: Array.from({ length: 2 ** 18 + 1 }, () => part) }] });
    for (let step = 0; step < 12; step++) await all.step();
    all.log.must({ op: 'SealSecret', name: 's', after: 0, ...value });

    for (let step = 0; step < 12; step++) await all.step();
    expect(all.submitted).not.to.include('SplitShare');

    secrets.delete('a');
    for (let step = 0; step < 3; step++) await all.step();
    expect(all.secret.value.shares).to.have.length(4);
  }).timeout(30_000);
});

describe('node: the seal key', () => {
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'quorate-seal-'));
  });

  afterEach(() => rmSync(directory, { recursive: true }));

  it('is made once, in a file that only its owner reads, and anew when that was lost', async () => {
    const path = join(directory, 'seal.key');

    const first = await openSealKey(directory, silentLogger);
    const again = await openSealKey(directory, silentLogger);
    const { mode } = statSync(path);
    writeFileSync(path, '');
    const fresh = await openSealKey(directory, silentLogger);

    expect(again).to.deep.equal(first);
    expect(mode & 0o777).to.equal(0o600);
    expect(fresh.publicKey).to.not.deep.equal(first.publicKey);
  });

  for (const [half, at, isSame] of [
    ['private', 10, false],
    ['public', 60, true],
  ] as const) {
    it(`opens what is sealed to it after a change in the ${half} half of its file`, async () => {
      const path = join(directory, 'seal.key');
      const first = await openSealKey(directory, silentLogger);
      const text = readFileSync(path, 'utf8');
      writeFileSync(path, `${text.slice(0, at)}${text[at] === 'B' ? 'C' : 'B'}${text.slice(at + 1)}`);
      const share = Uint8Array.of(1, 2, 3);
      const context = Uint8Array.of(4);

      const key = await openSealKey(directory, silentLogger);
      const sealed = (await seal(key.publicKey, share, context)) ?? new Uint8Array(0);

      expect(await unseal(key, sealed, context)).to.deep.equal(share);
      expect(textOfBytes(key.publicKey) === textOfBytes(first.publicKey)).to.equal(isSame);
    });
  }
});
