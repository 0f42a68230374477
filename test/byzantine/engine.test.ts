import { expect } from 'chai';
import { proposalNumber } from '../../sim/votes/light-crypto.ts';
import type { Statement } from '../../src/byzantine/agreement/statement.ts';
import { expired, type Witness } from '../../src/byzantine/ballots/witness.ts';
import type { EngineOptions } from '../../src/byzantine/engine.ts';
import { Engine } from '../../src/byzantine/engine.ts';
import type { ByzantineMessage, StatementMessage } from '../../src/byzantine/messages.ts';
import type { DurableVoteState, EngineReady } from '../../src/byzantine/ready.ts';
import { emptyVoteState } from '../../src/byzantine/ready.ts';
import { proposalFacts, Signing, statement, vote, x, y } from '../support/votes/byzantine.ts';

const sign = new Signing();
const approve = Uint8Array.of(0);
const none = undefined;
const approved = sign.valueOf(proposalFacts.proposal, approve);

/** Member 0 of four, whose leader of view r is r mod 4. */
const engine = (options: Partial<EngineOptions> = {}, nowMs = 0): Engine =>
  new Engine({ proposalFacts, self: 0, boot: 1, voteCrypto: sign, timeoutMs: 1000, viewMs: () => 150, ...options }, nowMs);

/** Takes all output, and signs the things to sign. */
function drain(of: Engine, nowMs = 0): EngineReady {
  let all: EngineReady = { toSign: [], save: none, messages: [], decided: none, evidence: [], breach: none };
  for (let ready = of.takeReady(); ready !== undefined; ready = of.takeReady()) {
    for (const unsigned of ready.toSign) {
      of.signed('choices' in unsigned ? sign.ballot(0, unsigned) : sign.expiry(0, unsigned), nowMs);
    }
    all = {
      toSign: [...all.toSign, ...ready.toSign],
      save: ready.save ?? all.save,
      messages: [...all.messages, ...ready.messages],
      decided: ready.decided ?? all.decided,
      evidence: [...all.evidence, ...ready.evidence],
      breach: ready.breach ?? all.breach,
    };
  }
  return all;
}

/** The kinds of messages sent to member 1. */
const told = (ready: EngineReady, to = 1): string[] => ready.messages.flatMap((out) => (out.to === to ? [out.message.type] : []));

const says = (fields: Partial<Statement>, more: Partial<StatementMessage> = {}): StatementMessage => ({
  type: 'statement',
  statement: statement(fields),
  seen: none,
  ballots: Uint8Array.of(0),
  expiries: Uint8Array.of(0),
  asks: false,
  ...more,
});

const ballotOf = (voter: number, choice = 0): ByzantineMessage => ({ type: 'ballot', ballot: sign.by(voter, choice) });

/** An engine with the ballots of members 1 and 2 and its own, so it has voted in phase 1. */
function conclusive(): Engine {
  const one = engine();
  one.cast(approve, 0);
  drain(one);
  one.step(1, ballotOf(1), 0);
  one.step(2, ballotOf(2), 0);
  return one;
}

