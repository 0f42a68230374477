import { type EventPlace, isNewAfter, placeAfter, type ToldEvent, toldOf } from '../../../src/replica/event-log.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import { isNoticed } from '../../../src/wire/stream.ts';
import { hold } from '../../violation.ts';

const isProgress = (event: ToldEvent): boolean => event.kind === 'task' && event.progress !== undefined;
const isLogged = (event: ToldEvent): boolean => !isNoticed(event) && !isProgress(event);
const textOf = (events: readonly ToldEvent[]): string => events.map(({ kind, index }) => `${kind} at ${index}`).join(', ');

/**
 * A reader that comes back for the events after its place gets what a listener has heard meanwhile. Both are told of a
 * gap if the state was replaced, and the reader also if events were dropped (docs/reference/stream.md, "Events").
 */
export class EventReader {
  readonly #replica: Replica;
  readonly #maxEvents: number;
  /** The state and its index at the start, or at the last gap that the listener has heard of. */
  #origin: Pick<Replica, 'state' | 'appliedIndex'>;
  /** True while each event since the origin counts once in the limit. */
  #isPlain = true;
  #place: EventPlace = { index: 0, ts: 0 };
  /** Since the last look. */
  #heard: ToldEvent[] = [];

  constructor(replica: Replica, maxEvents = 20_000) {
    this.#replica = replica;
    this.#maxEvents = maxEvents;
    this.#origin = { state: replica.state, appliedIndex: replica.appliedIndex };
    replica.events.subscribe((events) => {
      this.#isPlain &&= events.every((event) => event.kind !== 'vote' && (event.kind === 'gap' || isLogged(event)));
      for (const event of toldOf(events)) this.#hear(event);
    });
  }

  #hear(event: ToldEvent): void {
    const { state, appliedIndex } = this.#replica;
    if (event.kind === 'gap') {
      this.#hold(event.index === appliedIndex, () => `a gap ends at ${event.index}, and the state at ${appliedIndex}`);
      this.#origin = { state, appliedIndex };
      this.#heard = [];
      this.#isPlain = true;
      return;
    }
    const isRight = isNewAfter(event, event.index - 1) && isNewAfter(event, event.index) !== isLogged(event);
    this.#hold(isRight, () => `a watcher that resumes beside ${textOf([event])} gets it twice or never`);
    this.#heard.push(event);
  }

  look(): void {
    const { events, state } = this.#replica;
    this.#hold(state === this.#origin.state, () => 'the state was replaced, and listeners were told of no gap');
    if (this.#heard.length === 0) return;
    const { index, ts } = this.#place;
    const read = toldOf(events.after(index, ts));
    const from = read[0]?.kind === 'gap' ? read[0].index : index;
    this.#hold(
      from >= this.#origin.appliedIndex,
      () => `a reader after ${index} is not told of the gap up to ${this.#origin.appliedIndex}`,
    );
    this.#hold(read[0]?.kind !== 'gap' || from > index, () => `a reader after ${index} is told of a gap up to ${from}`);
    // Only the newest progress is kept. The index of a gap may have lost any of its events.
    const isWhole = (at: number): boolean => at > from || (at === index && events.after(index - 1)[0]?.kind !== 'gap');
    const isOwed = (event: ToldEvent): boolean => event.kind !== 'gap' && !isProgress(event) && isWhole(event.index);
    const got = read.filter(isOwed);
    const owed = this.#heard.splice(0).filter(isOwed);
    // Another listener may notice something, which this one then hears before its cause.
    const logged = owed.filter(isLogged);
    const isSame = got.length === owed.length && got.filter(isLogged).every((event, at) => this.#isKeptAs(logged[at], event));
    this.#hold(isSame, () => `a reader after ${index} gets ${textOf(got)}; a listener has heard ${textOf(owed)}`);
    const hasDropped = from > Math.max(index, this.#origin.appliedIndex);
    const isInBounds = read.length <= 2 * this.#maxEvents + 1 && (!hasDropped || read.length > this.#maxEvents);
    if (this.#isPlain) this.#hold(isInBounds, () => `a reader gets ${read.length} events, and ${this.#maxEvents} are to be kept`);
    this.#place = read.reduce(placeAfter, this.#place);
  }

  /** An event is kept as it was heard. Only an erasure changes it: its task's correlation goes. */
  #isKeptAs(heard: ToldEvent | undefined, kept: ToldEvent): boolean {
    if (heard === kept) return true;
    if (heard?.kind !== 'task' || kept.kind !== 'task') return false;
    const { erasures, floorTs } = this.#replica.state.history;
    const isErased = erasures.has(heard.task) || heard.ts < floorTs;
    return isErased && JSON.stringify({ ...heard, correlation: undefined }) === JSON.stringify(kept);
  }

  #hold(condition: boolean, detail: () => string): void {
    hold(condition, 'events-can-be-resumed', () => `at ${this.#replica.id} ${detail()}`);
  }
}
