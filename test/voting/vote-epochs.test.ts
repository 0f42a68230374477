import { expect } from 'chai';
import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { digestOf } from '../../src/byzantine/digest.ts';
import { encodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import type { EpochConfiguration } from '../../src/byzantine/epoch.ts';
import type { LogIndex } from '../../src/core/ids.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { createAgreementKey, nodeHashes, verifySignature } from '../../src/crypto/node.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import type { VoteChange, VoteRecord } from '../../src/storage/store.ts';
import { VoteEpochs } from '../../src/voting/vote-epochs.ts';
import { bootChange, proposalChange } from '../../src/voting/vote-records.ts';
import { adding, asked, changeTo, newcomers } from '../support/votes/changes.ts';
import { Electorate } from '../support/votes/electorate.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';
import { LoneEpochs } from './lone-epochs.ts';
import { electorate as four } from './lone-member.ts';

const founding = new Electorate(4);
const next: EpochConfiguration = { ...founding.configuration, epoch: 1 };

/** One node's votes through several epochs, with a disk that keeps the saved data. */
class OneNode {
  readonly kept = new Map<string, VoteRecord>();
  place: { configuration: EpochConfiguration; from: LogIndex } = { configuration: founding.configuration, from: 0 };
  isRejoining = false;
  readmittedBy = 0;
  appliedIndex = 0;
  writes = 0;
  #jobs: (() => void)[] = [];
  epochs: VoteEpochs;

  constructor({ isRejoining = false, configuration = founding.configuration } = {}) {
    this.isRejoining = isRejoining;
    this.place = { configuration, from: 0 };
    this.epochs = this.#start();
    this.settle();
  }

  restart(): void {
    this.epochs.stop();
    this.#jobs = [];
    this.epochs = this.#start();
    this.settle();
  }

  enter(configuration: EpochConfiguration, from: LogIndex): void {
    this.place = { configuration, from };
    this.epochs.follow();
    this.settle();
  }

  settle(): void {
    for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) job();
  }

  /**
   * Tries to open a vote. The node alone has no quorum, so the vote is rejected, but only a node that may vote says so.
   */
  get votes() {
    return this.epochs.current;
  }

  #start(): VoteEpochs {
    const [self] = founding.configuration.members;
    if (self === undefined) throw new Error('there are members');
    return new VoteEpochs(
      {
        self: self.nodeId,
        autoApprove: [],
        mayBecomeVoter: () => true,
        learners: () => [],
        lostIn: () => [],
        current: () => this.place,
        configurationOf: (epoch) => [founding.configuration, next][epoch],
        isRejoining: () => this.isRejoining,
        readmittedBy: () => this.readmittedBy,
        appliedIndex: () => this.appliedIndex,
        isBelowFloor: () => false,
        votes: {
          send() {},
          budgets: new Budgets({ monotonicMs: () => 1 }),
          store: { saveVotes: (changes, done) => this.#save(changes, done) },
          clock: { monotonicMs: () => 1, unixMs: () => 1_790_000_000_000 },
          logger: silentLogger,
          hashes: nodeHashes,
          verify: verifySignature,
          sign: founding.keyOf(0).sign,
          createKey: createAgreementKey,
          isReachable: () => true,
          onNews() {},
          defer: (job) => this.#jobs.push(job),
          onFatal: (error) => {
            throw error;
          },
        },
      },
      [...this.kept.values()],
    );
  }

  #save(changes: readonly VoteChange[], done: (error?: Error) => void): void {
    this.writes++;
    this.#jobs.push(() => {
      for (const { key, value } of changes) {
        const name = Buffer.from(key).toString('hex');
        if (value === undefined) this.kept.delete(name);
        else this.kept.set(name, { key, value });
      }
      done();
    });
  }

  /** True if the disk permits it to vote. */
  get mayVote(): boolean {
    const boot = [...this.kept.values()].find(({ key }) => key[0] === 'b'.charCodeAt(0));
    return (JSON.parse(Buffer.from(boot?.value ?? []).toString()) as { mayVote: boolean }).mayVote;
  }
}

