import type { LogIndex } from '../../src/core/ids.ts';
import type { NodeService } from '../../src/node/service.ts';
import type { SnapshotMeta } from '../../src/raft/messages.ts';
import type { SessionCommand } from '../../src/state/commands.ts';
import type { SnapshotRecord } from '../../src/state/snapshot/snapshot-fields.ts';
import type { AppliedCommand, Invariant, NodeView } from '../invariants/invariant.ts';
import { bugIn, hold } from '../violation.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { beginAdminJob, persist, sendInSession } from './jobs.ts';
import { type Aftermath, backupsRestore, restoreAndUse, type Saved, type Write } from './restored-cluster.ts';

/** Saves a snapshot file from a node, and notes what the cluster does afterwards. Restores it when the run is over. */
export class Backup implements Invariant {
  readonly name = backupsRestore;
  readonly #world: World;
  /** The states of which nodes took snapshots during the save. */
  readonly #states = new Map<LogIndex, readonly SnapshotRecord[]>();
  readonly #aftermath: Aftermath = { highestFence: 0, assignments: [], lostWrite: undefined };
  #acknowledged: LogIndex = 0;
  #saved: Saved | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  begin(machine: Machine): void {
    const world = this.#world;
    const ask = <T>(attempt: (service: NodeService) => Promise<T | undefined>) => persist(world, () => machine, attempt);
    world.trace.event('backup', machine.index);
    world.observer.add(this);
    beginAdminJob(world, async () => {
      const write = await ask((service) => this.#write(service));
      this.#saved = write && (await ask((service) => this.#save(service, machine, write)));
      this.#aftermath.lostWrite = await ask((service) => this.#write(service));
    });
  }

  onAcknowledged(index: LogIndex): void {
    this.#acknowledged = Math.max(this.#acknowledged, index);
  }

  onSnapshotTaken({ id }: NodeView, { index }: SnapshotMeta): void {
    const state = this.#world.machines.find((machine) => machine.id === id)?.replica?.state;
    if (this.#saved === undefined && !this.#world.isHealed && state !== undefined) this.#states.set(index, [...state.snapshot()]);
  }

  onCommand(_node: NodeView, { effects, isFirst }: AppliedCommand): void {
    const aftermath = this.#aftermath;
    for (const event of isFirst ? effects : []) {
      if ('fence' in event) aftermath.highestFence = Math.max(aftermath.highestFence, event.fence ?? 0);
      if (event.kind === 'task' && event.state === 'assigned' && this.#saved !== undefined) aftermath.assignments.push(event);
    }
  }

  atEnd(): void {
    if (this.#saved === undefined) this.#world.counts.abandoned.push('recover');
    else restoreAndUse(this.#world, this.#saved, this.#aftermath);
  }

  /** Writes a key in a new session, and never acknowledges the answer. */
  async #write(service: NodeService): Promise<Write | undefined> {
    const { trace } = this.#world;
    trace.event('session', 0);
    const nonce = `backup ${trace.count}`;
    const unnumbered = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined };
    const opened = await sendInSession(service, { ...unnumbered, command: { op: 'OpenSession', nonce } });
    if (!opened.ok || opened.value.kind !== 'session') return undefined;
    const command = { op: 'PutKey', key: 'backup', value: nonce, ifVersion: undefined } as const;
    const sent: SessionCommand = { ...unnumbered, session: opened.value.session, seq: 1, command };
    const { index } = await sendInSession(service, sent);
    this.onAcknowledged(index);
    return { sent, index };
  }

  async #save(service: NodeService, machine: Machine, write: Write): Promise<Saved | undefined> {
    const acknowledged = this.#acknowledged;
    const { index, file } = await service.snapshot();
    hold(index >= acknowledged, this.name, () => `the file of ${machine.id} ends at ${index}, but ${acknowledged} was acknowledged before`);
    const pieces: Uint8Array[] = [];
    try {
      for await (const piece of file) pieces.push(piece);
    } catch (error) {
      if (bugIn(error) !== undefined) throw error;
      // The download breaks off if the disk fails, or if the node replaces its snapshot.
      return undefined;
    }
    const records = this.#states.get(index);
    return records === undefined || machine.isRewritten ? undefined : { pieces, records, write };
  }
}
