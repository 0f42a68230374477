import { defined } from '../../src/core/assert.ts';
import type { Entry, Outgoing } from '../../src/raft/messages.ts';
import { decodeRejoin } from '../../src/raft/rejoin.ts';
import type { Travelling } from '../../test/support/raft/transcript.ts';
import type { Surroundings, TranscriptNode } from '../../test/support/raft/transcript-node.ts';
import { sayEntry } from '../../test/support/raft/transcript-words.ts';
import { costOf } from './budget.ts';
import { Fingerprints } from './fingerprint.ts';
import { type Choices, deliveryOf, eventsAt, type Input } from './inputs.ts';
import type { Deed } from './invariants.ts';
import { Numbering } from './numbering.ts';
import { breachByCommitting, breachBySaving, breachBySending, votesFor } from './rules.ts';
import { type Member, recoveryAtStart, type View, viewOf } from './view.ts';

/** How a step ends: with all its work, with the work left to the next step, or by a crash before the nth save. */
export type Ending = number;
export const finished: Ending = 0;
export const postponed: Ending = -1;

/** An input, by its number, and an ending. */
export type Step = number;
const endings = 16;
export const stepOf = (input: number, ending: Ending): Step => input * endings + ending - postponed;
export const inputOf = (step: Step): number => Math.floor(step / endings);
export const endingOf = (step: Step): Ending => (step % endings) + postponed;

/** The effect of a step on one state of a node. */
export interface Move {
  readonly next: number;
  /** The deliveries that it makes possible, as inputs. */
  readonly sent: readonly number[];
  /** The number of its list of deeds; 0 for none. */
  readonly deeds: number;
  /** The saves before which a crash differs from a restart before the step, because the step has had an effect. */
  readonly crashes: readonly Ending[];
  readonly violation: string | undefined;
}

interface State {
  readonly fingerprint: string;
  readonly view: number;
  readonly moves: Map<Step, Move>;
}

/** The record of the step that is running. */
interface Turn {
  readonly member: Member;
  readonly before: View;
  readonly sent: number[];
  readonly deeds: Deed[];
  readonly crashes: Ending[];
  saves: number;
  breach: string | undefined;
}

/**
 * The states of single nodes, and the steps between them, all as numbers. A node's answer to an input depends on
 * nothing else, so `Raft` runs once for each pair, however many states of the cluster have that pair.
 */
export class NodeGraph {
  readonly inputs = new Numbering<Input>();
  readonly views = new Numbering<View>();
  readonly deeds = new Numbering<readonly Deed[]>();
  /** The inputs that are no deliveries. */
  readonly events: readonly number[];
  /** The first state of each node. */
  readonly first: readonly number[];
  readonly #states = new Numbering<State>();
  readonly #members: Fingerprints<Member>;
  readonly #messages = new Fingerprints<Travelling>([]);
  readonly #checksRules: boolean;
  #turn: Turn | undefined;

  constructor(nodes: readonly TranscriptNode[], choices: Choices, checksRules: boolean) {
    const surroundings: Surroundings = {
      nowMs: () => 0,
      say: () => undefined,
      send: (outgoing) => this.#onSend(outgoing),
      onApply: (entry) => this.#onApply(entry),
      onSave: () => this.#onSave(),
    };
    for (const node of nodes) node.surroundings = surroundings;
    this.#members = new Fingerprints([surroundings, ...nodes.map(({ options }) => options)]);
    this.#checksRules = checksRules;
    this.#numberOfDeeds([]);
    this.events = nodes.flatMap((_, node) => eventsAt(node, choices)).map((input, at) => this.inputs.numberOf(`event ${at}`, () => input));
    this.first = nodes.map((node) => this.#numberOf({ node, recovery: recoveryAtStart(node) }));
  }

  get size(): number {
    return this.#states.size;
  }

  /** The input that delivers this message. */
  deliveryOf(sent: Travelling): number {
    const fingerprint = this.#messages.of(sent);
    return this.inputs.numberOf(fingerprint, () => deliveryOf(this.#messages.revive(fingerprint)));
  }

  /** The number of the state's view. */
  viewOf(state: number): number {
    return this.#states.at(state).view;
  }

  /** A node in this state. */
  nodeIn(state: number): TranscriptNode {
    return this.#members.revive(this.#states.at(state).fingerprint).node;
  }

  move(state: number, step: Step): Move {
    const { moves } = this.#states.at(state);
    const known = moves.get(step);
    if (known !== undefined) return known;
    const move = this.#run(state, step);
    moves.set(step, move);
    return move;
  }

  #numberOf(member: Member): number {
    const fingerprint = this.#members.of(member);
    return this.#states.numberOf(fingerprint, () => {
      const view = viewOf(member);
      return { fingerprint, view: this.views.numberOf(JSON.stringify(view), () => view), moves: new Map() };
    });
  }