describe('node: votes from one epoch to the next', () => {
  it('goes over to the next epoch, and never back: after a restart it waits for its log', () => {
    const node = new OneNode();

    node.enter(next, 10);
    const after = node.votes?.configuration.epoch;
    node.place = { configuration: founding.configuration, from: 0 };
    node.restart();
    const behind = node.votes;
    node.enter(next, 10);

    expect(after).to.equal(1);
    expect(behind).to.equal(undefined);
    expect(node.votes?.configuration.epoch).to.equal(1);
  });

  it('who lost its disk votes again only in an epoch that began after it was taken in', () => {
    for (const [from, mayVote] of [
      [100, false],
      [101, true],
    ] as const) {
      const node = new OneNode({ isRejoining: true });
      const lost = node.mayVote;
      node.isRejoining = false;
      node.readmittedBy = 100;
      node.epochs.follow();
      node.settle();

      node.enter(next, from);

      expect(lost).to.equal(false);
      expect(node.mayVote, `from ${from}`).to.equal(mayVote);
    }
  });

  it('a node that lost its disk votes in an epoch that begins right after its readmission, if it learns of both at once', () => {
    const node = new OneNode({ isRejoining: true });
    Object.assign(node, { isRejoining: false, readmittedBy: 100 });

    node.enter(next, 101);

    expect(node.mayVote).to.equal(true);
  });

  it('a node that lost its disk votes in an epoch from a snapshot, if it had applied the log up to its readmission before', () => {
    for (const [appliedIndex, mayVote] of [
      [99, false],
      [100, true],
    ] as const) {
      const node = new OneNode({ isRejoining: true });
      Object.assign(node, { isRejoining: false, readmittedBy: 100, appliedIndex });
      node.epochs.follow();
      node.settle();
      node.restart();
      const inSameEpoch = node.mayVote;

      node.enter(next, 0);

      expect(inSameEpoch).to.equal(false);
      expect(node.mayVote, `applied ${appliedIndex}`).to.equal(mayVote);
    }
  });

  it('who lost its disk does not vote in an epoch that it comes to on the way back, also after another restart', () => {
    const node = new OneNode({ isRejoining: true });
    node.restart();

    node.enter(next, 50);

    expect(node.mayVote).to.equal(false);
  });

  it('a learner asks for no writes while nothing changes', () => {
    const { members, ...others } = founding.configuration;
    const node = new OneNode({ configuration: { ...others, members: members.slice(1) } });

    node.epochs.follow();

    expect(node.writes).to.equal(0);
  });

  it('who joined after the founding and lost its disk does not vote in the epoch that it finds, even if it was taken in before', () => {
    const { members, ...others } = founding.configuration;
    const node = new OneNode({ isRejoining: true, configuration: { ...others, members: members.slice(1) } });
    // The others have taken it in, while it still reads their snapshot.
    node.isRejoining = false;
    node.readmittedBy = 100;
    node.epochs.follow();
    node.settle();
    node.restart();

    node.enter(next, 0);
    const found = node.mayVote;
    node.enter({ ...next, epoch: 2 }, 101);

    expect(found).to.equal(false);
    expect(node.mayVote).to.equal(true);
  });

  it('never goes back either if it is no member of the next epoch, because it has deleted its votes', () => {
    const node = new OneNode();

    node.enter({ ...next, members: next.members.slice(1) }, 10);
    node.place = { configuration: founding.configuration, from: 0 };
    node.restart();

    expect(node.votes).to.equal(undefined);
  });

  it('takes no part in an epoch of which it is no member', () => {
    const node = new OneNode();

    node.enter({ ...next, members: next.members.slice(1) }, 10);

    expect(node.votes).to.equal(undefined);
  });
});