describe('byzantine: the engine, ballots', () => {
  it('casts one final ballot', () => {
    const one = engine();

    expect(one.cast(Uint8Array.of(7), 0), 'no option').to.equal(false);
    expect(one.cast(approve, 0)).to.equal(true);
    expect(one.cast(Uint8Array.of(1), 0)).to.equal(false);
    const { toSign, save, messages } = drain(one);
    expect(one.cast(Uint8Array.of(1), 0)).to.equal(false);

    expect(toSign).to.deep.equal([{ proposal: proposalFacts.proposal, voter: 0, choices: approve }]);
    expect(save?.ballot?.ballot.choices).to.deep.equal(approve);
    expect(messages.map(({ to, message }) => [to, message.type])).to.deep.equal([1, 2, 3].map((to) => [to, 'ballot']));
  });

  it('hands its ballot out to be saved along with the messages that hold it', () => {
    const one = engine();
    one.cast(approve, 0);
    const first = one.takeReady();
    expect(first).to.deep.include({ save: none, messages: [] });

    one.signed(sign.by(0, 0), 0);

    const second = one.takeReady();
    expect(second?.save?.ballot).to.equal(second?.messages[0]?.message.type === 'ballot' ? second.messages[0].message.ballot : 0);
  });

  it('after a restart it has no second opinion', () => {
    const { save } = drain(conclusive());

    expect(engine({ boot: 2, ...withMemory(save) }).cast(Uint8Array.of(1), 0)).to.equal(false);
  });

  it('shows all ballots with their voters', () => {
    expect(conclusive().ballots.map((ballot) => ballot?.choices[0])).to.deep.equal([0, 0, 0, none]);
  });

  it('distinguishes late messages from wrong ones', () => {
    const one = conclusive();

    expect(one.step(1, ballotOf(1), 0).type).to.equal('ignored');
    expect(one.step(1, { type: 'ballot', ballot: sign.forged(3, 0) }, 0).type).to.equal('rejected');
    expect(one.step(0, ballotOf(3), 0).type, 'from itself').to.equal('ignored');
    expect(one.step(9, ballotOf(3), 0).type, 'from a non-member').to.equal('ignored');
    expect(one.step(1, says({ view: 2, viewChange: 1 }), 0).type).to.equal('rejected');
    expect(one.step(1, says({}, { ballots: Uint8Array.of(255) }), 0).type).to.equal('rejected');
  });
});

describe('byzantine: the engine, statements', () => {
  it('saves its statement along with the messages that hold it, and sends only the newest', () => {
    const one = conclusive();
    one.step(1, says({ current: [approved, none, none, none] }), 0);
    one.step(2, says({ current: [approved, none, none, none] }), 0);

    const { save, messages } = drain(one);

    expect(save?.statement.current).to.deep.equal([approved, approved, none, none]);
    const sent = messages.flatMap(({ message }) => (message.type === 'statement' ? [message.statement] : []));
    expect(sent).to.deep.equal([save?.statement, save?.statement, save?.statement]);
  });

  it('saves the witness of a value before it votes for it', () => {
    expect(drain(conclusive()).save?.witnesses.map(({ value }) => value)).to.deep.equal([approved]);
  });

  it('repeats its earlier statement after a restart, with the new boot number', () => {
    const before = drain(conclusive()).save;

    const again = engine({ boot: 2, ...withMemory(before) });
    again.tick(0);

    expect(again.statement).to.deep.equal({ ...before?.statement, boot: 2 });
    expect(told(drain(again))).to.deep.equal(['ballot', 'statement']);
  });

  it('votes after a restart for no other value', () => {
    const again = engine({ boot: 2, ...withMemory(drain(conclusive()).save) });
    for (const voter of [1, 2, 3]) again.step(voter, ballotOf(voter, 1), 0);

    expect(again.statement.current[0]).to.equal(approved);
  });

  it('ignores an older statement that comes later', () => {
    const one = engine();
    one.step(1, says({ revision: 5, viewChange: 3 }), 0);

    expect(one.step(1, says({ revision: 4, viewChange: 9 }), 0).type).to.equal('ignored');
    one.step(2, says({ viewChange: 9 }), 0);
    expect(one.statement.viewChange).to.equal(3);
  });

  it('reports a member that contradicts itself, once', () => {
    const one = engine();
    one.step(1, says({ revision: 1, current: [approved, none, none, none] }), 0);
    one.step(1, says({ revision: 2, current: [x, none, none, none] }), 0);
    one.step(1, says({ revision: 3, current: [approved, none, none, none] }), 0);

    expect(drain(one).evidence.map(({ kind, member }) => [kind, member])).to.deep.equal([['equivocation_mac', 1]]);
  });

  it('decides with the witness, and once a boot', () => {
    const one = conclusive();
    drain(one);
    one.step(1, says({ decided: approved }), 0);
    one.step(2, says({ decided: approved }), 0);

    expect(drain(one).decided?.outcome).to.deep.equal(approve);
    one.step(3, says({ decided: approved }), 0);
    expect(drain(one).decided).to.equal(undefined);
  });

  it('stops at two decisions, and says so once', () => {
    const one = conclusive();
    one.step(1, says({ decided: approved }), 0);
    one.step(2, says({ decided: approved }), 0);
    drain(one);

    one.step(1, says({ revision: 2, decided: x }), 0);
    one.step(3, says({ decided: x }), 0);

    expect(drain(one).breach).to.have.members([approved, x]);
    expect(one.wakeAtMs).to.equal(Number.POSITIVE_INFINITY);
    expect(one.step(2, ballotOf(3), 0).type).to.equal('ignored');
    expect(one.takeReady()).to.equal(undefined);
  });
});