  #numberOfDeeds(deeds: readonly Deed[]): number {
    return this.deeds.numberOf(JSON.stringify(deeds), () => deeds);
  }

  #run(state: number, step: Step): Move {
    const { fingerprint, view } = this.#states.at(state);
    const member = this.#members.revive(fingerprint);
    const turn: Turn = { member, before: this.views.at(view), sent: [], deeds: [], crashes: [], saves: 0, breach: undefined };
    this.#turn = turn;
    try {
      this.#drive(turn, this.inputs.at(inputOf(step)), endingOf(step));
    } catch (error) {
      return { next: state, sent: [], deeds: 0, crashes: [], violation: `an exception in ${turn.before.id}: ${String(error)}` };
    }
    const { sent, deeds, crashes, breach } = turn;
    const violation = this.#checksRules ? breach : undefined;
    return { next: this.#numberOf(member), sent, deeds: this.#numberOfDeeds(deeds), crashes, violation };
  }

  #drive(turn: Turn, input: Input, ending: Ending): void {
    const { member, before } = turn;
    const { node } = member;
    node.isBusy = ending === postponed;
    if (ending > finished) node.crashBefore(ending);
    input.give(node);
    if (input.cost === costOf('losses')) member.recovery = recoveryAtStart(node);
    const { hardState } = node.disk;
    this.#noteLeader(turn);
    node.work();
    this.#noteLeader(turn);
    turn.breach ??= breachBySaving(before.id, hardState, node.disk.hardState) ?? breachByCommitting(before, node.raft);
  }

  get #running(): Turn {
    return defined(this.#turn, 'a node works only during a step');
  }

  #noteLeader({ member, before, deeds }: Turn): void {
    const { id, role, term } = member.node.raft;
    const isNew = role === 'leader' && (before.role !== 'leader' || before.term !== term);
    if (isNew && !deeds.some(({ kind }) => kind === 'elected')) deeds.push({ kind: 'elected', id, term });
  }

  #onSend(outgoing: Outgoing): void {
    const turn = this.#running;
    const { member, before } = turn;
    const { to, message } = outgoing;
    this.#noteLeader(turn);
    turn.sent.push(this.deliveryOf({ from: before.id, to, message }));
    turn.breach ??= breachBySending(member, outgoing);
    const isVote = message.type === 'RequestVoteResponse' && !message.preVote && votesFor(before.id, outgoing) !== undefined;
    if (isVote && member.recovery.is === 'rejoined') member.recovery = { is: 'voting' };
  }

  #onApply(entry: Entry): void {
    const { member, before, deeds } = this.#running;
    const { id, term, configuration } = member.node.raft;
    const configurations = [before.configuration, configuration];
    deeds.push({ kind: 'applied', id, term, index: entry.index, entry: sayEntry(entry), configurations });
    if (entry.kind !== 'rejoin' || member.recovery.is !== 'lost') return;
    const { node, code } = decodeRejoin(entry.data);
    if (node === id && code === member.recovery.code) member.recovery = { is: 'rejoined' };
  }

  #onSave(): void {
    const turn = this.#running;
    turn.saves++;
    if (turn.saves > 1 || turn.sent.length > 0 || turn.deeds.length > 0) turn.crashes.push(turn.saves);
  }
}
