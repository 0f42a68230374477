import type { NodeId } from '../../core/ids.ts';
import { directMembers } from '../../core/links.ts';
import type { Logger } from '../../core/logger.ts';
import type { Random } from '../../core/random.ts';
import type { Clock } from '../../core/time.ts';
import type { Sealer } from '../../gossip/batch.ts';
import type { GossipEntry, Sibling, WriterRole } from '../../gossip/entry.ts';
import { Gossip, type MayWrite, type Moment } from '../../gossip/gossip.ts';
import type { GossipMessage } from '../../gossip/messages.ts';
import type { GossipVerdict } from '../../gossip/ready.ts';
import type { GossipCounters } from '../../gossip/refusals.ts';
import type { ResyncReport } from '../../gossip/resync-tracker.ts';
import type { HasRoom } from '../../gossip/store.ts';
import type { StreamDigest } from '../../gossip/streams.ts';
import type { Budgets } from '../../intake/budgets.ts';
import type { PubsubOptions, Topic } from '../../transport/topic.ts';
import { createSealer, type SealerParts } from '../../wire/gossip-batch.ts';
import { decodeGossip, encodeBatchFrame, encodeGossip, isOfOtherVersion } from '../../wire/gossip.ts';
import type { SplitGossip } from '../partition/partition-ports.ts';
import { type Carrier, MeshCarrier, type PubsubCarrier, startPubsubCarrier, type TakeBatch } from './carriers.ts';

/** A node's gossip settings. */
export interface GossipSettings {
  /** `auto`: direct links up to 64 members, gossipsub beyond that. */
  readonly carrier?: 'auto' | 'mesh' | 'gossipsub' | undefined;
  /**
   * For direct links: the number of peers to which each node forwards a batch. By default computed from the number of
   * members.
   */
  readonly fanout?: number | undefined;
  /** For direct links: the largest number of hops of a batch. By default computed likewise. */
  readonly ttl?: number | undefined;
  /** The shortest time between two flushes, 5 to 50 ms. More frequent writes share a batch. By default 10. */
  readonly flushMs?: number | undefined;
}

/** Signs batches and sends messages. A simulation of a thousand nodes has one that encodes nothing. */
export interface GossipWire {
  readonly sealer: Sealer;
  /** @param hops the links that a batch has passed when it arrives. */
  send(targets: readonly NodeId[], message: GossipMessage, hops: number): void;
}

/** Encodes a message once for all its targets. */
export function framedWire(parts: SealerParts, send: (to: NodeId, frame: Uint8Array) => void): GossipWire {
  const { clusterTag } = parts;
  return {
    sealer: createSealer(parts),
    send(targets, message, hops) {
      const frame = message.type === 'batch' ? encodeBatchFrame(clusterTag, message.batch, hops) : encodeGossip(clusterTag, message);
      for (const to of targets) send(to, frame);
    },
  };
}

interface GossipDriverParts {
  readonly clusterTag: number;
  readonly self: NodeId;
  /** The number of this start of the node, counted durably from 1. */
  readonly boot: number;
  readonly settings: GossipSettings;
  readonly wire: GossipWire;
  readonly joinTopic: (options: PubsubOptions) => Promise<Topic>;
  readonly mayWrite: MayWrite;
  readonly hasRoom?: HasRoom;
  readonly clock: Clock;
  readonly random: Random;
  readonly budgets: Budgets<NodeId>;
  readonly logger: Logger;
  /** Runs the job after this many milliseconds; with 0, after all other work of this turn of the event loop. */
  readonly defer: (job: () => void, ms: number) => void;
  /** Called once a turn with the keys whose values may have changed. */
  readonly onChanged: (keys: ReadonlySet<string>) => void;
}

/**
 * Runs one node's gossip with real time and real links: wakes it when it asks for it, and does its I/O once a turn of
 * the event loop.
 */
export class GossipDriver implements SplitGossip {
  readonly #parts: GossipDriverParts;
  readonly #gossip: Gossip;
  readonly #mesh: MeshCarrier;
  /** The gossipsub carrier, created on first use. Until it has started, batches use direct links. */
  #pubsub: PubsubCarrier | undefined;
  #joined: Promise<void> | undefined;
  #wantsPubsub = false;
  #wakesAtMs = Number.POSITIVE_INFINITY;
  #isPumpDue = false;
  #isStopped = false;

