import type { LogIndex, NodeId } from '../../core/ids.ts';
import { hasAutoRole, nextRoleChange, type RoleChange, type RoleHolder } from '../../placement/auto-roles.ts';
import { machineOf } from '../../placement/machines.ts';
import { isJoint, members } from '../../raft/configuration.ts';
import { isPlain } from '../../state/secrets.ts';
import type { Context } from '../context.ts';
import type { CommandPipeline } from '../requests/command-pipeline.ts';
import type { Membership } from './membership.ts';

/**
 * Promotes and demotes the members with the role `auto`, as `nextRoleChange` says. It acts through `Membership`, which
 * checks each change like one of a person. It never makes a change that needs a certificate.
 */
export class RoleKeeper {
  readonly #context: Context;
  readonly #pipeline: Pick<CommandPipeline, 'proposeNow'>;
  readonly #membership: Pick<Membership, 'isBusy' | 'isCaughtUp' | 'make'>;
  /** The change that is due, as text, and an entry that was written after it became due. */
  #probe: { readonly change: string; readonly index: LogIndex } | undefined;
  #notBeforeMs = 0;

  constructor(context: Context, pipeline: CommandPipeline, membership: Membership) {
    this.#context = context;
    this.#pipeline = pipeline;
    this.#membership = membership;
  }

  /** Leadership is over. */
  end(): void {
    this.#probe = undefined;
  }

  /** Called once per heartbeat interval on a serving leader. */
  maintain(nowMs: number): void {
    const { guard, electionTimeoutMs } = this.#context;
    const due = this.#due(nowMs);
    if (due === undefined) return this.end();
    const change = { transition: 'auto', changes: due.nodes.map((node) => ({ type: due.type, node })), context: '' } as const;
    if (guard?.refusalOf(change) !== undefined || !this.#isConfirmed(due)) return undefined;
    this.#probe = undefined;
    return this.#membership.make(change, nowMs, {
      respond: ({ kind }) => {
        if (kind === 'failure') this.#notBeforeMs = nowMs + 5 * electionTimeoutMs;
      },
    });
  }

  #due(nowMs: number): RoleChange | undefined {
    const { raft, applier, placing } = this.#context;
    const { configuration } = raft;
    const nodes = members(configuration);
    if (placing === undefined || !nodes.some((node) => hasAutoRole(placing.infoOf(node) ?? {}))) return undefined;
    // With a layout, autopilot chooses the voters.
    if (placing.layout() !== undefined || nowMs < this.#notBeforeMs) return undefined;
    if (this.#membership.isBusy || isJoint(configuration) || applier.hasChangeWaiting) return undefined;
    const known = nodes.map((nodeId) => placing.infoOf(nodeId) ?? { nodeId, peer: nodeId, labels: {} });
    return nextRoleChange(
      known.map((member) => ({
        nodeId: member.nodeId,
        machine: machineOf(member, known),
        isVoter: configuration.voters.includes(member.nodeId),
        isAuto: hasAutoRole(member),
        condition: this.#conditionOf(member.nodeId, nowMs),
      })),
      applier.state.secrets.all().some((secret) => !isPlain(secret)),
    );
  }

  #conditionOf(node: NodeId, nowMs: number): RoleHolder['condition'] {
    const { id, links } = this.#context;
    if (node === id) return 'leading';
    if (!links.isReachable(node, nowMs)) return 'silent';
    return this.#membership.isCaughtUp(node) ? 'current' : 'behind';
  }

  /** True once each new voter has saved a fresh entry. A node that has just died still looks current for a while. */
  #isConfirmed(due: RoleChange): boolean {
    const { raft } = this.#context;
    const change = JSON.stringify(due);
    if (this.#probe?.change !== change) {
      const index = this.#pipeline.proposeNow({ op: 'Tick' });
      this.#probe = index === undefined ? undefined : { change, index };
      return false;
    }
    const { index } = this.#probe;
    const { progress } = raft.status();
    const newVoters = due.type === 'add-voter' ? due.nodes : [];
    return raft.appliedIndex >= index && newVoters.every((node) => (progress.get(node)?.match ?? 0) >= index);
  }
}
