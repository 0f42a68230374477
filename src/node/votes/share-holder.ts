import { createPrivateKey, createPublicKey } from 'node:crypto';
import { join } from 'node:path';
import type { Sign } from '../../byzantine/crypto.ts';
import { faultTolerance } from '../../byzantine/quorum.ts';
import { equalBytes } from '../../core/bytes.ts';
import type { Logger } from '../../core/logger.ts';
import type { Timers } from '../../core/time.ts';
import { commitOf } from '../../crypto/sealed-records.ts';
import { bytesOfText, type EpochVoters, handShare, openShare, textOfBytes } from '../../crypto/sealed-value.ts';
import { createSealKey, type SealKey } from '../../crypto/sealing.ts';
import type { Raft } from '../../raft/raft.ts';
import type { CertificateGuard } from '../../replica/guarded/certificate-guard.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Requests } from '../../replica/requests/requests.ts';
import type { Command } from '../../state/commands.ts';
import { handedText, haveSameHolders, isOwnKey, isPlain, sealKeyText } from '../../state/secrets.ts';
import { floorVersion } from '../../state/versions.ts';
import { readIfThere, writeDurably } from '../../storage/files.ts';
import { nextMove } from './moving-share.ts';

const keyBytes = 32;

/** Reads the node's seal key from its data directory. Creates one on the first start, and if the file was lost. */
export async function openSealKey(dataDir: string, logger: Logger): Promise<SealKey> {
  const path = join(dataDir, 'seal.key');
  const text = (await readIfThere(path)) ?? '';
  const bytes = bytesOfText(text);
  const warn = (): void =>
    logger.warn({ path }, 'the seal key is damaged; if this node has lost its shares of secrets, the others give it new ones');
  if (bytes.length === 2 * keyBytes) {
    const privateKey = bytes.slice(0, keyBytes);
    // With the stored half of a damaged file, the node would seem to hold shares that it can't open. If the private
    // half has changed, this is a new key, for which the node gets new shares.
    const publicKey = publicHalfOf(privateKey);
    if (!equalBytes(publicKey, bytes.slice(keyBytes))) warn();
    return { privateKey, publicKey };
  }
  if (text !== '') warn();
  const key = await createSealKey();
  await writeDurably(path, `${textOfBytes(Buffer.concat([key.privateKey, key.publicKey]))}\n`);
  return key;
}

/** The bytes before an X25519 key in PKCS #8. */
const pkcs8Front = Buffer.from('302e020100300506032b656e04220420', 'hex');

function publicHalfOf(privateKey: Uint8Array): Uint8Array {
  const key = createPrivateKey({ key: Buffer.concat([pkcs8Front, privateKey]), format: 'der', type: 'pkcs8' });
  return new Uint8Array(createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-keyBytes));
}

interface ShareHolderParts {
  readonly clusterId: string;
  readonly key: SealKey;
  readonly sign: Sign;
  readonly replica: Pick<Replica, 'id' | 'state' | 'events'> & {
    readonly raft: Pick<Raft, 'configuration'>;
    readonly guard: Pick<CertificateGuard, 'voters' | 'isHeld'> | undefined;
    readonly requests: Pick<Requests, 'submit'>;
  };
  readonly timers: Pick<Timers, 'after'>;
  readonly logger: Logger;
}

/** Secrets are opened by a vote, which takes 4 voters. Smaller clusters need no keys. */
const minVoters = 4;
const everyMs = 1000;

/** Secrets that move to new members at a time, which bounds the room that their splits take in the state. */
const maxMoving = 8;
/** After so many steps without success, members try the splits of other nodes. */
const patience = 5;
/** After so many steps, a secret that hasn't moved leaves its place to the next. A client may have sealed nonsense. */
const stepsToMove = 10;
/** Most of these are tried once in so many steps. No multiple of `patience`, so that only some try other splits. */
const stepsToRetry = 31;
/** No later secret begins to move while the splits of such secrets have more parts, some 50 MB. */
const maxStuckParts = 2 ** 18;

