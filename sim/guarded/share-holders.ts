import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { faultTolerance } from '../../src/byzantine/quorum.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { commitOf, type SealedShare } from '../../src/crypto/sealed-records.ts';
import { textOfBytes } from '../../src/crypto/sealed-value.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { Command } from '../../src/state/commands.ts';
import { handedText, isPlain, splitText, takenText } from '../../src/state/secrets.ts';
import { hold } from '../violation.ts';
import type { DeciderPorts } from './decider-ports.ts';

const secrets = 3;
const patienceMs = 2000;
/** As long as a key or a digest. */
const bytes32 = (text: string): string => text.slice(0, 43).padEnd(43, 'x');
const nameOf = (number: number): string => `s${number % secrets}`;

/**
 * The nodes' part in sealed secrets, without encryption. Members hand shares to approved readers, and pass them on when
 * the members change; liars forge those of others. Every share in the state must be one that its node signed. Readers
 * must be approved.
 */
export class ShareHolders {
  readonly #ports: DeciderPorts;
  /** The shares that nodes have signed, each with its node and its use. */
  readonly #signed = new Set<string>();

  constructor(ports: DeciderPorts) {
    this.#ports = ports;
  }

  /** Stores a new value. */
  put(replica: Replica, number: number): void {
    const name = nameOf(number);
    const after = replica.state.secrets.get(name)?.version ?? 0;
    const commits = [bytes32(`c${this.#below(1e6)}`), bytes32('d')];
    const shares = this.#ports.signers.ids.map((node) => this.#share(node, name));
    this.#submit(replica, { op: 'SealSecret', name, after, commits, ciphertext: 'x', shares });
  }

  /** The approval that opens a secret as this node knows it. */
  opening(replica: Replica | undefined, number: number): GuardedAction {
    const secret = replica?.state.secrets.get(nameOf(number));
    const commit = secret === undefined || isPlain(secret) ? '' : commitOf(secret.value);
    const payload = JSON.stringify({ version: secret?.version ?? 0, commit, to: bytes32(`t${number}`), forMs: 1000 + number });
    return { kind: 'secret-unlock', subject: `secret:${nameOf(number)}`, payload };
  }

  /** Members hand over their shares. */
  handOver(replica: Replica, name: string, proposal: string): void {
    const value = replica.state.secrets.sealed(name)?.value;
    if (value === undefined) return;
    for (const { node, signer } of this.#speakers()) {
      const share = this.#share(node, proposal, signer);
      const signature = this.#sign(signer, handedText(value, proposal, share));
      this.#submit(replica, { op: 'HandShare', name, proposal, node, sealed: share.sealed, signature });
    }
  }

  /** Members split their shares for others, or take theirs from such splits. */
  move(replica: Replica, number: number): void {
    const name = nameOf(number);
    const secret = replica.state.secrets.sealed(name);
    if (secret === undefined) return;
    const { value, splits } = secret;
    const { ids } = this.#ports.signers;
    const from = splits.slice(0, value.commits.length);
    for (const { node, signer } of this.#speakers()) {
      if (from.length < value.commits.length) {
        const holders = value.shares.length === ids.length ? ids.slice(1) : ids;
        const shares = holders.map((to) => ({ node: to, generation: 1, sealed: 'part' }));
        const split = { node, commits: [bytes32('p'), bytes32(`${this.#below(1e6)}`)], shares };
        // A leader takes a split only from the node that it names.
        const own = this.#ports.running().find((machine) => machine.replica?.id === node)?.replica;
        if (own !== undefined)
          this.#submit(own, { op: 'SplitShare', name, ...split, signature: this.#sign(signer, splitText(value, split)) });
      } else {
        const commits = [commitOf(value), bytes32(from.map((split) => split.commits[1]?.replaceAll('x', '')).join('-'))];
        const share = { node, commits, sealed: this.#share(node, name, signer).sealed };
        const signature = this.#sign(signer, takenText(from, share));
        this.#submit(replica, { op: 'TakeShare', name, from: from.map((split) => split.node), ...share, signature });
      }
    }
  }

  /** @throws Violation if a node's state has a reader or a share that is not genuine. */
  check({ id, state }: Replica): void {
    for (const { name } of state.secrets.all()) {
      const secret = state.secrets.sealed(name);
      if (secret === undefined) continue;
      const { shares } = secret.value;
      const held = shares.filter(({ sealed }) => sealed !== '');
      // No one signs the first shares, so a traitor that passes a new secret on can change them.
      if (!this.#ports.isBetrayed) {
        hold(
          held.length >= shares.length - faultTolerance(shares.length),
          'certified-only',
          () => `${id}: too few have a share of ${name}`,
        );
        this.#checkShares(id, name, held, name);
      }
      for (const { proposal, to, shares: handed } of secret.openings) {
        const approved = this.#ports.voteChecker.get(proposal);
        const isGenuine = approved?.subject === `secret:${name}` && approved.payload.includes(to);
        hold(isGenuine, 'certified-only', () => `${id} opens ${name} for a reader that no one approved`);
        this.#checkShares(id, name, handed, proposal);
      }
    }
  }

  #checkShares(id: NodeId, name: string, shares: readonly Pick<SealedShare, 'node' | 'sealed'>[], use: string): void {
    const forged = shares.find(({ node, sealed }) => !this.#signed.has(`${node} ${sealed} ${use}`));
    hold(forged === undefined, 'certified-only', () => `${id} has a share of ${name} that ${forged?.node} did not sign`);
  }

  /** All nodes. Liars speak for some of them. */
  #speakers(): readonly { readonly node: NodeId; readonly signer: NodeId }[] {
    const { ids } = this.#ports.signers;
    return ids.map((node) => ({ node, signer: (this.#below(4) === 0 ? ids[this.#below(ids.length)] : undefined) ?? node }));
  }

  #share(node: NodeId, use: string, signer = node): SealedShare {
    const sealed = `sealed ${this.#below(1e6)}`;
    if (signer === node) this.#signed.add(`${node} ${sealed} ${use}`);
    return { node, generation: 1, sealed };
  }

  #sign(signer: NodeId, message: Uint8Array): string {
    return textOfBytes(this.#ports.signers.sign(signer, message));
  }

  #submit(replica: Replica, command: Command): void {
    replica.requests.submit(command, undefined, patienceMs, () => {});
  }

  #below(bound: number): number {
    return this.#ports.random.below(bound);
  }
}
