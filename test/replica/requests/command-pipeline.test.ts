import { expect } from 'chai';
import type { Answer } from '../../../src/core/errors.ts';
import { type NodeId, taskId } from '../../../src/core/ids.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import type { Role } from '../../../src/raft/status.ts';
import type { Command } from '../../../src/state/commands.ts';
import { Flaw } from '../../../src/state/field.ts';
import type { CommandResult } from '../../../src/state/results.ts';
import { decodeEntry, decodeSessionCommand, encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { bytesOf, inSession, Node, opening, other, put, third, unnumbered } from './piped-node.ts';

describe('replica: the way of commands into the log', () => {
  it('refuses a command that has waited until there is no room, but repeats one that was sent', () => {
    const node = Node.opened();
    node.role = 'follower';
    node.submit('sent');
    node.turn();
    node.submit('waiting');

    node.isFull = true;
    node.pass(2000);

    expect([node.codeOf('sent'), node.codeOf('waiting')]).to.deep.equal([undefined, 'unavailable']);
    expect(node.forwarded.map(({ length }) => length)).to.deep.equal([1, 1]);
  });

  it('packs all commands of a turn into one entry, and answers with what was applied', () => {
    const node = Node.opened();
    for (const name of ['a', 'b', 'c']) node.submit(name);

    node.turn();
    expect(node.log).to.have.length(1);
    node.apply();

    expect([...node.answers.values()].map(({ ok }) => ok)).to.deep.equal([true, true, true, true]);
    expect(node.state.keys.get('b')?.value).to.equal('v');
    expect(node.pipeline.size).to.equal(0);
  });

  it('a leader tries again with the next tick what its own Raft refused', () => {
    const node = Node.opened();
    node.refused = 'transferring';
    node.submit('a');
    node.turn();
    node.pass(900);
    expect(node.answers.has('a')).to.equal(false);

    node.refused = undefined;
    node.pass(100);
    node.apply();

    expect(node.answers.get('a')).to.include({ ok: true });
  });

  it("a leader takes no command in a node's session from another node, before or after the session opens", () => {
    const node = new Node();
    const forge = (key: string, seq: number) => node.pipeline.takeForwarded(other, inSession(1, put(key), seq));

    node.submit('own');
    forge('guessed', 1);
    node.turn();
    forge('in the log', 2);
    node.turn();
    node.settle();
    forge('open', 3);
    node.settle();

    expect(node.written).to.deep.equal(['own']);
  });

  it("no member has a client's opening answered with a node's session, by an idempotency key", () => {
    // Both have the same fingerprint.
    const ofNode = 'quorate-node/0/n3';
    const ofClient = '7h74e\u5548k7f7u';
    const open = (nonce: string) => ({ ...unnumbered, command: { op: 'OpenSession', nonce } }) as const;
    const node = new Node();
    node.pipeline.takeForwarded(third, opening(ofNode));
    node.settle();

    for (const nonce of [ofNode, ofClient])
      node.pipeline.takeForwarded(other, encodeSessionCommand({ ...open(nonce), idempotencyKey: 'k' }));
    node.pipeline.submitEncoded(open(ofClient), opening(ofClient), 5000, (answer) => node.answers.set('open', answer));
    node.settle();

    expect(node.answers.get('open')).to.have.nested.property('value.value.session').that.is.above(1);
  });

  it("it takes a client's commands from any node, also before it has applied the opening", () => {
    const node = new Node();
    node.pipeline.takeForwarded(other, opening('client'));
    node.turn();

    node.pipeline.takeForwarded(third, inSession(1, put('early'), 1));
    node.turn();
    node.settle();
    node.pipeline.takeForwarded(other, inSession(1, put('moved'), 2));
    node.settle();

    expect(node.written).to.deep.equal(['early', 'moved']);
  });

  it('no leader has the writes of others answered by commands of its own in their session', () => {
    const node = Node.opened();
    const [own] = [...node.state.sessions];
    const forge = (seq: number) => node.log.push(encodeEntry(0, [inSession(own?.id ?? 0, put(`forged ${seq}`), seq)]));

    forge(2);
    forge(3);
    node.turn();
    node.apply();
    node.submit('after');
    forge(4);
    node.submit('before');
    for (let round = 0; round < 4; round++) {
      node.turn();
      node.apply();
    }

    expect([...node.answers.values()].map((answer) => answer.ok && answer.value.ok)).to.deep.equal([true, true, true]);
    expect(['after', 'before'].map((key) => node.state.keys.get(key)?.value)).to.deep.equal(['v', 'v']);
  });

  it('a command that Raft refused until its time was over surely has no effect', () => {
    const node = Node.opened();
    node.refused = 'busy';
    node.submit('a');

    node.pass(5000);

    expect(node.codeOf('a')).to.equal('overloaded');
  });

  it('a command that has waited for an election is done once the new leader serves', () => {
    const node = Node.opened();
    node.isServing = false;
    node.submit('a');
    node.pass(4000);

    node.isServing = true;
    node.pipeline.resend();
    node.pass(100);
    node.apply();

    expect(node.answers.get('a')).to.include({ ok: true });
  });

  it('a command that was sent and not applied in time has an unknown outcome', () => {
    const node = Node.opened();
    node.submit('a');

    node.pass(5000);

    expect(node.codeOf('a')).to.equal('outcome_unknown');
  });

  it('a follower sends again what may have been lost, by age and with growing pauses', () => {
    const node = Node.opened();
    node.role = 'follower';
    node.submit('old');
    node.turn();
    node.pass(900);
    node.submit('young');
    node.turn();
    node.forwarded.length = 0;

    const copies: number[] = [];
    for (let second = 1; second <= 4; second++) {
      node.pass(1000);
      copies.push(node.forwarded.flat().length);
    }

    // `old` is sent after 1 s and after 3 s, `young` 0.9 s later.
    expect(copies).to.deep.equal([2, 2, 4, 4]);
  });

  it('a follower waits longer for a slow cluster than for a fast one', () => {
    const node = Node.opened();
    node.role = 'follower';
    for (let i = 0; i < 50; i++) {
      node.submit(`slow ${i}`);
      node.turn();
      node.nowMs += 900;
      node.apply([encodeEntry(node.nowMs, node.forwarded.splice(0).flat())]);
    }
    node.submit('next');
    node.turn();
    node.forwarded.length = 0;

    node.pass(2400);

    expect(node.forwarded).to.deep.equal([]);
  });

  it('a follower sends no copies of all that it forwards to a cluster that has become slow', () => {
    const node = Node.opened();
    node.role = 'follower';
    node.submit('first');
    node.turn();
    node.pass(1100);
    node.forwarded.length = 0;

    for (let i = 0; i < 10; i++) node.submit(`next ${i}`);
    node.pass(1500);

    // The second copy of `first` follows after 3 s.
    expect(node.forwarded.flat()).to.have.length(10);
  });

  it('a follower has few megabytes on their way to the leader, so that its acknowledgements get through @slow', () => {
    const node = Node.opened();
    for (let i = 0; i < 5000; i++) {
      node.submit('small');
      node.settle();
    }
    node.role = 'follower';
    for (let i = 0; i < 5; i++) node.submit(`big ${i}`, put('k', 'x'.repeat(2 ** 20)));

    const sent: number[] = [];
    for (let turns = 0; turns < 4; turns++) {
      node.turn();
      sent.push(node.forwarded.length);
      node.apply([encodeEntry(node.nowMs, node.forwarded.splice(0).flat())]);
    }

    expect(sent).to.deep.equal([1, 2, 2, 0]);
  });

  it('a follower sends no copy of a large command that may still be on its way over a slow link', () => {
    const node = Node.opened();
    node.role = 'follower';
    node.submit('large', put('k', 'x'.repeat(2 ** 20)));
    node.pass(4900);
    expect(node.forwarded).to.have.length(1);
  });

  it('a follower forwards small commands in frames that can be relayed, apart from large ones', () => {
    const node = Node.opened();
    node.role = 'follower';

    for (let i = 0; i < 40; i++) node.submit(`small ${i}`, put('k', 'x'.repeat(1000)));
    node.submit('large', put('k', 'x'.repeat(100_000)));
    node.turn();

    const sizes = node.forwarded.map((commands) => commands.reduce((sum, bytes) => sum + bytes.length, 0));
    expect(sizes.filter((size) => size > 60_000)).to.have.length(1);
    expect(node.forwarded.flat()).to.have.length(41);
  });

  it('a new leader gets everything that is open, once', () => {
    const node = Node.opened();
    node.role = 'follower';
    for (const name of ['a', 'b']) node.submit(name);
    node.turn();
    node.submit('c');

    node.pipeline.resend();
    node.pipeline.resend();
    node.turn();

    expect(node.forwarded.map((commands) => commands.length)).to.deep.equal([2, 3]);
  });

  it('a new leader gets the writes of a client in their order, also those that an earlier one has lost', () => {
    const node = Node.opened();
    node.role = 'follower';
    for (const name of ['a', 'b']) node.submit(name, put('k', name));
    node.turn();
    node.submit('c', put('k', 'c'));

    node.pipeline.resend();
    node.turn();
    node.apply([encodeEntry(node.nowMs, node.forwarded.at(-1) ?? [])]);

    expect(node.state.keys.get('k')?.value).to.equal('c');
  });

  it('a node that no longer leads keeps its own decisions from the next leader, which would blame it for them', () => {
    const node = Node.opened();
    node.refused = 'transferring';
    node.pipeline.add({ op: 'StartTask', task: taskId('t1'), fence: 1 });
    node.submit('a');
    node.turn();
    node.role = 'follower';
    node.pipeline.resend();
    node.pass(100);

    const commands = node.forwarded.flat().map((bytes) => decodeSessionCommand(bytes));
    expect(commands.map((command) => (command instanceof Flaw ? command.detail : command.command.op))).to.deep.equal(['PutKey']);
  });

  it('a client that comes back gets the answer to the command that is under way, without another copy of it', () => {
    const node = new Node();
    const open = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command: { op: 'OpenSession', nonce: 'n' } } as const;
    const answers: string[] = [];
    const tell = (name: string) => (answer: Answer<CommandResult>) =>
      void answers.push(`${name} ${answer.ok ? 'done' : answer.failure.code}`);

    node.pipeline.submitEncoded(open, encodeSessionCommand(open), 5000, tell('before'));
    node.turn();
    node.pipeline.submitEncoded(open, encodeSessionCommand(open), 5000, tell('again'));
    node.turn();
    expect(node.log).to.have.length(1);
    node.apply();

    expect(answers).to.deep.equal(['before aborted', 'again done']);
  });

  it('bounds what waits in bytes, and leaves room for other sessions @slow', () => {
    const node = Node.opened();
    node.refused = 'busy';
    const mebibyte = 'x'.repeat(2 ** 20);
    for (let i = 0; i < 100; i++) node.submit(`big ${i}`, put('k', mebibyte));
    const taken = node.pipeline.size;

    const foreign = { session: 4711, seq: 1, acked: 0, idempotencyKey: undefined, command: put('small') };
    node.pipeline.submitEncoded(foreign, encodeSessionCommand(foreign), 5000, () => {});

    expect(taken).to.equal(64);
    expect(node.codeOf('big 99')).to.equal('overloaded');
    expect(node.pipeline.size).to.equal(taken + 1);
  });

  it('bounds what waits for each token, also when the clients of several share a session @slow', () => {
    const node = Node.opened();
    node.refused = 'busy';
    for (let i = 0; i < 20_000; i++) node.submit(`greedy ${i}`, put('k'), 'greedy');

    node.submit('honest', put('k'), 'honest');
    node.refused = undefined;
    node.pass(100);
    node.settle();

    expect(node.codeOf('greedy 19999')).to.equal('overloaded');
    expect(node.answers.get('honest')).to.include({ ok: true });
    expect(node.pipeline.size).to.equal(0);
  });

  it('sends a command again in a new session when its own has expired, and gives its room back', () => {
    const node = Node.opened();
    node.aheadMs = 4 * 3_600_000;
    node.pipeline.proposeNow({ op: 'Tick' });
    node.apply();
    for (const name of ['a', 'b']) node.submit(name);
    node.settle();

    expect([...node.answers.values()].map((answer) => answer.ok && answer.value.ok)).to.deep.equal([true, true, true]);
    expect(node.pipeline.size).to.equal(0);
  });

  it('a follower answers for sessions that have expired, because the leader takes few of their commands', () => {
    const node = Node.opened();
    const [idle] = [...node.state.sessions];
    node.aheadMs = 4 * 3_600_000;
    node.pipeline.proposeNow({ op: 'Tick' });
    node.apply();
    node.role = 'follower';

    for (let seq = 1; seq <= 1000; seq++) {
      const command = { session: idle?.id ?? 0, seq, acked: 0, idempotencyKey: undefined, command: put('a') };
      node.pipeline.submitEncoded(command, encodeSessionCommand(command), 5000, (answer) => node.answers.set(`${seq}`, answer));
    }
    node.turn();

    expect(node.codeOf('1000')).to.equal('session_expired');
    expect(node.forwarded).to.deep.equal([]);
  });

  it('does not send a command again if a snapshot may hold it and its session has expired', () => {
    const node = Node.opened();
    node.submit('a');
    node.turn();
    const [sent] = node.log.splice(0);
    node.pipeline.onInstalled();
    node.aheadMs = 4 * 3_600_000;
    node.pipeline.proposeNow({ op: 'Tick' });
    node.apply();

    node.apply(sent === undefined ? [] : [encodeEntry(node.nowMs + node.aheadMs, decodeEntry(sent)?.commands.flatMap(bytesOf) ?? [])]);
    node.turn();

    expect(node.codeOf('a')).to.equal('outcome_unknown');
    expect(node.pipeline.size).to.equal(0);
  });

  it('commands that wait for the session of their node end each in its own time', () => {
    const node = new Node();
    node.refused = 'busy';
    node.submit('first');
    node.pass(4000);
    node.submit('second');
    node.pass(1000);
    expect([node.codeOf('first'), node.answers.has('second')]).to.deep.equal(['no_leader', false]);

    node.refused = undefined;
    node.pass(100);
    node.apply();
    node.turn();
    node.apply();

    expect(node.answers.get('second')).to.include({ ok: true });
  });

  it('commands that wait for the session of their node are done after an outage, also if the cluster is slow', () => {
    const node = new Node();
    node.role = 'follower';
    const log: Uint8Array[][] = [];

    for (let round = 0; round < 150; round++) {
      node.submit(`write ${round}`);
      node.pass(100);
      const sent = node.forwarded.splice(0).flat();
      if (round > 60) log.push(sent);
      if (log.length > 3) node.apply([encodeEntry(node.nowMs, log.shift() ?? [])]);
    }

    expect(node.answers.get('write 95')).to.include({ ok: true });
  });

  it('tells apart what was sent and what was not when nothing can be decided any more', () => {
    const node = Node.opened();
    node.submit('sent');
    node.turn();
    node.submit('unsent');

    node.pipeline.failAll('no_quorum', 'this node is alone');

    expect([node.codeOf('sent'), node.codeOf('unsent')]).to.deep.equal(['outcome_unknown', 'no_quorum']);
  });

  it('does not say that a command was not carried out if a snapshot may hold it and its session is forgotten', () => {
    const node = Node.opened();
    const submit = (name: string, seq: number): void => {
      const command = { session: 99, seq, acked: 0, idempotencyKey: undefined, command: put(name) };
      node.pipeline.submitEncoded(command, encodeSessionCommand(command), 5000, (answer) => node.answers.set(name, answer));
    };
    submit('before', 1);
    node.turn();
    node.log = [];

    node.pipeline.onInstalled();
    submit('after', 2);
    node.turn();
    node.apply();

    expect([node.codeOf('before'), node.codeOf('after')]).to.deep.equal(['outcome_unknown', 'session_expired']);
  });

  it('a leader logs few commands of sessions that have expired, so that no follower can fill the disks with them', () => {
    const node = Node.opened();
    const expired = (seq: number) => encodeSessionCommand({ session: 2, seq, acked: 0, idempotencyKey: undefined, command: put('a') });

    let taken = 0;
    node.budgets.serve(other, 0, () => {
      for (let seq = 1; seq <= 1000; seq++) if (node.pipeline.takeForwarded(other, expired(seq))) taken++;
    });

    expect(taken).to.equal(25);
  });

  it('a flood of commands by one node neither delays nor displaces those of others @slow', () => {
    const node = Node.opened();
    const session = node.openForClient();
    const taken = (from: NodeId, count: number, key: string): number => {
      const bytes = inSession(session, put(key));
      return Array.from({ length: count }, () => node.pipeline.takeForwarded(from, bytes)).filter((isTaken) => isTaken).length;
    };

    expect(taken(other, 100_000, 'flood')).to.equal(7739);
    node.turn();
    expect(taken(third, 1000, 'third')).to.equal(1000);
    node.submit('own');
    node.apply();
    node.turn();

    const next = decodeEntry(node.log[0] ?? new Uint8Array())?.commands ?? [];
    const keys = next.map((sent) => (sent instanceof Flaw || sent.command.op !== 'PutKey' ? undefined : sent.command.key));
    expect(keys).to.include('own');
    expect(keys.filter((key) => key === 'third')).to.have.length(1000);
  });

  it('a client that writes much delays no other client of its node @slow', () => {
    const node = Node.opened();
    node.role = 'follower';
    for (let i = 0; i < 60; i++) node.submit(`large ${i}`, put('k', 'x'.repeat(2 ** 20)), 'greedy');
    node.submit('small', put('small'), 'modest');

    node.turn();

    const first = node.forwarded.flat().map((bytes) => decodeSessionCommand(bytes));
    expect(first.some((sent) => !(sent instanceof Flaw) && sent.command.op === 'PutKey' && sent.command.key === 'small')).to.equal(true);
  });

  it('a cluster that gets twice as many writes as it can do still does most of what it can, whatever their time limits @slow', () => {
    for (const limitMs of [500, 1000, 2000]) {
      const node = Node.opened();
      node.role = 'follower';
      const arrived: Uint8Array[] = [];
      let done = 0;
      for (let i = 1; i <= 20_000; i++) {
        node.pipeline.submit(put('k'), undefined, node.nowMs + limitMs, ({ ok }) => (done += Number(ok)));
        if (i % 400 > 0) continue;
        node.pass(100);
        arrived.push(...node.forwarded.splice(0).flat());
        node.apply([encodeEntry(node.nowMs, arrived.splice(0, 200))]);
      }
      expect(done, `${limitMs} ms`).to.be.at.least(7500);
    }
  });

  it('a client that always writes more than its share gets its full share done, also if the cluster is slow @slow @soak', () => {
    for (const [bytes, perRound] of [
      [2 ** 16, 10],
      [100, 100],
    ] as const) {
      const node = Node.opened();
      node.role = 'follower';
      const done = { greedy: 0, modest: 0 };
      const write = (by: 'greedy' | 'modest', size: number): void =>
        node.pipeline.submit(put(by, 'x'.repeat(size)), undefined, node.nowMs + 5000, ({ ok }) => (done[by] += ok ? 1 : 0), by);
      const leader: Uint8Array[] = [];

      for (let round = 0; round < 300; round++) {
        for (let i = 0; i < 3 * perRound; i++) write('greedy', bytes);
        write('modest', 100);
        node.pass(100);
        leader.push(...node.forwarded.splice(0).flat());
        node.apply([encodeEntry(node.nowMs, leader.splice(0, perRound))]);
      }

      expect(done.modest).to.be.at.least(270);
      expect(done.greedy).to.be.at.least(0.9 * perRound * 290);
    }
  });

  it('a write that waits long costs the others of its node nothing, however many are done meanwhile @slow', () => {
    const node = Node.opened();
    node.role = 'follower';
    const refused = new Set<string>();
    node.submit('late');
    node.turn();
    const late = node.forwarded.splice(0).flat();

    for (let i = 0; i < 70_000; i++) {
      node.pipeline.submit(put('k'), undefined, 5000, (answer) => {
        if (!answer.ok || !answer.value.ok) refused.add(answer.ok && !answer.value.ok ? answer.value.failure.code : 'failed');
      });
      if (i % 2000 < 1999) continue;
      for (node.turn(); node.forwarded.length > 0; node.turn())
        node.apply(node.forwarded.splice(0).map((commands) => encodeEntry(node.nowMs, commands)));
    }
    node.apply([encodeEntry(node.nowMs, late)]);

    expect([...refused]).to.deep.equal([]);
    expect(node.answers.get('late')).to.include({ ok: true });
    expect(node.written.filter((key) => key === 'late')).to.have.length(1);
  });

  it('most of many small commands wait at their node, where other clients have their share', () => {
    const node = Node.opened();
    node.role = 'follower';
    for (let i = 0; i < 16_000; i++) node.submit(`small ${i}`, put('k'));

    node.turn();

    expect(node.forwarded.flat().length).to.be.within(128, 256);
  });

  it('one node opens so few sessions that those of others stay', () => {
    const node = Node.opened();
    const session = node.openForClient();
    const opened = (from: NodeId, bytes: (i: number) => Uint8Array): number =>
      Array.from({ length: 5000 }, (_, i) => node.pipeline.takeForwarded(from, bytes(i))).filter((isTaken) => isTaken).length;

    expect(opened(other, (i) => opening(`${i}`))).to.equal(2500);
    expect(
      opened(third, (i) => opening(`${i}`, session)),
      'from within a session',
    ).to.equal(2500);
    expect(
      opened(third, () => opening('client')),
      'clients that come back',
    ).to.equal(5000);
  });

  it("a leader takes all openings of an honest node's burst within its budget, and few of a flood", () => {
    const node = Node.opened();
    let read = 0;
    const takenOf = (count: number): number => {
      let taken = 0;
      node.budgets.serve(other, 0, () => {
        for (let i = 0; i < count; i++) taken += Number(node.pipeline.takeForwarded(other, opening(`${read++}`)));
      });
      return taken;
    };

    expect([takenOf(2500), node.budgets.admits(other)]).to.deep.equal([2500, true]);
    node.nowMs += 1000;
    expect([takenOf(2500), node.budgets.admits(other)]).to.deep.equal([200, false]);
  });

  it('a new leader charges nothing for sessions whose opening it has yet to apply', () => {
    const node = Node.opened();
    node.isServing = false;
    for (let i = 0; i < 200; i++) node.pipeline.takeForwarded(third, opening(`${i}`));
    node.turn();
    const taken: boolean[] = [];

    node.budgets.serve(other, 0, () => {
      for (let session = 100; session < 200; session++)
        taken.push(node.pipeline.takeForwarded(other, encodeSessionCommand({ ...unnumbered, session, seq: 1, command: put('k') })));
    });

    expect(taken).not.to.include(false);
  });

  it('a leader that is elected again takes commands also if those that it had before were lost', () => {
    const node = Node.opened();
    const session = node.openForClient();
    for (let i = 0; i < 5000; i++) node.pipeline.takeForwarded(other, inSession(session, put('lost')));
    node.turn();
    node.role = 'follower';
    node.turn();
    node.log = [];

    node.role = 'leader';
    node.submit('a');
    node.turn();

    expect(node.log).to.have.length(1);
  });

  it('a leader takes no command of a node that has spent its budget, and those of all others', () => {
    const node = Node.opened();
    const open = (from: NodeId): boolean => node.pipeline.takeForwarded(from, opening('n'));
    for (let i = 0; i < 200; i++) node.pipeline.takeForwarded(third, opening(`${i}`));
    node.turn();
    const taken: boolean[] = [];

    node.budgets.serve(other, 0, () => {
      taken.push(open(other));
      node.budgets.charge(1_000_000);
      taken.push(open(other));
    });
    node.budgets.serve(third, 0, () => taken.push(open(third)));

    expect(taken).to.deep.equal([true, false, true]);
  });

  it('keeps nothing that a client has given up, however long there is no leader, and so delays nothing else of it', () => {
    const node = Node.opened();
    node.role = 'candidate';
    for (let i = 0; i < 60; i++) node.submit(`given up ${i}`, put('k', 'x'.repeat(2 ** 18)), 'a');
    node.pass(2500);
    for (let i = 0; i < 30; i++) node.submit(`large ${i}`, put('k', 'x'.repeat(2 ** 20)), 'b');
    node.pass(2400);
    node.submit('new', put('new'), 'a');
    node.pass(100);

    node.role = 'follower';
    node.turn();

    const sent = node.forwarded.flat().map((bytes) => decodeSessionCommand(bytes));
    expect(sent.some((next) => !(next instanceof Flaw) && next.command.op === 'PutKey' && next.command.key === 'new')).to.equal(true);
  });

  it('a leader keeps what its Raft refuses in order, and what others forward meanwhile', () => {
    const node = Node.opened();
    node.refused = 'busy';
    for (const name of ['a', 'b', 'c']) node.submit(name, put('k', name.repeat(2 ** 19)));
    node.pass(100);
    for (let i = 0; i < 3; i++) node.pipeline.takeForwarded(other, opening(`${i}`));
    node.pass(100);

    node.refused = undefined;
    node.pass(100);
    node.settle();

    expect(node.state.keys.get('k')?.value[0]).to.equal('c');
    expect([...node.state.sessions]).to.have.length(4);
  });

  it('a leader takes no command of its own kind from a follower', () => {
    const node = Node.opened();
    const without = (command: Command): Uint8Array =>
      encodeSessionCommand({ session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command });

    expect(node.pipeline.takeForwarded(other, without({ op: 'Tick' }))).to.equal(false);
    expect(node.pipeline.takeForwarded(other, without({ op: 'OpenSession', nonce: 'n' }))).to.equal(true);
  });

  it('answers each command once and truly, whatever happens, and keeps nothing of it @slow', () => {
    for (let seed = 1; seed <= 10; seed++) {
      const random = new SeededRandom(seed);
      const node = Node.opened();
      const answers: (readonly [string, Answer<CommandResult>])[] = [];
      let given = 0;
      const lead = (role: Role): void => {
        // The next leader may lack the newest entries.
        if (node.role === 'leader') node.log.splice(random.below(node.log.length + 1));
        node.role = 'candidate';
        node.turn();
        node.role = role;
        if (role !== 'candidate') node.pipeline.resend();
      };
      const events = [
        () => {
          const key = `key ${given++}`;
          const by = ['operator', undefined][random.below(2)];
          const deadlineMs = node.nowMs + 100 + random.below(5000);
          const command = put(key, 'x'.repeat(random.below(2 ** 19)));
          node.pipeline.submit(command, undefined, deadlineMs, (answer) => answers.push([key, answer]), by);
        },
        () => node.pass(100),
        () => node.apply(node.log.splice(0, 1)),
        () => {
          // Another leader gets some of what was sent.
          const got = node.forwarded.splice(0).filter(() => random.below(3) > 0);
          node.log.push(...got.map((commands) => encodeEntry(node.nowMs + node.aheadMs, commands)));
        },
        () => (node.refused = random.below(2) === 0 ? 'busy' : undefined),
        () => random.below(4) === 0 && lead((['leader', 'follower', 'candidate'] as const)[random.below(3)] ?? 'leader'),
        () => {
          if (node.role === 'leader' || random.below(4) > 0) return;
          node.apply(node.log.splice(0, 2), false);
          node.pipeline.onInstalled();
        },
        () => {
          // All sessions expire.
          if (random.below(50) > 0) return;
          node.aheadMs += 4 * 3_600_000;
          node.log.push(encodeEntry(node.nowMs + node.aheadMs, [encodeSessionCommand({ ...unnumbered, command: { op: 'Tick' } })]));
        },
      ];
      for (let i = 0; i < 1000; i++) events[random.below(events.length)]?.();

      node.refused = undefined;
      lead('leader');
      for (let i = 0; i < 5; i++) {
        node.pass(100);
        node.settle();
      }
      expect([node.pipeline.size, answers.length], `seed ${seed}`).to.deep.equal([0, given]);
      for (const [key, answer] of answers) {
        const times = node.written.filter((written) => written === key).length;
        const isUnknown = !answer.ok && answer.failure.code === 'outcome_unknown';
        expect(times, `${key} with seed ${seed}`).to.be.within(answer.ok ? 1 : 0, answer.ok || isUnknown ? 1 : 0);
      }
      node.role = 'follower';
      node.forwarded.length = 0;
      for (let i = 0; i < 5; i++) node.submit(`big ${i}`, put('k', 'x'.repeat(2 ** 20)));
      node.turn();
      expect(node.forwarded, `seed ${seed}`).to.have.length(2);
    }
  });
});