describe('byzantine: the engine, witnesses', () => {
  it('asks members that name a decided value for its witness, and reports the decision when it has it', () => {
    const one = engine();
    one.step(1, says({ decided: approved }), 0);
    one.step(2, says({ decided: approved }), 0);
    const asked = drain(one);
    expect(asked.decided).to.equal(undefined);
    expect([told(asked, 1), told(asked, 2), told(asked, 3)]).to.deep.equal([['want', 'statement'], ['want', 'statement'], ['statement']]);

    const { save } = drain(conclusive());
    const [witness] = save?.witnesses ?? [];
    if (witness !== undefined) one.step(2, { type: 'witness', witness }, 0);

    const got = drain(one);
    expect(got.decided?.value).to.equal(approved);
    expect(got.save?.witnesses).to.deep.equal([witness]);
  });

  it('keeps to its own ballot in a witness, if its files were put back from a copy', () => {
    const one = engine({ memory: emptyVoteState(1) });
    const ballots = [0, 1, 2].map((voter) => sign.by(voter, 0));
    one.step(
      1,
      { type: 'witness', witness: { proposal: proposalFacts.proposal, value: approved, outcome: approve, ballots, expiries: [] } },
      0,
    );

    expect(one.ownBallot?.choices).to.deep.equal(approve);
    expect(one.cast(Uint8Array.of(1), 0)).to.equal(false);
    expect(drain(one).save?.ballot).to.deep.equal(ballots[0]);
  });

  it('takes no bad witness', () => {
    const one = engine();
    const outcome = Uint8Array.of(1);
    const value = sign.valueOf(proposalFacts.proposal, outcome);
    const ballots = [1, 2, 3].map((voter) => sign.forged(voter, 1));

    const verdict = one.step(
      1,
      { type: 'witness', witness: { proposal: proposalFacts.proposal, value, outcome, ballots, expiries: [] } },
      0,
    );

    expect(verdict).to.deep.equal({ type: 'rejected', why: 'bad witness: a ballot is not signed by its voter' });
  });

  it('answers requests for one, but no flood of them', () => {
    const one = conclusive();
    drain(one);
    for (let i = 0; i < 100; i++) one.step(1, { type: 'want', value: approved }, 0);
    one.step(2, { type: 'want', value: x }, 0);

    const { messages } = drain(one);

    expect(messages.map(({ to, message }) => [to, message.type])).to.deep.equal([0, 1, 2, 3].map(() => [1, 'witness']));
  });

  it('sends the witness with its proposal as the leader', () => {
    const leader = conclusive();
    drain(leader);
    const here = { view: 4, frozen: [vote(0, approved), none, none, none] } as const;
    leader.step(1, says(here), 0);
    leader.step(2, says(here), 0);
    leader.step(3, says(here), 0);

    const ready = drain(leader);

    expect(ready.save?.statement.proposed).to.equal(approved);
    expect(told(ready)).to.deep.equal(['witness', 'statement']);
  });
});

