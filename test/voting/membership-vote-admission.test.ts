import { expect } from 'chai';
import { type GuardedAction, payloadDigest } from '../../src/byzantine/certificates/guard.ts';
import { encodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import type { Proposal, SignedProposal } from '../../src/byzantine/proposal.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { MembershipVoteAdmission } from '../../src/voting/membership-vote-admission.ts';
import { asked, changeTo } from '../support/votes/changes.ts';
import { Electorate } from '../support/votes/electorate.ts';
import { type Liar, VoteNetwork } from '../support/votes/vote-network.ts';
import { proposalWith } from './lone-member.ts';

const dayMs = 86_400_000;
const { configuration } = new Electorate(4);
const voters = configuration.members.map(({ nodeId }) => nodeId);
const renewal = changeTo(configuration, voters);
const eviction = changeTo(configuration, voters.slice(0, 3));
const nothing = payloadDigest(nodeHashes, '');
/** Eight such proposals fill a proposer's room, and 250 of their certificates a node's. */
const bulk = Array.from({ length: 1000 }, (_, i) => ({ subject: `${i}`.padEnd(256, 'x'), payloadDigest: nothing }));

/** Four members, of which the last one lies. */
class Attacked extends VoteNetwork {
  readonly liar: Liar;
  #seq = 0;

  constructor() {
    super(4);
    this.liar = this.corrupt(3);
  }

  propose(to: readonly number[], terms: Partial<Proposal>): SignedProposal {
    const signed = this.electorate.proposal({ proposer: 3, proposerSeq: ++this.#seq, timeoutMs: dayMs, ...terms });
    for (const member of to) this.liar.say(member, { type: 'proposal', bytes: encodeSignedProposal(signed) });
    return signed;
  }

  proposeChange(to: readonly number[], { kind, subject, payload }: GuardedAction, terms: Partial<Proposal> = {}): SignedProposal {
    const signed = this.propose(to, { kind, items: [{ subject, payloadDigest: payloadDigest(nodeHashes, payload) }], ...terms });
    for (const member of to) this.liar.say(member, { type: 'blob', bytes: new TextEncoder().encode(payload) });
    return signed;
  }

  fillRoom(of: readonly number[], kind = 'junk'): void {
    for (let i = 0; i < 8; i++) this.propose(of, { kind, items: bulk, timeoutMs: 7 * dayMs });
    this.pass(1000);
  }

  passDay(): void {
    this.skip(dayMs);
    this.pass(5000);
  }

  /** The outcome of a new vote on the liar's eviction that all others want to approve. */
  evict(): string | undefined {
    const id = this.begin(2, asked(eviction));
    this.castAll([0, 1, 2], id, 'approve');
    this.pass(3000);
    return this.view(2, id)?.outcome;
  }
}

describe("votes: a liar's votes on the members @slow", () => {
  it('end once a member has approved them, even if the others have no room for the liar @slow', () => {
    const network = new Attacked();
    network.fillRoom([1, 2]);
    const { id } = network.proposeChange([0], renewal);
    network.pass(1000);

    network.castAll([0], id, 'approve');
    network.pass(3000);
    network.passDay();

    expect(network.evict()).to.equal('approve');
  });

  it('end, and stay known, although all members have forgotten later votes of the liar @slow @soak', () => {
    const network = new Attacked();
    const ended = network.proposeChange([0, 1, 2], renewal, { timeoutMs: 100 });
    const traps = [network.proposeChange([0], renewal), network.proposeChange([1], eviction)];
    for (let i = 0; i < 250; i++) {
      network.propose([0, 1, 2], { kind: 'junk', items: bulk, timeoutMs: 100 });
      network.pass(1000);
      network.liar.heard.length = 0;
    }
    network.kill(2);
    network.start(2);

    const casts = traps.map(({ id }, member) => network.cast(member, id, 'approve'));
    network.pass(3000);
    network.passDay();

    expect(casts).to.deep.equal([{ value: true }, { value: true }]);
    expect(network.view(2, ended.id)?.state).to.equal('no_consensus');
    expect(network.evict()).to.equal('approve');
  });

  it("get 16 places beyond the liar's room for its own approvals", () => {
    const network = new Attacked();
    network.fillRoom([0]);

    for (let i = 0; i < 20; i++) {
      const signed = network.proposeChange([], renewal);
      network.liar.say(0, { type: 'ballot', ballot: network.electorate.ballot(3, signed, [0]) });
      network.propose([0], signed.proposal);
    }
    network.settle();

    expect(network.votes(0).counters.open).to.equal(8 + 16);
  });

  it('get no more approvals of a member at a time than the others have places for', () => {
    const network = new Attacked();
    const votes = Array.from({ length: 17 }, () => network.proposeChange([0], renewal));
    network.settle();

    const refusals = votes.flatMap(({ id }) => network.cast(0, id, 'approve').failure?.code ?? []);

    expect(refusals).to.deep.equal(['overloaded']);
  });

  it('are taken 64 at once, and then one in 10 minutes', () => {
    const network = new Attacked();

    const open = [0, 600_000].map((ms) => {
      network.skip(ms);
      for (let i = 0; i < 70; i++) network.proposeChange([0], renewal);
      network.settle();
      return network.votes(0).counters.open;
    });

    expect(open).to.deep.equal([64, 65]);
  });

  it('hold up no renewal if they are invalid evictions, or their time is up @slow', () => {
    const network = new Attacked();
    network.fillRoom([0]);
    network.proposeChange([1, 2], eviction, { timeoutMs: 100 });
    network.fillRoom([1, 2], 'evict');
    network.lost = voters.slice(3);

    const id = network.begin(0, asked(renewal));
    network.pass(3000);

    expect(network.view(0, id)?.outcome).to.equal('approve');
  });
});

describe('votes: the admission of a proposal', () => {
  const onMembers = proposalWith({ kind: 'evict', options: ['abort', 'approve'] });

  /** `approvers` have sent ballots for the second option, which is the approval. */
  function door(hasRoom: boolean, approvers: readonly number[] = []) {
    const open = new Set<string>();
    const admissions = new MembershipVoteAdmission({
      open: { hasRoomFor: (_: number, bytes: number) => hasRoom && bytes === 0, has: (id: string) => open.has(id) },
      early: { votersFor: (_: string, choice: number) => (choice === 1 ? approvers : []) },
    } as never);
    let made = 0;
    /** Returns how many votes like this one are taken at this moment, up to 200. */
    const count = (nowMs: number, signed: SignedProposal = onMembers, staysOpen = false): number => {
      for (let taken = 0; taken < 200; taken++) {
        const id = `${made++}` as SignedProposal['id'];
        if (!admissions.admit({ ...signed, id }, nowMs)) return taken;
        if (staysOpen) open.add(id);
      }
      return 200;
    };
    return { count, open };
  }

  it('takes 64 votes on the members of each proposer at once, and then one in ten minutes', () => {
    const { count } = door(true);
    const ofAnother = proposalWith({ kind: 'evict', proposer: 2 });

    expect([count(1000), count(1000, ofAnother), count(600_999), count(601_000), count(10 ** 9)]).to.deep.equal([64, 64, 0, 1, 64]);
  });

  it('takes 16 more at a time for each member that approves, even without room', () => {
    const { count, open } = door(false, [2, 3]);

    const atOnce = count(0, onMembers, true);
    open.delete('0');

    expect([atOnce, count(0, onMembers, true)]).to.deep.equal([32, 1]);
  });

  it("lets an approving member pay for 64 of them, beside the proposer's own", () => {
    expect([door(false, [2]).count(0), door(true, [2]).count(0), door(false).count(0)]).to.deep.equal([64, 128, 0]);
  });
});