/** An approval that was carried out here, until its time is up. */
interface Approval {
  readonly name: string;
  /** Identifies the value that the members approved. */
  readonly commit: string;
  readonly proposal: string;
  /** Its voters have no say about the shares of later epochs. */
  readonly epoch: number;
  /** The recipient's public key. */
  readonly to: string;
}

/**
 * This node's part in keeping secrets. It announces its seal key, and hands its shares to the recipients that the
 * members approved. It acts only on approvals that it has applied, and so verified, itself: a state from another node
 * may contain invented ones. When the members change, it helps to bring the shares to the present ones.
 */
export class ShareHolder {
  readonly #parts: ShareHolderParts;
  readonly #unsubscribe: () => void;
  #approvals: readonly Approval[] = [];
  #steps = 0;
  /** The step in which each secret began to move. */
  readonly #began = new Map<string, number>();
  #isWorking = false;
  #cancel: () => void = () => {};
  #isStopped = false;

  constructor(parts: ShareHolderParts) {
    this.#parts = parts;
    this.#unsubscribe = parts.replica.events.subscribe((events) => {
      for (const event of events) {
        if (event.kind !== 'decision' || event.decided !== 'secret-unlock') continue;
        // Read at once, before another state can replace this one.
        const name = event.subject.slice('secret:'.length);
        const secret = parts.replica.state.secrets.sealed(name);
        const opening = secret?.openings.find((one) => one.proposal === event.proposal);
        if (secret !== undefined && opening !== undefined)
          this.#approvals = [
            ...this.#approvals,
            { name, commit: commitOf(secret.value), proposal: opening.proposal, epoch: event.epoch, to: opening.to },
          ];
        this.#wake();
      }
    });
  }

  start(): void {
    this.#wake();
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
    this.#cancel();
  }

  #wake(): void {
    if (this.#isWorking || this.#isStopped) return;
    this.#cancel();
    this.#isWorking = true;
    this.#work()
      .catch((error: unknown) => this.#parts.logger.warn({ err: error }, 'could not pass on a share of a secret; this node tries again'))
      .finally(() => {
        this.#isWorking = false;
        if (!this.#isStopped) this.#cancel = this.#parts.timers.after(everyMs, () => this.#wake());
      });
  }

  async #work(): Promise<void> {
    if (this.#parts.replica.state.version < floorVersion) return;
    await this.#announce();
    await this.#answerReaders();
    await this.#followMembers();
  }

  async #answerReaders(): Promise<void> {
    for (const approval of this.#approvals) await this.#answer(approval);
  }

  /** Announces the key where the log has another one, or none. */
  async #announce(): Promise<void> {
    const { key, sign, replica } = this.#parts;
    const { id: node, state, raft } = replica;
    const known = state.secrets.keyOf(node);
    const publicKey = textOfBytes(key.publicKey);
    if (raft.configuration.voters.length < minVoters || known?.key === publicKey) return;
    const record = { node, generation: known === undefined ? await this.#firstGeneration() : known.generation + 1, key: publicKey };
    await this.#submit({ op: 'PutSealKey', ...record, signature: textOfBytes(sign(sealKeyText(record))) });
  }

  /**
   * The log forgets the key of a removed node, but shares may still name its generation. If the node returns with
   * another key under that number, it would seem to hold them, and get no new ones.
   */
  async #firstGeneration(): Promise<number> {
    const { clusterId: cluster, key, replica } = this.#parts;
    const lost = new Set<number>();
    const epochs = this.#epochs();
    for (const secret of replica.state.secrets.all()) {
      if (isPlain(secret)) continue;
      const { name, after, value } = secret;
      const own = value.shares.find(({ node }) => node === replica.id);
      if (own === undefined || lost.has(own.generation)) continue;
      if ((await openShare(value, { cluster, name, after, epochs }, replica.id, key)) === undefined) lost.add(own.generation);
    }
    let generation = 1;
    while (lost.has(generation)) generation++;
    return generation;
  }

  /** Hands over this node's share, also a new one that it got meanwhile. */
  async #answer(approval: Approval): Promise<void> {
    const { clusterId: cluster, key, sign, replica, logger } = this.#parts;
    const { id: node } = replica;
    const { name, proposal, commit, to } = approval;
    const secret = replica.state.secrets.sealed(name);
    const opening = secret?.openings.find((one) => one.proposal === proposal);
    const isOver = secret === undefined || opening === undefined || commitOf(secret.value) !== commit;
    if (isOver) return this.#forget(approval);
    const { value, after, version } = secret;
    const holds = value.shares.some((share) => share.node === node && share.sealed !== '');
    if (!holds || opening.shares.some((share) => share.node === node)) return;
    const epochs = this.#epochs().filter(({ epoch }) => epoch <= approval.epoch);
    const sealed = await handShare(value, { cluster, name, after, epochs }, node, key, to);
    if (sealed === undefined) {
      logger.warn({ secret: name, version }, "can't open this node's share of a secret, or it is of a later epoch than the approval");
      return this.#forget(approval);
    }
    const signature = textOfBytes(sign(handedText(value, proposal, { node, sealed })));
    await this.#submit({ op: 'HandShare', name, proposal, node, sealed, signature });
  }

  #epochs(): readonly EpochVoters[] {
    return this.#parts.replica.guard?.voters ?? [];
  }

  #forget(approval: Approval): void {
    this.#approvals = this.#approvals.filter((one) => one !== approval);
  }

  async #followMembers(): Promise<void> {
    const { clusterId: cluster, key, sign, replica } = this.#parts;
    const { voters, outgoing } = replica.raft.configuration;
    const { secrets } = replica.state;
    if (voters.length < minVoters || outgoing.length > 0 || replica.guard?.isHeld === true) return;
    // Read together with the voters, so that the last epoch is theirs.
    const epochs = this.#epochs();
    const liars = faultTolerance(voters.length);
    const members = secrets.holdersAmong(new Set(voters));
    if (members.length < voters.length - liars) return;
    this.#steps += 1;
    for (const name of this.#began.keys()) if (secrets.sealed(name) === undefined) this.#began.delete(name);
    let moving = 0;
    let stuck = 0;
    let stuckParts = 0;
    let areChecked = false;
    for (const { name } of secrets.all()) {
      const secret = secrets.sealed(name);
      if (secret === undefined || secrets.ableFor(secret) < secret.value.commits.length) continue;
      const isBehind = !haveSameHolders(secret.value.shares, members);
      if (!isBehind) this.#began.delete(name);
      else if (!this.#began.has(name)) {
        if (stuckParts > maxStuckParts) continue;
        this.#began.set(name, this.#steps);
      }
      if (!isBehind && secret.splits.length === 0) continue;
      const isStuck = this.#steps - (this.#began.get(name) ?? this.#steps) >= stepsToMove;
      if (isStuck) stuck += 1;
      if (isStuck) for (const { shares } of secret.splits) stuckParts += shares.length;
      if (isStuck && stuck > maxMoving && (this.#steps + stuck) % stepsToRetry !== 0) continue;
      // The state may come from a dishonest node, with keys of its own.
      areChecked ||= members.every(isOwnKey);
      if (!areChecked) return;
      const move = await nextMove(
        secret,
        { holders: members, threshold: liars + 1 },
        { node: replica.id, cluster, epochs, key, sign },
        this.#steps % patience === 0,
      );
      if (move !== undefined) await this.#submit(move);
      await this.#answerReaders();
      if (isBehind && !isStuck) moving += 1;
      if (moving === maxMoving) return;
    }
  }

  /** Resolves when the command is applied or refused. What is still to do is done in the next step. */
  #submit(command: Command): Promise<void> {
    return new Promise((resolve) => {
      this.#parts.replica.requests.submit(command, undefined, undefined, () => resolve());
    });
  }
}