describe('byzantine: the engine, time', () => {
  it('stops waiting at the deadline, names the open items, and lets a leader close them', () => {
    const one = engine();
    expect(one.wakeAtMs).to.equal(1000);

    one.tick(1000);

    expect(drain(one, 1000).save?.expiry?.expiry.items).to.deep.equal(Uint8Array.of(1));
    for (const voter of [1, 2]) one.step(voter, { type: 'expiry', expiry: sign.expiryBy(voter, proposalFacts, 0) }, 1000);
    expect(one.statement.current[0], 'not in view 0').to.equal(undefined);
    for (const voter of [1, 2, 3]) one.step(voter, says({ view: 4 }), 1000);
    const [witness] = drain(one, 1000).save?.witnesses ?? [];
    expect(witness?.outcome).to.deep.equal(Uint8Array.of(expired));
  });

  it('lets nothing expire that it holds conclusive ballots for', () => {
    const one = conclusive();
    drain(one);

    one.tick(1000);

    expect(drain(one, 1000).toSign).to.deep.equal([]);
  });

  it('asks for the next view when a view takes too long, half as long again each time', () => {
    const one = conclusive();
    drain(one);
    one.tick(149);
    expect(one.statement.viewChange).to.equal(0);

    one.tick(150);
    expect(one.statement.viewChange).to.equal(1);
    for (const peer of [1, 2]) one.step(peer, says({ revision: 7, viewChange: 1 }), 200);
    expect(one.statement.view).to.equal(1);
    one.tick(424);
    expect(one.statement.viewChange).to.equal(1);
    one.tick(425);
    expect(one.statement.viewChange).to.equal(2);
  });

  it('does not hurry voters: view 0 has no timeout before a ballot is conclusive', () => {
    const one = engine({ timeoutMs: 604_800_000 });
    one.cast(approve, 0);
    drain(one);

    one.tick(600_000_000);

    expect(one.statement.viewChange).to.equal(0);
  });

  it('reminds a silent peer after 100 ms, then half as often each time, at least every two seconds', () => {
    const one = conclusive();
    drain(one);
    const at: number[] = [];
    for (let nowMs = 1; nowMs < 10_000; nowMs++) {
      one.tick(nowMs);
      const ready = drain(one, nowMs);
      if (ready.messages.some(({ to, message }) => to === 3 && message.type === 'statement' && message.asks)) at.push(nowMs);
    }

    // At 150 it asks for view 1. That is news, so the intervals start again.
    expect(at).to.deep.equal([100, 200, 300, 500, 900, 1700, 3300, 5300, 7300, 9300]);
  });

  it('leaves a peer alone that has shown to have all', () => {
    const one = conclusive();
    drain(one);
    const { boot, revision } = one.statement;
    for (const peer of [1, 2, 3]) one.step(peer, says({ revision: 0 }, { seen: { boot, revision }, ballots: Uint8Array.of(7) }), 0);

    one.tick(140);

    expect(drain(one, 140).messages).to.deep.equal([]);
  });

  it('resends after a view has timed out, also to peers that had everything or have decided', () => {
    const one = conclusive();
    one.tick(150);
    drain(one, 150);
    const { boot, revision } = one.statement;
    for (const peer of [1, 2]) one.step(peer, says({ revision: 1 }, { seen: { boot, revision }, ballots: Uint8Array.of(7) }), 150);
    one.step(3, says({ decided: approved }), 150);
    const asked = (nowMs: number): number[] => {
      one.tick(nowMs);
      return drain(one, nowMs).messages.flatMap(({ to, message }) => (message.type === 'statement' && message.asks ? [to] : []));
    };

    expect([asked(300), asked(100_000)]).to.deep.equal([
      [1, 2, 3],
      [1, 2, 3],
    ]);
  });

  it('sends a peer the ballots that it lacks', () => {
    const one = conclusive();
    drain(one);
    one.step(1, says({ revision: 0 }, { ballots: Uint8Array.of(0b011) }), 0);

    one.tick(100);

    const sent = drain(one, 100).messages.flatMap(({ to, message }) =>
      to === 1 && message.type === 'ballot' ? [message.ballot.ballot.voter] : [],
    );
    expect(sent).to.deep.equal([2]);
  });

  it('answers a question at once, but no flood', () => {
    const one = engine();
    let answers = 0;
    for (let i = 0; i < 100; i++) {
      one.step(1, says({ revision: i }, { asks: true }), 0);
      answers += drain(one).messages.length;
    }

    expect(answers).to.equal(4);
  });

  it('asks all others when it starts again, and one whose link is back', () => {
    const again = engine({ boot: 2, memory: emptyVoteState(2) });
    again.tick(0);
    expect(drain(again).messages.map(({ to, message }) => [to, message.type])).to.deep.equal([1, 2, 3].map((to) => [to, 'statement']));
    for (const peer of [1, 2, 3]) again.step(peer, says({ revision: 0 }), 0);
    again.tick(100);
    drain(again, 100);

    again.reconnected(2, 110);
    again.tick(110);

    expect(drain(again, 110).messages.map(({ to }) => to)).to.deep.equal([2]);
  });
});