  constructor(parts: GossipDriverParts) {
    this.#parts = parts;
    const { self, boot, settings, wire, random, budgets, mayWrite, hasRoom } = parts;
    const { sealer } = wire;
    this.#gossip = new Gossip({ self, boot, sealer, random, budgets, mayWrite, hasRoom, flushMs: settings.flushMs ?? 10 }, this.#now());
    this.#mesh = new MeshCarrier({
      send: (targets, batch, hops) => wire.send(targets, { type: 'batch', batch }, hops),
      random,
      take: this.#take,
      settings,
    });
  }

  /** For the simulator's checks. */
  get protocol(): Gossip {
    return this.#gossip;
  }

  get counters(): Readonly<GossipCounters> {
    return this.#gossip.counters;
  }

  get size(): number {
    return this.#gossip.size;
  }

  get conflicts(): number {
    return this.#gossip.conflicts;
  }

  // Splits: see `SplitGossip`.

  get digest(): StreamDigest {
    return this.#gossip.digest;
  }

  get merged(): ResyncReport {
    return this.#gossip.merged;
  }

  beginSplit(): void {
    this.#gossip.beginSplit();
  }

  lostPeer(peer: NodeId): void {
    this.#gossip.lostPeer(peer);
  }

  meetPeer(peer: NodeId, have: StreamDigest): void {
    this.#gossip.meetPeer(peer, have, this.#now());
    this.#pumpSoon();
  }

  isMerged(peer: NodeId): boolean {
    return this.#gossip.isMerged(peer);
  }

  // Keys.

  get(key: string): GossipEntry | undefined {
    return this.#gossip.get(key);
  }

  entries(): Iterable<readonly [string, GossipEntry]> {
    return this.#gossip.entries();
  }

  /** The time when a value was written, by this node's monotonic clock. */
  saidMs(sibling: Sibling): number | undefined {
    return this.#gossip.saidMs(sibling);
  }

  /** Removes a key on this node only. */
  drop(key: string): void {
    this.#gossip.drop(key);
    this.#pumpSoon();
  }

  /** Writes a key; undefined removes it. False if it exceeds a limit. */
  write(key: string, value: Uint8Array | undefined, as: { readonly generation: number; readonly role: WriterRole }): boolean {
    const isWritten = this.#gossip.write(key, value, as, this.#now());
    this.#pumpSoon();
    return isWritten;
  }

  /** @param epoch the log index of the configuration; it only rises. */
  setMembers(members: readonly NodeId[], epoch: number): void {
    this.#gossip.setMembers(members, epoch);
    this.#mesh.setMembers(members.length);
    const { carrier = 'auto' } = this.#parts.settings;
    this.#choose(carrier === 'gossipsub' || (carrier === 'auto' && members.length > directMembers), members.length);
    this.#pumpSoon();
  }

  onLink(peer: NodeId, up: boolean): void {
    this.#mesh.onLink(peer, up);
    if (up) this.#gossip.linkUp(peer, this.#now());
    else this.#gossip.linkDown(peer);
    this.#pumpSoon();
  }

  /** Handles a gossip frame from a direct link. */
  onFrame(from: NodeId, frame: Uint8Array): void {
    const read = decodeGossip(this.#parts.clusterTag, frame);
    if (read === undefined) this.#unread(from, frame);
    else this.onMessage(from, read.message, read.hops);
  }

  onMessage(from: NodeId, message: GossipMessage, hops: number): GossipVerdict {
    if (message.type === 'batch') return this.#mesh.receive(from, message.batch, hops);
    const verdict = this.#gossip.step(from, message, this.#now());
    this.#pumpSoon();
    return verdict;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#joined;
  }

  #choose(wantsPubsub: boolean, members: number): void {
    if (wantsPubsub === this.#wantsPubsub) return;
    this.#wantsPubsub = wantsPubsub;
    if (wantsPubsub) this.#joined ??= this.#join(members);
    this.#pubsub?.setActive(wantsPubsub);
  }

  async #join(members: number): Promise<void> {
    const { clusterTag, joinTopic: join, logger } = this.#parts;
    const take = this.#take;
    try {
      this.#pubsub = await startPubsubCarrier({ clusterTag, members, join, take, unread: (from, bytes) => this.#unread(from, bytes) });
      this.#pubsub.setActive(this.#wantsPubsub);
    } catch (error) {
      // Direct links keep carrying all batches.
      logger.warn({ error: String(error) }, 'could not start gossipsub; using direct links');
    }
  }

  readonly #take: TakeBatch = (from, batch, isLastHop) => {
    const verdict = this.#gossip.step(from, { type: 'batch', batch, isLastHop }, this.#now());
    this.#pumpSoon();
    return verdict;
  };

  #unread(from: NodeId, frame: Uint8Array): GossipVerdict {
    const { refusals } = this.#gossip;
    const verdict = isOfOtherVersion(frame) ? refusals.ignore('other_version') : refusals.reject('malformed', from);
    this.#pumpSoon();
    return verdict;
  }

  #now(): Moment {
    const { clock } = this.#parts;
    return { ms: clock.monotonicMs(), unixMs: clock.unixMs() };
  }

  #pumpSoon(): void {
    if (this.#isPumpDue) return;
    this.#isPumpDue = true;
    this.#parts.defer(() => {
      this.#isPumpDue = false;
      this.#pump();
    }, 0);
  }

  #pump(): void {
    if (this.#isStopped) return;
    const now = this.#now();
    if (this.#gossip.wakeAtMs <= now.ms) this.#gossip.tick(now);
    const { wire, logger, onChanged } = this.#parts;
    const ready = this.#gossip.takeReady();
    const carrier: Carrier = this.#wantsPubsub ? (this.#pubsub ?? this.#mesh) : this.#mesh;
    for (const batch of ready?.batches ?? []) carrier.publish(batch);
    for (const { to, message } of ready?.messages ?? []) wire.send([to], message, 0);
    for (const { node, why } of ready?.suspects ?? []) logger.warn({ peer: node, reason: why }, 'dropped gossip that no honest node sends');
    if (ready !== undefined && ready.changed.size > 0) onChanged(ready.changed);
    this.#wakeAt(this.#gossip.wakeAtMs, now.ms);
  }

  /** Does nothing if an earlier call is already due. */
  #wakeAt(atMs: number, nowMs: number): void {
    if (atMs >= this.#wakesAtMs) return;
    this.#wakesAtMs = atMs;
    this.#parts.defer(
      () => {
        if (this.#wakesAtMs === atMs) this.#wakesAtMs = Number.POSITIVE_INFINITY;
        this.#pump();
      },
      Math.max(1, atMs - nowMs),
    );
  }
}
