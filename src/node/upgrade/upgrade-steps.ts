import { failure, QuorateError } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';
import { permitKey, permitOf } from '../../core/permit.ts';
import type { Clock } from '../../core/time.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Command } from '../../state/commands.ts';
import { Vitals } from './vitals.ts';

/** The part of the node's service that is used here. */
interface Service {
  status(): { readonly name: string; readonly members: readonly { readonly name: string }[] };
  readiness(): { readonly ok: boolean };
  logTs(): number;
  now(): number;
  submit(command: Command): Promise<unknown>;
}

/** Pause between two looks at the readiness, and between two tries. */
const pauseMs = 50;
const holderLookMs = 500;

/** A node's part in the steps of a rolling upgrade (docs/upgrades.md). The leader's part is `Upgrade`. */
export class UpgradeSteps {
  readonly vitals: Vitals;
  readonly #replica: Replica;
  readonly #node: Service;
  /** The version of the permit that is to be ended; 0 if there is none, undefined until the node has caught up. */
  #permit: number | undefined;
  #nextMs = 0;
  /** The version of the last permit whose holder this node has known as a member. */
  #memberPermit = 0;
  #nextHolderLookMs = 0;

  constructor(replica: Replica, clock: Clock, node: Service) {
    this.vitals = new Vitals(replica, clock);
    this.#replica = replica;
    this.#node = node;
  }

  tick(): void {
    this.vitals.tick();
    this.#endPermit();
    this.#endOrphanedPermit();
  }

  /** Makes all nodes hash their states. Returns the index of the audit. @throws QuorateError unless this node leads. */
  audit(): LogIndex {
    const index = this.#replica.leadership.audit();
    if (index === undefined) throw new QuorateError(failure('no_leader', 'no leader can begin an audit at present; try again'));
    return index;
  }

  /** See `StateRepair.goBack`. @throws QuorateError without the permit. */
  goBack(from: readonly string[] | undefined): boolean {
    const node = this.#node;
    const { name } = node.status();
    const permit = permitOf(this.#replica.state.keys, node.logTs());
    if (permit?.node !== name && !this.#replica.repair.isGoingBack)
      throw new QuorateError(failure('wrong_state', `${name} doesn't have the permit to restart; use quorate upgrade next --back`));
    return this.#replica.repair.goBack(from);
  }

  /**
   * Ends the permit under which this node was restarted, once it is ready again. That is the one which is out when the
   * node has first caught up. A later one is for the next restart.
   */
  #endPermit(): void {
    const node = this.#node;
    const { requests, state, divergence } = this.#replica;
    if (this.#permit === 0 || requests.isBehind || node.now() < this.#nextMs) return;
    const version = state.keys.get(permitKey)?.version ?? 0;
    this.#permit ??= version > 0 && permitOf(state.keys, node.logTs())?.node === node.status().name ? version : 0;
    if (this.#permit !== version) this.#permit = 0;
    if (this.#permit === 0) return;
    divergence.audit.isCanary = true;
    this.#nextMs = node.now() + pauseMs;
    if (!node.readiness().ok) return;
    this.#nextMs = Infinity;
    const again = (): void => void (this.#nextMs = node.now() + pauseMs);
    node.submit({ op: 'DeleteKey', key: permitKey, ifVersion: version }).then(again, again);
  }

  /** A node that is removed while it has the permit never comes back, so the leader ends that permit. */
  #endOrphanedPermit(): void {
    const node = this.#node;
    const { state, raft } = this.#replica;
    const version = state.keys.get(permitKey)?.version;
    if (version === undefined || node.now() < this.#nextHolderLookMs) return;
    this.#nextHolderLookMs = node.now() + holderLookMs;
    const holder = permitOf(state.keys, node.logTs())?.node;
    if (holder === undefined) return;
    if (node.status().members.some(({ name }) => name === holder)) this.#memberPermit = version;
    else if (this.#memberPermit === version && raft.role === 'leader')
      node.submit({ op: 'DeleteKey', key: permitKey, ifVersion: version }).catch(() => {});
  }
}