const expiryOf = (voter: number, of = proposalFacts, ...items: number[]): ByzantineMessage => ({
  type: 'expiry',
  expiry: sign.expiryBy(voter, of, ...items),
});
const approval: Witness = {
  proposal: proposalFacts.proposal,
  value: approved,
  outcome: approve,
  ballots: [1, 2, 3].map((voter) => sign.by(voter, 0)),
  expiries: [],
};
const remembering = (fields: Partial<Statement>): Engine => engine({ memory: { ...emptyVoteState(1), statement: statement(fields) } });

function toldAt(one: Engine, nowMs: number, to = 1): string[] {
  one.tick(nowMs);
  return told(drain(one, nowMs), to);
}

describe('byzantine: the engine, its own ballot and expiry', () => {
  const bundle = { ...proposalFacts, items: 2 };
  const signedAt = (one: Engine, nowMs: number): string[] => (
    one.tick(nowMs), drain(one, nowMs).toSign.map((each) => ('items' in each ? `expiry ${each.items.join()}` : 'ballot'))
  );

  it('takes one signed ballot, and no expiry that is smaller than its last', () => {
    const one = engine({ proposalFacts: bundle });
    for (const signed of [sign.by(0, 0, 0), sign.expiryBy(0, bundle, 0), sign.expiryBy(0, bundle, 0, 1)]) one.signed(signed, 0);
    expect(told(drain(one))).to.deep.equal(['ballot', 'expiry', 'expiry']);

    for (const signed of [sign.by(0, 1, 1), sign.expiryBy(0, bundle, 0)]) one.signed(signed, 0);

    expect(one.takeReady()).to.equal(undefined);
  });

  it('votes at once if its own ballot is the last that was needed', () => {
    const one = engine();
    for (const voter of [1, 2]) one.step(voter, ballotOf(voter), 0);

    one.signed(sign.by(0, 0), 0);

    expect(one.statement.current[0]).to.equal(approved);
  });

  it('sends both again to a silent peer, and nothing of others', () => {
    const one = engine();
    for (const message of [ballotOf(2), expiryOf(2, proposalFacts, 0)]) one.step(2, message, 0);
    for (const signed of [sign.by(0, 0), sign.expiryBy(0, proposalFacts, 0)]) one.signed(signed, 0);
    drain(one);

    expect([one.wakeAtMs, ...toldAt(one, 100)]).to.deep.equal([100, 'ballot', 'expiry', 'statement']);
  });

  it('signs one expiry, and none again after a restart, when it still sends that one and casts no ballot', () => {
    const one = engine();
    expect([999, 1000].map((nowMs) => (one.tick(nowMs), one.takeReady()?.toSign.length))).to.deep.equal([undefined, 1]);
    one.signed(sign.expiryBy(0, proposalFacts, 0), 1000);
    const again = engine({ boot: 2, ...withMemory(drain(one).save) });

    expect([toldAt(again, 0), signedAt(again, 1000), signedAt(one, 1001)]).to.deep.equal([['expiry', 'statement'], [], []]);
    expect(engine({ boot: 2, memory: { ...emptyVoteState(1), expiry: sign.expiryBy(0, proposalFacts, 0) } }).cast(approve, 0)).to.equal(
      false,
    );
  });

  it('casts no ballot from its deadline on, even before the next tick', () => {
    expect([999, 1000].map((nowMs) => [engine().leftMs(nowMs), engine().cast(approve, nowMs)])).to.deep.equal([
      [1, true],
      [0, false],
    ]);
  });

  it('counts the ballots of others after its deadline', () => {
    const one = engine();
    signedAt(one, 1000);

    for (const voter of [1, 2, 3]) one.step(voter, ballotOf(voter), 1001);

    expect(one.statement.current[0]).to.equal(approved);
  });

  it('has no time left once more than F members have signed expiries, however often a liar signs', () => {
    const one = engine({ proposalFacts: bundle });
    for (const expiry of [expiryOf(3, bundle, 0), expiryOf(3, bundle, 0, 1)]) one.step(3, expiry, 0);
    expect(one.leftMs(0)).to.equal(1000);

    one.step(2, expiryOf(2, bundle, 0), 0);

    expect([one.leftMs(0), signedAt(one, 0)]).to.deep.equal([0, ['expiry 3']]);
  });

  it('has its ballot after a restart', () => {
    expect(engine({ boot: 2, ...withMemory(drain(conclusive()).save) }).ownBallot?.choices).to.deep.equal(approve);
  });

  it('signs no expiry once it knows the decision', () => {
    const one = engine();
    for (const peer of [1, 2]) one.step(peer, says({ decided: approved }), 0);

    expect(signedAt(one, 1000)).to.deep.equal([]);
  });

  for (const [what, hasExpired, signed] of [
    ['a larger expiry', false, ['expiry 3']],
    ['no larger expiry if a quorum has expired the vote', true, []],
  ] as const)
    it(`signs ${what} when a double ballot opens another item`, () => {
      const one = engine({ proposalFacts: bundle });
      for (const voter of [1, 2, 3]) one.step(voter, { type: 'ballot', ballot: sign.by(voter, 0, voter === 3 ? 1 : 0) }, 0);
      expect(signedAt(one, 1000)).to.deep.equal(['expiry 2']);
      if (hasExpired) for (const voter of [1, 2]) one.step(voter, expiryOf(voter, bundle, 1), 1000);

      one.step(3, { type: 'ballot', ballot: sign.by(3, 1, 1) }, 1000);

      expect(signedAt(one, 1000)).to.deep.equal(signed);
    });

  it('keeps in a larger expiry the items that have been closed since', () => {
    const memory = { ...emptyVoteState(1), expiry: sign.expiryBy(0, bundle, 0) };
    const one = engine({ proposalFacts: bundle, memory });
    for (const voter of [1, 2, 3]) one.step(voter, { type: 'ballot', ballot: sign.by(voter, 0, voter === 3 ? 1 : 0) }, 0);

    expect(signedAt(one, 1000)).to.deep.equal(['expiry 3']);
  });

  it('adopts its forgotten expiry from a peer, and saves nothing for the ballot of another', () => {
    const one = engine();
    one.step(1, ballotOf(1), 0);
    expect(one.takeReady()).to.equal(undefined);

    one.step(1, expiryOf(0, proposalFacts, 0), 0);

    expect([drain(one).save?.expiry?.expiry.voter, signedAt(one, 1000), one.cast(approve, 0)]).to.deep.equal([0, [], false]);
  });

  it('reports a double ballot once', () => {
    const one = engine();

    for (const choice of [0, 1]) one.step(1, ballotOf(1, choice), 0);

    expect([one.takeReady()?.evidence.map(({ kind }) => kind), one.takeReady()]).to.deep.equal([['double_ballot'], undefined]);
  });
});

