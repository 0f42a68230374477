import type { NodeId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { isJoint, isVoter } from '../../src/raft/configuration.ts';
import { type ConfigurationChange, leaveJoint, type MemberChange } from '../../src/raft/configuration-change.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import type { EventQueue } from '../event-queue.ts';

export interface OperatorPorts {
  readonly queue: EventQueue;
  readonly random: Random;
  /** Returns a node to ask, drawn at random; undefined if that node is down. */
  anyReplica(): Replica | undefined;
}

const patienceMs = 3000;
const pauseUs = 200_000;

/**
 * Changes the members of a world step by step until the voters are the wanted ones. Two operators may work against each
 * other.
 *
 * Draws how: one member at a time or all at once; with a joint configuration that is left automatically or on request;
 * promoted by hand or by the leader; removed at once or after demotion.
 */
export class Operator {
  readonly #ports: OperatorPorts;
  #wanted: readonly NodeId[] = [];
  #isAtWork = false;

  constructor(ports: OperatorPorts) {
    this.#ports = ports;
  }

  /** Sets the wanted voters. With an empty list it starts no new change, but still leaves a joint configuration. */
  want(voters: readonly NodeId[]): void {
    this.#wanted = voters;
    if (this.#isAtWork) return;
    this.#isAtWork = true;
    this.#again();
  }

  #again(): void {
    this.#ports.queue.after(pauseUs + this.#ports.random.below(pauseUs), () => this.#step());
  }

  #step(): void {
    const replica = this.#ports.anyReplica();
    if (replica === undefined) return this.#again();
    const { configuration } = replica.raft;
    const change = this.#next(replica, configuration, this.#wanted);
    if (change === undefined) {
      // Done, as far as that node knows. The other operator may want other voters by now.
      if (this.#wanted.length > 0 && !isJoint(configuration)) this.#isAtWork = false;
      else this.#again();
      return undefined;
    }
    let isAnswered = false;
    const goOn = (): void => {
      if (isAnswered) return;
      isAnswered = true;
      this.#again();
    };
    replica.requests.ask({ kind: 'members', change }, patienceMs, goOn);
    // The node may crash before it answers.
    this.#ports.queue.after(2000 * patienceMs, goOn);
    return undefined;
  }

  #next(replica: Replica, configuration: Configuration, wanted: readonly NodeId[]): ConfigurationChange | undefined {
    const { voters, learners } = configuration;
    if (isJoint(configuration)) return configuration.autoLeave ? undefined : leaveJoint;
    if (wanted.length === 0) return undefined;
    const newcomers = wanted.filter((node) => !voters.includes(node) && !learners.includes(node));
    if (newcomers.length > 0) {
      if (this.#ports.random.below(2) === 0) for (const node of newcomers) this.#letPromote(replica, node);
      return this.#change(newcomers.map((node) => ({ type: 'add-learner', node })));
    }
    const added = wanted.filter((node) => !voters.includes(node)).map((node): MemberChange => ({ type: 'add-voter', node }));
    const gone = [...voters, ...learners].filter((node) => !wanted.includes(node));
    const removed = gone.map((node): MemberChange => {
      const isDemoted = voters.includes(node) && this.#ports.random.below(3) === 0;
      return { type: isDemoted ? 'add-learner' : 'remove', node };
    });
    const changes = [...added, ...removed];
    return changes.length === 0 ? undefined : this.#change(changes);
  }

  #change(changes: readonly MemberChange[]): ConfigurationChange {
    const { random } = this.#ports;
    const [first] = changes;
    const isOneByOne = random.below(2) === 0 && first !== undefined;
    const transition = (['auto', 'auto', 'joint-implicit', 'joint-explicit'] as const)[random.below(4)] ?? 'auto';
    return { transition, changes: isOneByOne ? [first] : changes, context: '' };
  }

  /** Asks the leader to promote the node once it has caught up. */
  #letPromote(replica: Replica, node: NodeId): void {
    if (!isVoter(replica.raft.configuration, replica.id)) return;
    const member = { nodeId: node, name: String(node), http: `http://${node}:1`, peer: `${node}:2`, promote: true };
    replica.requests.submit({ op: 'PutMember', member }, undefined, patienceMs, () => {});
  }
}
