import { inspect } from 'node:util';
import { isMembershipKind } from '../../src/byzantine/certificates/epoch-chain.ts';
import type { Random } from '../../src/core/random.ts';
import type { LoggedVote } from '../../src/state/logged-votes.ts';
import type { VoteView } from '../../src/voting/vote-views.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { Story } from './story.ts';
import type { BallotRule } from './types.ts';

/** Each member looks at its open votes so often, and casts a ballot in one look of three. Faults fit in between. */
const lookUs = 100_000;

interface BallotsParts {
  readonly world: World;
  readonly story: Story;
  readonly random: Random;
  /** Called with an error of the test's rule. */
  readonly onWrong: (error: unknown) => void;
}

/** The operators of a test's nodes. They cast the ballots that the test has named, each at a drawn moment. */
export class Ballots {
  readonly #parts: BallotsParts;
  #rule: BallotRule | undefined;

  constructor(parts: BallotsParts) {
    this.#parts = parts;
  }

  /** @throws TypeError */
  set(rule: BallotRule): void {
    const { size } = this.#parts.world;
    if (typeof rule !== 'string' && typeof rule !== 'function' && !(Array.isArray(rule) && rule.length === size))
      throw new TypeError(`ballots takes a choice, a list of ${size} choices, or a function; it got ${inspect(rule)}`);
    if (this.#rule === undefined) this.#lookSoon();
    this.#rule = rule;
  }

  /** How long nothing happens to the votes in a node's log by itself. */
  idleMsAt({ replica, votes }: Machine, unixMs: number): number {
    const idleMsOf = ({ asker, terms, proposal }: LoggedVote): number => {
      const view = proposal && votes?.view(proposal.id);
      if (proposal === undefined || view === undefined || this.#isMoving(view)) return 0;
      return asker.is === 'step' ? proposal.ts + terms.timeoutMs - unixMs : Infinity;
    };
    return [...(replica?.state.votes.open.values() ?? [])].reduce((least, vote) => Math.min(least, idleMsOf(vote)), Infinity);
  }

  /** True if ballots are still to come, or those that were cast end the vote. */
  #isMoving(view: VoteView): boolean {
    const { state, leftMs, options, ballots, minSupport, n } = view;
    const most = Math.max(...options.map((option) => ballots.filter(({ choice }) => choice === option).length));
    if (state !== 'open' || leftMs === 0 || most >= minSupport || most + n - ballots.length < minSupport) return true;
    return this.#parts.world.machines.some((machine) => this.#choiceOf(machine, view) !== undefined);
  }

  #lookSoon(): void {
    const { world, random } = this.#parts;
    world.queue.after(lookUs, () => {
      for (const machine of world.machines) {
        const { votes, isPaused } = machine;
        if (votes === undefined || isPaused || !votes.hasOpen) continue;
        for (const view of votes.list(votes.counters.open)) if (random.below(3) === 0) this.#cast(machine, view);
      }
      this.#lookSoon();
    });
  }

  #cast(machine: Machine, view: VoteView): void {
    const choice = this.#choiceOf(machine, view);
    if (choice === undefined) return;
    machine.votes?.cast(view.id, choice, ({ ok }) => {
      if (ok) this.#parts.story.tell('cluster', `n${machine.index + 1} votes ${choice} on ${view.subject}`);
    });
  }

  /** Undefined if the node casts no further ballot. */
  #choiceOf({ id: nodeId, index }: Machine, view: VoteView): string | undefined {
    const rule = this.#rule;
    const { id, kind, subject, options, task, step } = view;
    const isDue = view.leftMs !== 0 && view.payload !== undefined && view.ballots.every(({ node }) => node !== nodeId);
    if (rule === undefined || !isDue || isMembershipKind(kind)) return undefined;
    try {
      const vote = { id, kind, subject, payload: new TextDecoder().decode(view.payload), options, task, step };
      const choice = typeof rule === 'function' ? rule(vote, `n${index + 1}`) : typeof rule === 'string' ? rule : rule[index];
      if (choice === undefined || options.includes(choice)) return choice;
      throw new RangeError(`ballots names ${inspect(choice)}, and the vote on ${subject} has the options ${options.join(', ')}`);
    } catch (error) {
      this.#parts.onWrong(error);
      return undefined;
    }
  }
}
