import { expect } from 'chai';
import { type Answer, failure } from '../../../src/core/errors.ts';
import { nodeId, type NodeId } from '../../../src/core/ids.ts';
import type { Budgets } from '../../../src/intake/budgets.ts';
import type { ProposeResult, Role } from '../../../src/raft/status.ts';
import { CommandPipeline } from '../../../src/replica/requests/command-pipeline.ts';
import type { Command, SessionCommand } from '../../../src/state/commands.ts';
import { Flaw } from '../../../src/state/field.ts';
import type { CommandResult } from '../../../src/state/results.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { decodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { contextOf } from '../support.ts';

const self = nodeId('n1');
export const other = nodeId('n2');
export const third = nodeId('n3');
const electionTimeoutMs = 1000;
export const put = (key: string, value = 'v'): Command => ({ op: 'PutKey', key, value, ifVersion: undefined });
export const bytesOf = (command: SessionCommand | Flaw): Uint8Array[] => (command instanceof Flaw ? [] : [encodeSessionCommand(command)]);
export const unnumbered = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined } as const;

export const opening = (nonce: string, session = 0): Uint8Array =>
  encodeSessionCommand({ session, seq: session, acked: 0, idempotencyKey: undefined, command: { op: 'OpenSession', nonce } });

export const inSession = (session: number, command: Command, seq = 1): Uint8Array =>
  encodeSessionCommand({ ...unnumbered, session, seq, command });

/** A node's pipeline, with a log that accepts entries while the node leads, and applies them on request. */
export class Node {
  role: Role = 'leader';
  refused: 'busy' | 'transferring' | undefined;
  isServing = true;
  isFull = false;
  nowMs = 0;
  /** Difference between the log's time and the monotonic clock. */
  aheadMs = 0;
  /** Entries that are not yet applied. */
  log: Uint8Array[] = [];
  readonly forwarded: (readonly Uint8Array[])[] = [];
  readonly answers = new Map<string, Answer<CommandResult>>();
  /** Keys that were written, once for each time. */
  readonly written: string[] = [];
  readonly state = new ClusterState();
  readonly pipeline: CommandPipeline;
  readonly budgets: Budgets<NodeId>;
  /** Of the last command that was applied, and of the last one in the log. */
  #index = 0;
  #lastIndex = 0;

  constructor() {
    const propose = (data: Uint8Array, count = 1): ProposeResult => {
      if (this.refused !== undefined) return { ok: false, refused: this.refused };
      this.log.push(data);
      this.#lastIndex += count;
      return { ok: true, index: this.#lastIndex, term: 1 };
    };
    const clock = { monotonicMs: () => this.nowMs, unixMs: () => this.nowMs };
    const context = contextOf({
      id: self,
      electionTimeoutMs,
      leader: { id: self, term: 1, heardMs: 0, isServing: true },
      clock,
      refusalOf: () => (this.isFull ? failure('unavailable', 'no room') : undefined),
      applier: { state: this.state, index: 0 },
    });
    Object.defineProperty(context.applier, 'index', { get: () => this.#index });
    const status = context.raft.status();
    context.raft.status = () => ({ ...status, lastIndex: this.#lastIndex });
    Object.defineProperty(context.raft, 'role', { get: () => this.role });
    Object.defineProperty(context.leader, 'isServing', { get: () => this.isServing });
    context.raft.propose = propose;
    context.outbox.frame = (_to, frame) => frame.kind === 'forward' && this.forwarded.push(frame.commands);
    context.time.now = () => this.nowMs + this.aheadMs;
    this.pipeline = new CommandPipeline(context);
    this.budgets = context.budgets;
  }

  get leader(): NodeId | undefined {
    return this.role === 'leader' ? self : this.role === 'follower' ? other : undefined;
  }

  submit(name: string, command = put(name), by?: string): void {
    this.pipeline.submit(command, undefined, this.nowMs + 5000, (answer) => this.answers.set(name, answer), by);
  }

  turn(): void {
    this.pipeline.flush(this.leader);
  }

  /** Advances the time, one heartbeat after the other. */
  pass(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += 100;
      this.pipeline.onTick();
      this.pipeline.maintain(this.nowMs, this.role !== 'leader');
      this.turn();
    }
  }

  /** `isKnown` is false for what a snapshot brings. */
  apply(entries = this.log.splice(0), isKnown = true): void {
    for (const data of entries) {
      const { ts, commands } = decodeEntry(data) ?? { ts: 0, commands: [] };
      for (const command of commands) {
        if (command instanceof Flaw) continue;
        const result = this.state.apply(++this.#index, ts, command, []);
        if (command.command.op === 'PutKey' && result.ok && result.index === this.#index) this.written.push(command.command.key);
        if (isKnown) this.pipeline.onApplied(command, result);
      }
    }
  }

  /** Opens the session of a stream's client. */
  openForClient(): number {
    this.pipeline.takeForwarded(nodeId('n4'), opening('client'));
    this.settle();
    return this.#index;
  }

  /** Applies everything that waits. */
  settle(): void {
    do {
      this.apply();
      this.turn();
    } while (this.log.length > 0);
  }

  /** A node with an open session. */
  static opened(): Node {
    const node = new Node();
    node.submit('first');
    node.turn();
    node.apply();
    node.turn();
    node.apply();
    expect(node.answers.get('first')).to.include({ ok: true });
    return node;
  }

  codeOf(name: string): string | undefined {
    const answer = this.answers.get(name);
    return answer?.ok === false ? answer.failure.code : answer?.value.ok === false ? answer.value.failure.code : undefined;
  }
}