describe('node: changes of the members that are voted on', () => {
  it('a member approves one in an epoch; another only once that has failed', () => {
    const network = new VoteNetwork(4);
    const first = network.begin(0, asked(adding(5)));
    const second = network.begin(1, asked(adding(6)));
    network.castAll([0], first, 'approve');

    const both = network.cast(0, second, 'approve');
    const against = network.cast(1, second, 'reject');
    network.castAll([1, 2, 3], first, 'reject');
    network.pass(100);
    network.castAll([0], second, 'approve');

    expect(both.failure?.code).to.equal('wrong_state');
    expect(against.failure).to.equal(undefined);
    expect(network.view(0, first)?.outcome).to.equal('reject');
    expect(network.view(0, second)?.ballots.filter(({ choice }) => choice === 'approve')).to.have.length(1);
  });

  it('a member whose files were put back from a copy approves no second one, once others have told it of the first', () => {
    const network = new VoteNetwork(4);
    const first = network.begin(0, asked(adding(5)));
    const second = network.begin(1, asked(adding(6)));
    const copy = network.node(3).disk.records();
    network.castAll([3], first, 'approve');

    network.kill(3);
    network.node(3).disk.restore(copy);
    network.start(3);
    network.pass(3000);

    expect(network.cast(3, second, 'approve').failure?.code).to.equal('wrong_state');
  });

  it('are not opened when an approval would permit nothing: it would block every other successor of the epoch', () => {
    const network = new VoteNetwork(4);

    const refused = impossible.map((flaw) => network.open(0, asked({ ...adding(5), ...flaw })).failure);

    for (const failure of refused) expect(failure).to.deep.include({ code: 'invalid_argument', data: { path: 'payload', in: 'body' } });
  });

  it('are approved by no policy and no person when a liar opens them anyway', () => {
    const network = new VoteNetwork(4, { autoApprove: ['membership', 'evict'] });
    const liar = network.corrupt(1);
    const ids = impossible.map((flaw, i) => {
      const { kind, subject, payload } = { ...adding(5), ...flaw };
      const bytes = new TextEncoder().encode(payload);
      const items = [{ subject, payloadDigest: digestOf(nodeHashes.sha256(bytes)) }];
      const proposal = network.electorate.proposal({ kind, items, proposerSeq: 1_790_000_000_000 + i, timeoutMs: 60_000 });
      liar.sayToAll({ type: 'proposal', bytes: encodeSignedProposal(proposal) }, { type: 'blob', bytes });
      return proposal.id;
    });

    network.pass(100);

    for (const id of ids) {
      expect(network.view(2, id)).to.deep.include({ state: 'open', ballots: [] });
      expect(network.cast(2, id, 'approve').failure).to.include({ code: 'wrong_state' });
      expect(network.cast(2, id, 'reject').failure).to.equal(undefined);
    }
  });

  it('are approved only while the newcomer is a running learner that has caught up', () => {
    const network = new VoteNetwork(4, { autoApprove: ['membership'], policies: { 3: [] } });
    for (const node of newcomers) network.strangers.add(node);
    const id = network.begin(0, asked(adding(5)));
    network.pass(2000);

    const early = network.cast(3, id, 'approve');
    network.strangers.clear();
    for (const node of newcomers) network.gone.add(node);
    network.pass(2000);
    const away = network.cast(3, id, 'approve');
    const before = network.view(0, id)?.ballots;
    network.gone.clear();
    network.pass(2000);

    for (const { failure } of [early, away]) {
      expect(failure?.code, 'it may be tried again').to.equal('unavailable');
      expect(failure?.detail).to.contain('running learner that has caught up');
    }
    expect(before).to.deep.equal([]);
    expect(network.view(3, id)?.outcome).to.equal('approve');
  });

  it('need a policy that names them: * is all kinds but those that the log carries out', () => {
    const network = new VoteNetwork(4, { autoApprove: ['*'] });

    const ordinary = network.begin(0, { kind: 'deploy' });
    const guarded = ['deployment-approve', 'secret-unlock', 'force'].map((kind) => network.begin(0, { kind }));
    guarded.push(network.begin(0, asked(adding(5))));
    network.pass(2000);

    expect(network.view(1, ordinary)?.outcome).to.equal('approve');
    for (const id of guarded) expect(network.view(1, id)?.ballots).to.deep.equal([]);
  });

  it('a liar can not keep the members from its own eviction by a vote that needs its ballot too, or lasts a week', () => {
    const { configuration, n, quorum } = new Electorate(4);
    const voters = configuration.members.map(({ nodeId }) => nodeId);
    const { kind, subject, payload } = changeTo(configuration, voters);
    for (const terms of [{ minSupport: n }, { minSupport: quorum, timeoutMs: 604_800_000 }]) {
      const network = new VoteNetwork(4, { policies: { 0: ['membership'], 1: ['membership'] } });
      const bytes = new TextEncoder().encode(payload);
      const items = [{ subject, payloadDigest: digestOf(nodeHashes.sha256(bytes)) }];
      const trap = network.electorate.proposal({ proposer: 3, proposerSeq: 1, kind, items, timeoutMs: 60_000, ...terms });
      const liar = network.corrupt(3);
      liar.sayToAll({ type: 'proposal', bytes: encodeSignedProposal(trap) }, { type: 'blob', bytes });
      network.settle();

      const id = network.begin(0, asked(changeTo(configuration, voters.slice(0, 3))));
      network.castAll([0, 1, 2], id, 'approve');

      expect(network.view(0, id)?.outcome, JSON.stringify(terms)).to.equal('approve');
    }
  });

  it('approves no second one by policy either, nor after the first was approved', () => {
    const network = new VoteNetwork(4, { autoApprove: ['membership'] });

    const first = network.begin(0, asked(adding(5)));
    network.pass(100);
    const second = network.begin(1, asked(adding(6)));
    network.pass(100);

    expect(network.view(2, first)?.outcome).to.equal('approve');
    expect(network.view(2, second)).to.include({ state: 'open' });
    expect(network.cast(3, second, 'approve').failure?.code).to.equal('wrong_state');
  });

  it('two votes on one change are both approved: leaders that follow each other may both have asked', () => {
    const network = new VoteNetwork(4, { autoApprove: ['membership'] });
    const one = network.open(0, asked(adding(5)));
    const two = network.open(1, asked(adding(5)));
    network.settle();
    network.pass(100);

    const late = network.begin(2, asked(adding(5)));
    network.pass(100);

    for (const id of [one.value ?? '', two.value ?? '', late]) expect(network.view(3, id)?.outcome).to.equal('approve');
  });

  it('approves by policy what it could not approve while another change was open', () => {
    const network = new VoteNetwork(4, { policies: { 1: ['membership'], 2: ['membership'] } });
    const first = network.begin(0, asked(adding(6)));
    const second = network.begin(0, asked(adding(5)));
    const barred = network.view(3, second)?.ballots;

    network.castAll([0, 3], first, 'reject');
    network.pass(100);

    expect(barred).to.deep.equal([]);
    expect(network.view(3, first)?.outcome).to.equal('split');
    expect(network.view(3, second)?.ballots.map(({ choice }) => choice)).to.deep.equal(['approve', 'approve']);
  });
});

