import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { type EpochRules, nextConfiguration, successionAction } from '../../../src/byzantine/certificates/epoch-chain.ts';
import type { GuardedAction } from '../../../src/byzantine/certificates/guard.ts';
import { publicKeyOf } from '../../../src/byzantine/encoding/peer-id.ts';
import type { EpochConfiguration } from '../../../src/byzantine/epoch.ts';
import { defined } from '../../../src/core/assert.ts';
import type { Answer } from '../../../src/core/errors.ts';
import type { LogIndex, NodeId } from '../../../src/core/ids.ts';
import { nodeHashes, verifySignature } from '../../../src/crypto/node.ts';
import type { MemberChange } from '../../../src/raft/configuration-change.ts';
import type { Configuration } from '../../../src/raft/messages.ts';
import { CertificateGuard, type Judged } from '../../../src/replica/guarded/certificate-guard.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import type { GuardedEntry } from '../../../src/wire/guarded.ts';
import { Electorate, fixedSeeds } from '../../support/votes/electorate.ts';

const second = 1_000_000;
export const rules: EpochRules = { hashes: nodeHashes, verify: verifySignature, keyOf: publicKeyOf, guardMembership: true };
export const deployment: GuardedAction = { kind: 'deployment-approve', subject: 'deploy:web', payload: 'v2' };

/** A guard that accepts every entry into its own log. */
class LyingGuard extends CertificateGuard {
  override refusalOf(): undefined {
    return undefined;
  }

  override admit({ ts }: GuardedEntry): Judged {
    const command = {
      ...deployment,
      proposal: '',
      payloadDigest: '',
      epoch: 0,
      proposer: 0,
      proposerSeq: 0,
      notAfterMs: Number.MAX_SAFE_INTEGER,
    };
    return { ok: true, ts, command };
  }
}

/** A virtual cluster whose nodes have keys; the first `founders` are its members. */
export class Cluster {
  readonly world: World;
  readonly seeds: readonly Uint8Array[];
  readonly ids: readonly NodeId[];
  readonly founding: EpochConfiguration;
  /** Payloads of the changes for which leaders want the members' approval. */
  readonly wanted = new Set<string>();
  /** True if the members approve them. */
  approves = false;

  constructor(
    nodes: number,
    founders: number,
    { liars = [], snapshotBytes = 1_000_000 }: { readonly liars?: readonly number[]; readonly snapshotBytes?: number } = {},
  ) {
    this.seeds = fixedSeeds(nodes);
    this.ids = new Electorate(nodes).configuration.members.map((member) => member.nodeId);
    const all = new Electorate(nodes).configuration;
    this.founding = { ...all, members: all.members.slice(0, founders) };
    const guardOf = (id: NodeId) =>
      new (liars.includes(this.ids.indexOf(id)) ? LyingGuard : CertificateGuard)({ rules, founding: this.founding });
    const approvalOf = (_id: NodeId, action: GuardedAction, mayAsk: boolean) => {
      if (mayAsk) this.wanted.add(action.payload);
      return this.approves && this.wanted.has(action.payload)
        ? Buffer.from(this.membersOf(this.founding).approval(action)).toString('base64')
        : undefined;
    };
    this.world = new World({ seed: 7, ids: this.ids, guardOf, approvalOf, plan: { ...calmPlan, nodes, founders, snapshotBytes } });
    // Some of its nodes lie.
    this.world.noteFault(Infinity);
    this.world.start();
    this.passMs(3000);
  }

  /** The node tells the leader that it lost its disk, and is never heard again. */
  rejoinForGood(node: number): void {
    const { raft } = this.replica(this.leader);
    const machine = this.world.machine(node);
    machine.damage('lose');
    machine.start();
    this.passUntil(() => raft.status().progress.get(this.id(node))?.isRejoining === true);
    machine.crash();
  }

  passUntil(isThere: () => boolean): void {
    const { nowUs } = this.world.queue;
    for (let us = 0; us < 5 * second && !isThere(); us += 100) this.world.runUntil(nowUs + us);
    expect(isThere()).to.equal(true);
  }

  passMs(ms: number): void {
    this.world.runUntil(this.world.queue.nowUs + ms * 1000);
  }

  replica(node: number): Replica {
    return defined(this.world.replica(node), `node ${node} is up`);
  }

  get leader(): number {
    return defined(this.world.leader, 'there is a leader');
  }

  id(node: number): NodeId {
    return defined(this.ids[node], `there is a node ${node}`);
  }

  /** The members of an epoch, who sign certificates. */
  membersOf(configuration: EpochConfiguration): Electorate {
    return new Electorate(configuration.members.length, { seeds: this.seeds, configuration });
  }

  /** A certificate for a change of the voters, as the context of the change. */
  permit(current: EpochConfiguration, voters: readonly number[]): string {
    const next = defined(
      nextConfiguration(
        rules,
        current,
        voters.map((node) => this.id(node)),
      ),
      'they have keys',
    );
    return Buffer.from(this.membersOf(current).approval(successionAction(current, next))).toString('base64');
  }

  enact(at: number, action: GuardedAction, certificate: Uint8Array): Answer<LogIndex> | undefined {
    let answer: Answer<LogIndex> | undefined;
    this.replica(at).requests.ask({ kind: 'enact', action, certificate }, 2000, (given) => {
      answer = given.ok ? { ok: true, value: given.value.index } : given;
    });
    this.passMs(3000);
    return answer;
  }

  put(key: string): Answer<unknown> | undefined {
    let answer: Answer<unknown> | undefined;
    this.replica(this.leader).requests.submit({ op: 'PutKey', key, value: `of ${key}`, ifVersion: undefined }, undefined, 2000, (given) => {
      answer = given;
    });
    this.passMs(3000);
    return answer;
  }

  change(at: number, context: string, ...changes: MemberChange[]): Answer<Configuration> | undefined {
    let answer: Answer<Configuration> | undefined;
    this.replica(at).requests.ask({ kind: 'members', change: { transition: 'auto', changes, context } }, 2000, (given) => {
      answer = given.ok ? { ok: true, value: given.value.configuration } : given;
    });
    this.passMs(3000);
    return answer;
  }

  /** The voter adds and removes the learner by turns, for as long as the leader does it. */
  churn(voter: number, learner: number): void {
    const ask = (type: 'add-learner' | 'remove'): void => {
      const change = { transition: 'auto', changes: [{ type, node: this.id(learner) }], context: '' } as const;
      this.replica(voter).requests.ask({ kind: 'members', change }, 2000, ({ ok }) => {
        if (ok) ask(type === 'remove' ? 'add-learner' : 'remove');
      });
    };
    ask('add-learner');
    this.passMs(1050);
  }

  leadBy(node: number): void {
    this.replica(this.leader).requests.ask({ kind: 'transfer', from: this.id(this.leader), to: this.id(node) }, 2000, () => {});
    this.passMs(2000);
  }
}
