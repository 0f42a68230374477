import type { LogIndex } from '../../src/core/ids.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

interface Place {
  readonly id: string;
  readonly number: LogIndex;
  readonly by: string | undefined;
  readonly holdMs: number;
  fence?: number | undefined;
  /** The log's time until which its slot stays taken. */
  keptUntilTs?: number;
  ended?: 'broken' | 'kept';
}

interface Line {
  slots: number;
  places: Place[];
  highestFence: number;
}

/**
 * A model of the locks, which follows the commands of the log (docs/guide/locks.md).
 *
 * - `locks-go-in-order`: after each command, exactly the oldest `slots` tickets of a lock have been granted. The
 *   waiters of a revoked token have left. A broken ticket, and one within its `holdMs`, still has its slot.
 * - `lock-fences-rise`: each grant has a higher fence than all earlier grants of its lock.
 * - `only-holders-write`: a write with `ifHeld` is refused if and only if no present holder has its fence.
 */
export class LocksGoInOrder implements Invariant {
  readonly name = 'locks-go-in-order';
  readonly #lines = new Map<string, Line>();

  onCommand(_node: NodeView, applied: AppliedCommand): void {
    const { index, result, effects, isFirst } = applied;
    const { command } = applied.command;
    // The repeat of a command has the result of the first.
    if (!isFirst || result.index !== index) return;
    if ('ifHeld' in command && command.ifHeld !== undefined) {
      const { name, fence } = command.ifHeld;
      const isHeld = this.#lineOf(name).places.some((place) => place.fence === fence && place.ended === undefined);
      const isWrong = result.ok ? !isHeld : isHeld && result.failure.code === 'lock_lost';
      hold(!isWrong, 'only-holders-write', () => `a write under fence ${fence} of ${name} was ${result.ok ? 'taken' : 'refused'}`);
    }
    const changed = result.ok ? this.#follow(applied) : [];
    for (const event of effects)
      if (event.kind === 'lock' && event.change === 'granted') this.#grant(event.lock, event.number, event.ts, event.fence);
    for (const name of changed) {
      const { places, slots } = this.#lineOf(name);
      const wrong = places.find(({ fence }, at) => at < slots !== (fence !== undefined));
      hold(
        wrong === undefined,
        this.name,
        () => `ticket ${wrong?.number} of ${name} ${wrong?.fence ? 'is ahead of its turn' : 'is passed over'}`,
      );
    }
  }

  /** Returns the locks whose lines may have changed. */
  #follow({ command: { command, by }, index: number, effects }: AppliedCommand): readonly string[] {
    if (command.op === 'TakeTicket') {
      const line = this.#lineOf(command.lock);
      if (line.places.length === 0) line.slots = command.slots;
      hold(
        line.slots === command.slots,
        this.name,
        () => `${command.lock} has ${line.slots} slots, and took a ticket for ${command.slots}`,
      );
      if (line.places.every(({ id }) => id !== command.ticket))
        line.places.push({ id: command.ticket, number, by, holdMs: command.holdMs ?? 0 });
      return [command.lock];
    }
    if (command.op === 'RevokeToken') return this.#remove((place) => place.by === command.token && place.fence === undefined);
    if (command.op === 'BreakLock') return this.#break(command.lock, command.upToFence);
    const ts = effects.find((event) => event.kind === 'lock')?.ts ?? Infinity;
    if (command.op === 'ReturnTicket') return this.#end(({ id }) => id === command.ticket, ts);
    return command.op === 'ExpireTickets' ? this.#end((place) => command.expired.some((each) => each.number === place.number), ts) : [];
  }

  #break(name: string, upToFence: number): readonly string[] {
    const hit = this.#lineOf(name).places.filter(({ fence = Infinity }) => fence <= upToFence);
    for (const place of hit) place.ended ??= 'broken';
    return this.#remove((place) => hit.includes(place) && place.ended === 'kept');
  }

  #end(isNamed: (place: Place) => boolean, ts: number): readonly string[] {
    const isKept = ({ keptUntilTs = 0, ended }: Place): boolean => ts < keptUntilTs && ended !== 'broken';
    for (const { places } of this.#lines.values()) for (const place of places) if (isNamed(place) && isKept(place)) place.ended = 'kept';
    return this.#remove((place) => isNamed(place) && !isKept(place));
  }

  #remove(hasEnded: (place: Place) => boolean): readonly string[] {
    for (const line of this.#lines.values()) line.places = line.places.filter((place) => !hasEnded(place));
    return [...this.#lines.keys()];
  }

  #grant(name: string, number: LogIndex, ts: number, fence = 0): void {
    const line = this.#lineOf(name);
    const place = line.places.find((each) => each.number === number && each.fence === undefined);
    hold(place !== undefined, this.name, () => `${name} was granted to ticket ${number}, which doesn't wait for it`);
    hold(fence > line.highestFence, 'lock-fences-rise', () => `${name} was granted under fence ${fence}, after ${line.highestFence}`);
    place.fence = fence;
    place.keptUntilTs = ts + place.holdMs;
    line.highestFence = fence;
  }

  #lineOf(name: string): Line {
    return this.#lines.getOrInsertComputed(name, () => ({ slots: 0, places: [], highestFence: 0 }));
  }
}