describe('byzantine: the engine, what it takes from peers', () => {
  it("is a proposal of the view's leader alone, whom the first 32 bits of the proposal's id choose", () => {
    const one = engine({ proposalFacts: { ...proposalFacts, proposal: proposalNumber(0x11) } });

    expect([1, 2].map((from) => one.step(from, says({ view: 1, proposed: x }), 0).type)).to.deep.equal(['rejected', 'taken']);
  });

  it('is no malformed bitmap of expiries, and no statement twice', () => {
    const one = engine();

    const verdicts = [says({}, { expiries: Uint8Array.of(16) }), says({}), says({})].map((message) => one.step(1, message, 0).type);

    expect(verdicts).to.deep.equal(['rejected', 'taken', 'ignored']);
  });

  it('is no question in a stale statement, and no answer is sent without one', () => {
    const one = engine();

    for (const message of [says({ revision: 5 }), says({ revision: 4 }, { asks: true })]) one.step(1, message, 0);

    expect([one.takeReady(), one.wakeAtMs]).to.deep.equal([undefined, 1000]);
  });

  it('leaves its own question standing when it answers one', () => {
    const one = engine({ memory: emptyVoteState(1) });
    one.tick(0);

    one.step(1, says({}, { asks: true }), 0);
    for (const peer of [2, 3]) one.step(peer, says({ viewChange: 1 }), 0);

    expect(drain(one).messages.find(({ to }) => to === 1)?.message).to.deep.include({ asks: true, seen: { boot: 1, revision: 1 } });
  });

  it('does nothing at a tick once it has stopped', () => {
    const one = remembering({ decided: x });
    for (const peer of [1, 2]) one.step(peer, says({ decided: y }), 0);
    drain(one);

    one.tick(5000);

    expect(one.takeReady()).to.equal(undefined);
  });
});

