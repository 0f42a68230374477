import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/**
 * A join token admits the first node that uses it before it expires by the log's time, and no other (docs/security.md).
 * A node whose record is in the state needs no token, so that it can repeat its request.
 */
export class TokenAdmitsOne implements Invariant {
  readonly name = 'tokens-admit-one';
  readonly #hash: string;
  readonly #stateOf: (node: NodeId) => ClusterState;
  #index: LogIndex = 0;
  #ts = 0;
  #endTs = 0;
  #admitted: NodeId | undefined;
  /** The nodes that have a record after the newest command, and those that had one after any. */
  #recorded: readonly NodeId[] = [];
  readonly #everRecorded = new Set<NodeId>();

  constructor(hash: string, stateOf: (node: NodeId) => ClusterState) {
    this.#hash = hash;
    this.#stateOf = stateOf;
  }

  onCommand({ id }: NodeView, { index, command: { command }, result, isFirst }: AppliedCommand): void {
    if (!isFirst || index <= this.#index) return;
    const { ts, members } = this.#stateOf(id);
    this.#index = index;
    this.#ts = ts;
    const isExecuted = result.ok && result.index === index;
    if (isExecuted && command.op === 'PutJoinToken' && command.hash === this.#hash) this.#endTs = ts + command.ttlMs;
    if (isExecuted && command.op === 'JoinMember' && command.tokenHash === this.#hash) {
      const { nodeId, name } = command.member;
      const isRepeat = this.#recorded.includes(nodeId);
      hold(isRepeat || this.#isValid, this.name, () => `${name} joins at ${index} with a token that is used or has expired`);
      if (!isRepeat || !members.hasToken(this.#hash)) this.#admitted ??= nodeId;
    }
    this.#recorded = members.all().map(({ nodeId }) => nodeId);
    for (const node of this.#recorded) this.#everRecorded.add(node);
  }

  /** A node was told that it has joined, or that its token is refused. */
  answered(node: NodeId, hasJoined: boolean): void {
    if (hasJoined) hold(this.#everRecorded.has(node), this.name, () => `${node} has joined, although the log has not admitted it`);
    else hold(!this.#isValid, this.name, () => `${node} is refused, although its token is unused and has not expired`);
  }

  get #isValid(): boolean {
    return this.#admitted === undefined && this.#ts < this.#endTs;
  }
}
