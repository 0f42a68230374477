import type { LogIndex } from '../../src/core/ids.ts';
import type { Command } from '../../src/state/commands.ts';
import { hold } from '../violation.ts';
import type { Deed, Invariant, NodeView } from './invariant.ts';

interface Place {
  readonly id: string;
  readonly number: LogIndex;
  fence?: number | undefined;
}

interface Line {
  slots: number;
  places: Place[];
  highestFence: number;
}

/**
 * A model of the locks, which follows the commands of the log (docs/guide/locks.md).
 *
 * - `locks-go-in-order`: after each command, exactly the oldest `slots` tickets of a lock have been granted.
 * - `lock-fences-rise`: each grant has a higher fence than all earlier grants of its lock.
 * - `only-holders-write`: a write with `ifHeld` is refused if and only if no present holder has its fence.
 */
export class LocksGoInOrder implements Invariant {
  readonly name = 'locks-go-in-order';
  readonly #lines = new Map<string, Line>();

  onCommand(_node: NodeView, { index, command: { command }, result, effects, isFirst }: Deed): void {
    // The repeat of a command has the result of the first.
    if (!isFirst || result.index !== index) return;
    if ('ifHeld' in command && command.ifHeld !== undefined) {
      const { name, fence } = command.ifHeld;
      const isHeld = this.#lineOf(name).places.some((place) => place.fence === fence);
      const isWrong = result.ok ? !isHeld : isHeld && result.failure.code === 'lock_lost';
      hold(!isWrong, 'only-holders-write', () => `a write under fence ${fence} of ${name} was ${result.ok ? 'taken' : 'refused'}`);
    }
    const changed = result.ok ? this.#follow(command, index) : [];
    for (const event of effects)
      if (event.kind === 'lock' && event.change === 'granted') this.#grant(event.lock, event.number, event.fence);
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
  #follow(command: Command, number: LogIndex): readonly string[] {
    if (command.op === 'TakeTicket') {
      const line = this.#lineOf(command.lock);
      if (line.places.length === 0) line.slots = command.slots;
      hold(
        line.slots === command.slots,
        this.name,
        () => `${command.lock} has ${line.slots} slots, and took a ticket for ${command.slots}`,
      );
      if (line.places.every(({ id }) => id !== command.ticket)) line.places.push({ id: command.ticket, number });
      return [command.lock];
    }
    if (command.op === 'ReturnTicket') return this.#remove(({ id }) => id === command.ticket);
    return command.op === 'ExpireTickets' ? this.#remove((place) => command.expired.some((each) => each.number === place.number)) : [];
  }

  #remove(hasEnded: (place: Place) => boolean): readonly string[] {
    for (const line of this.#lines.values()) line.places = line.places.filter((place) => !hasEnded(place));
    return [...this.#lines.keys()];
  }

  #grant(name: string, number: LogIndex, fence = 0): void {
    const line = this.#lineOf(name);
    const place = line.places.find((each) => each.number === number && each.fence === undefined);
    hold(place !== undefined, this.name, () => `${name} was granted to ticket ${number}, which doesn't wait for it`);
    hold(fence > line.highestFence, 'lock-fences-rise', () => `${name} was granted under fence ${fence}, after ${line.highestFence}`);
    place.fence = fence;
    line.highestFence = fence;
  }

  #lineOf(name: string): Line {
    const line = this.#lines.get(name) ?? { slots: 0, places: [], highestFence: 0 };
    this.#lines.set(name, line);
    return line;
  }
}