/** Changes that no approval permits, each with a different mistake. */
const impossible: readonly Partial<GuardedAction>[] = [
  { payload: '' },
  { payload: '{"members":["a"]}' },
  { payload: ` ${adding(5).payload}` },
  // A decoder drops this byte order mark, but the signed digest includes it.
  { payload: `\ufeff${adding(5).payload}` },
  { subject: 'epoch:2' },
  { kind: 'evict' },
];

describe('A renewal of the epoch', () => {
  const voters = founding.configuration.members.map(({ nodeId }) => nodeId);

  /** Opens the vote on a renewal. Returns a function that says how it has ended after some time. */
  function renewal(network: VoteNetwork): (ms: number) => string | undefined {
    const id = network.begin(0, { ...asked(changeTo(network.node(0).configuration, voters)), timeoutMs: 3_600_000 });
    return (ms) => {
      network.pass(ms);
      return network.view(0, id)?.outcome ?? undefined;
    };
  }

  it('is approved without people or policies once a voter has lost its disk', () => {
    const network = new VoteNetwork(4);
    network.lost = voters.slice(3);

    expect(renewal(network)(100)).to.equal('approve');
  });

  describe('after another change was approved', () => {
    function approved(change: GuardedAction): { readonly network: VoteNetwork; readonly id: string } {
      const network = new VoteNetwork(4, { autoApprove: ['membership'] });
      network.begin(0, asked(change));
      network.pass(100);
      return { network, id: network.begin(0, asked(changeTo(network.node(0).configuration, voters))) };
    }
    const stateOf = (network: VoteNetwork, change: GuardedAction): string | undefined => network.votes(1).succession(change).state;

    it('makes a new voter void if people approve it, also after a restart', () => {
      const { network, id } = approved(adding(5));
      const before = stateOf(network, adding(5));

      network.castAll([0, 1, 2], id, 'approve');
      network.pass(100);
      network.kill(1);
      network.start(1);

      expect(before).to.equal('approved');
      expect(stateOf(network, adding(5))).to.equal('rejected');
      expect(stateOf(network, changeTo(network.node(0).configuration, voters))).to.equal('approved');
    });

    it('is named to those who want a further change instead of the new voter', () => {
      const { network } = approved(adding(5));
      const id = network.begin(0, asked(changeTo(founding.configuration, [...voters.slice(1), ...newcomers.slice(0, 1)])));

      expect(network.cast(0, id, 'approve').failure?.detail).to.include('void the approval');
    });

    it('makes no replacement of a voter void: both successors could have a quorum', () => {
      const { network, id } = approved(changeTo(founding.configuration, [...voters.slice(1), ...newcomers.slice(0, 1)]));

      expect(network.cast(0, id, 'approve').failure?.code).to.equal('wrong_state');
    });
  });

  it('is approved by no policy while no voter has lost its disk', () => {
    expect(renewal(new VoteNetwork(4, { autoApprove: ['membership'] }))(3000)).to.equal(undefined);
  });

  it('waits longer each time for the same voter, but not for another one', () => {
    const network = new VoteNetwork(4);
    const seconds = [3, 3, 3, 2].map((voter) => {
      network.lost = voters.slice(voter, voter + 1);
      const after = renewal(network);
      let waited = 0;
      while (after(1000) === undefined) waited++;
      network.enter([]);
      return Math.round(waited / 10) * 10;
    });

    expect(seconds).to.deep.equal([0, 10, 20, 0]);
  });

  for (const [approver, outcomes] of [
    [0, [undefined, 'approve']],
    [3, ['approve', undefined]],
  ] as const)
    it(`leaves a way to the next epoch if ${approver === 3 ? 'the lost' : 'another'} voter has approved another change`, () => {
      const network = new VoteNetwork(4);
      const promotion = network.begin(1, asked(adding(5)));
      network.castAll([approver], promotion, 'approve');
      network.lost = voters.slice(3);

      const renewed = renewal(network)(3000);
      for (const member of [1, 2]) network.cast(member, promotion, 'approve');
      network.pass(100);

      expect([renewed, network.view(1, promotion)?.outcome ?? undefined]).to.deep.equal(outcomes);
    });

  it('waits for an open eviction, which it would make void', () => {
    const network = new VoteNetwork(4);
    const eviction = network.begin(1, asked(changeTo(founding.configuration, voters.slice(0, 3))));
    network.lost = voters.slice(3);

    const after = renewal(network);
    const early = after(3000);
    network.castAll([0, 1, 2], eviction, 'reject');

    expect([early, after(2000)]).to.deep.equal([undefined, 'approve']);
  });
});