describe('byzantine: the engine, reminders', () => {
  /** It has the ballot and the expiry of member 2, and nothing to say itself. */
  function holding(): Engine {
    const one = engine();
    for (const message of [ballotOf(2), expiryOf(2, proposalFacts, 0)]) one.step(2, message, 0);
    return one;
  }
  const has = Uint8Array.of(0b100);

  const peers: [string, StatementMessage, string[]][] = [
    ['lacks a ballot', says({}, { expiries: has }), ['ballot', 'statement']],
    ['lacks an expiry', says({}, { ballots: has }), ['expiry', 'statement']],
    ['lacks nothing', says({}, { ballots: has, expiries: has }), []],
    ['has decided', says({ decided: x }), []],
  ];
  for (const [what, message, sent] of peers)
    it(`bring ${sent[0] ?? 'nothing'} to a peer that ${what}`, () => {
      const one = holding();

      for (const each of [says({ revision: 0 }, { ballots: has, expiries: has }), message]) one.step(1, each, 0);

      expect(toldAt(one, 100)).to.deep.equal(sent);
    });

  it('go on until the peer has seen the newest statement, and then end', () => {
    const one = remembering({ revision: 2 });
    const shows = (revision: number): void => {
      for (const peer of [1, 2, 3]) one.step(peer, says({}, { seen: { boot: 1, revision } }), 0);
    };
    shows(1);
    expect(toldAt(one, 0)).to.deep.equal(['statement']);

    shows(2);

    expect([toldAt(one, 100), one.wakeAtMs]).to.deep.equal([[], 1000]);
  });

  it('end after the decision, although it has asked for another view', () => {
    const one = engine({
      memory: { ...emptyVoteState(1), statement: statement({ viewChange: 1, decided: approved }), witnesses: [approval] },
    });

    one.step(1, says({ decided: approved }), 0);

    expect(toldAt(one, 0)).to.deep.equal([]);
  });

  it("don't come with all ballots when it only asks for a view", () => {
    const one = holding();
    one.tick(1000);
    drain(one, 1000);

    one.tick(1150);

    expect([one.statement.viewChange, told(drain(one, 1150)).includes('ballot')]).to.deep.equal([1, false]);
  });

  const outcomes: [string, ByzantineMessage[], boolean][] = [
    ['no outcome', [], true],
    ['conclusive ballots', [ballotOf(1), ballotOf(3)], false],
    ['a quorum of expiries', [expiryOf(1, proposalFacts, 0), expiryOf(3, proposalFacts, 0)], false],
  ];
  for (const [what, messages, isShared] of outcomes)
    it(`${isShared ? 'come' : "don't come"} with all ballots and expiries in a new view, if it has ${what}`, () => {
      const one = holding();
      for (const message of messages) one.step(1, message, 0);
      drain(one);

      for (const peer of [1, 2]) one.step(peer, says({ viewChange: 1 }), 0);

      expect(told(drain(one))).to.deep.equal(isShared ? ['ballot', 'expiry', 'statement'] : ['statement']);
    });
});