describe('votes: the epochs of one node', () => {
  it('has no newest votes between the arrival of an epoch in the log and its beginning', () => {
    const node = new LoneEpochs();
    const first = node.epochs.newest;

    node.epoch = 1;
    const between = [node.epochs.newest, node.epochs.current === first];
    node.epochs.follow();

    expect([first?.configuration.epoch, ...between, node.epochs.newest?.configuration.epoch]).to.deep.equal([0, undefined, true, 1]);
  });

  it('sends nothing after a stop', () => {
    const stopped = new LoneEpochs();
    const running = new LoneEpochs();

    stopped.epochs.stop();
    for (const node of [stopped, running]) node.settle();

    expect([stopped.frames, running.frames]).to.deep.equal([0, 3]);
  });

  it('counts a node as lost until it is readmitted, and then lets it vote in the next epoch', () => {
    const node = new LoneEpochs([], { isRejoining: true });

    const isLost = [true, false].map((isRejoining) => ((node.isRejoining = isRejoining), node.enter(0), node.votes.isLost));
    node.enter(1);

    expect([...isLost, node.votes.mayVote]).to.deep.equal([true, false, true]);
  });

  it('stops a node that is no member if it can not delete its votes', () => {
    const boot = bootChange({ boot: 1, generation: 1, epoch: 0, mayVote: true, forgotten: [] });
    const node = new LoneEpochs([boot, proposalChange(four.proposal())], { self: 'stranger' as never });
    node.disk.fails = new Error('the disk is full');

    node.enter(1);

    expect([node.epochs.current, node.fatal]).to.deep.equal([undefined, [node.disk.fails]]);
  });
});