describe('byzantine: the engine, missing witnesses', () => {
  const wants = (one: Engine): string[] =>
    drain(one).messages.flatMap(({ to, message }) => (message.type === 'want' ? [`${to} ${message.value[0]}`] : []));
  const naming = says({ view: 1, frozen: [vote(0, x), none, none, none] });

  const cases: [string, Partial<Statement>, StatementMessage, string[]][] = [
    ["its leader's proposal", { view: 1 }, says({ view: 1, proposed: x }), ['1 a']],
    ['no proposal, once it has voted in the view', { view: 1, current: [y, none, none, none] }, says({ view: 1, proposed: x }), []],
    ['its own vote of phase 3', { current: [none, none, x, none] }, naming, ['1 a']],
    ['its own earlier vote of phase 3', { view: 1, frozen: [none, none, vote(0, x), none] }, naming, ['1 a']],
    ['no vote of another phase', { view: 1, frozen: [vote(0, x), vote(0, x), none, vote(0, x)], current: [x, x, none, x] }, naming, []],
    ['nothing from a peer that names other values', { current: [none, none, y, none] }, naming, []],
  ];
  for (const [what, own, message, asked] of cases)
    it(`are asked for ${what}`, () => {
      const one = remembering(own);

      one.step(1, message, 0);

      expect(wants(one)).to.deep.equal(asked);
    });

  for (const [what, own, asked] of [
    ['as the leader', { view: 4 }, ['1 a']],
    ['not after its proposal', { view: 4, proposed: approved }, []],
    ['not as another member', { view: 5 }, []],
  ] as const)
    it(`are asked for a value that may have been decided: ${what}`, () => {
      const one = remembering(own);

      one.step(1, says({ view: own.view, frozen: [none, none, vote(0, x), none] }), 0);
      one.step(2, says({ view: own.view }), 0);

      expect(wants(one)).to.deep.equal(asked);
    });

  it('are asked for once, again with each reminder, and no more when they have come', () => {
    const one = remembering({ revision: 0, decided: approved });
    for (const peer of [1, 2, 3]) one.step(peer, says({ revision: 0 }), 0);
    one.tick(0);
    for (const revision of [1, 2]) one.step(1, says({ revision, decided: approved }), 0);
    expect([told(drain(one)), toldAt(one, 99), toldAt(one, 100)]).to.deep.equal([['want'], [], ['want']]);

    one.step(1, { type: 'witness', witness: approval }, 100);
    drain(one);
    one.tick(10_000);

    expect(wants(one)).to.deep.equal([]);
  });

  it('are saved when they come for a vote that was cast without them, and only then', () => {
    const saves = [{ current: [approved, approved, approved, none] } as const, { current: [x, none, none, none] } as const].map((own) => {
      const one = remembering(own);
      one.step(1, { type: 'witness', witness: approval }, 0);
      return drain(one).save?.witnesses.length;
    });

    expect(saves).to.deep.equal([1, undefined]);
  });

  it('are sent with a proposal once', () => {
    const one = engine({ memory: { ...emptyVoteState(1), statement: statement({ view: 4, proposed: approved }), witnesses: [approval] } });

    for (const peer of [1, 2]) one.step(peer, says({ view: 4 }), 0);

    expect(told(drain(one))).to.deep.equal(['statement']);
  });
});

const withMemory = (memory: DurableVoteState | undefined): { memory?: DurableVoteState } => (memory === undefined ? {} : { memory });
