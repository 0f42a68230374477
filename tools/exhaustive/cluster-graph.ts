import { defined } from '../../src/core/assert.ts';
import type { Script } from '../../test/support/raft/transcript.ts';
import { affords, type Budget, costOf } from './budget.ts';
import type { Choices } from './inputs.ts';
import { type Past, pastAfter, pastOf, violationIn } from './invariants.ts';
import { endingOf, finished, inputOf, type Move, NodeGraph, postponed, type Step, stepOf } from './node-graph.ts';
import { Numbering } from './numbering.ts';
import type { View } from './view.ts';
import type { ClusterState } from './visited.ts';

const crash = costOf('crashes');
const sharedTurn = costOf('sharedTurns');

/** Sets the input's bit. Returns false if it was set already. */
function mark(sent: number[], input: number): boolean {
  const word = input >>> 5;
  while (sent.length <= word) sent.push(0);
  const before = sent[word] ?? 0;
  sent[word] = before | (1 << input);
  return sent[word] !== before;
}

function marked(sent: readonly number[]): number[] {
  const inputs: number[] = [];
  for (let word = 0; word < sent.length; word++) {
    for (let bits = sent[word] ?? 0; bits !== 0; bits &= bits - 1) inputs.push(32 * word + 31 - Math.clz32(bits & -bits));
  }
  return inputs;
}

/**
 * The states of a cluster, and the steps between them.
 *
 * The network is the set of all messages that were sent, and a delivery removes none. So each message may arrive at
 * any later time, any number of times, or never.
 */
export class ClusterGraph {
  readonly nodes: NodeGraph;
  readonly #pasts = new Numbering<Past>();
  /** The past after a list of deeds, or the violated invariant. */
  readonly #sequels = new Map<number, number | string>();
  readonly #verdicts = new Map<string, string>();
  readonly #first: Omit<ClusterState, 'budget'>;

  /** Takes over the nodes of a script that has prepared a situation. */
  constructor(script: Script, choices: Choices, checksRules: boolean) {
    const { nodes } = script;
    this.nodes = new NodeGraph(nodes, choices, checksRules);
    const sent: number[] = [];
    for (const message of choices.hasEchoes === true ? script.sent : script.travelling) mark(sent, this.nodes.deliveryOf(message));
    this.#first = { nodes: [...this.nodes.first], past: this.#numberOf(pastOf(nodes)), sent };
  }

  first(budget: Budget): ClusterState {
    const { nodes, past, sent } = this.#first;
    return { nodes: [...nodes], past, budget, sent: [...sent] };
  }

  viewsOf({ nodes }: ClusterState): readonly View[] {
    return nodes.map((node) => this.nodes.views.at(this.nodes.viewOf(node)));
  }

  /** The steps that can happen in this state within its budget, and that change a node or violate something. */
  stepsFrom(state: ClusterState): readonly Step[] {
    const views = this.viewsOf(state);
    const steps: Step[] = [];
    for (const number of [...marked(state.sent), ...this.nodes.events]) {
      const { node, cost, told, isPossible } = this.nodes.inputs.at(number);
      if (!affords(state.budget, cost) || !isPossible(defined(views[node], 'an input is for a node'))) continue;
      const move = this.#move(state, stepOf(number, finished));
      if (cost === 0 && move.next === state.nodes[node] && move.violation === undefined) continue;
      steps.push(stepOf(number, finished));
      if (affords(state.budget, cost + crash)) for (const ending of move.crashes) steps.push(stepOf(number, ending));
      // The replica ends its turn after a chunk of a snapshot.
      const mayShare = typeof told !== 'string' && told.message.type !== 'InstallSnapshot';
      if (mayShare && affords(state.budget, sharedTurn)) steps.push(stepOf(number, postponed));
    }
    return steps;
  }

  /** The state after the step, or what the step violates. */
  after(state: ClusterState, step: Step): ClusterState | string {
    const { node, cost } = this.nodes.inputs.at(inputOf(step));
    const move = this.#move(state, step);
    const past = move.violation ?? this.#pastAfter(state.past, move.deeds);
    if (typeof past === 'string') return past;
    const ending = endingOf(step);
    const endingCost = ending === postponed ? sharedTurn : ending === finished ? 0 : crash;
    const next = { nodes: state.nodes.slice(), past, budget: state.budget - cost - endingCost, sent: state.sent.slice() };
    next.nodes[node] = move.next;
    for (const input of move.sent) mark(next.sent, input);
    return next;
  }

  /**
   * Adds every answer that a node gives without changing. One more message in the network rules out no history, so
   * the search needs no states without these answers.
   */
  addAnswers(state: ClusterState, onAnswer?: (answer: number, question: number) => void): void {
    const questions = marked(state.sent);
    for (const question of questions) {
      const own = state.nodes[this.nodes.inputs.at(question).node] ?? 0;
      const { next, sent, violation } = this.nodes.move(own, stepOf(question, finished));
      if (next !== own || violation !== undefined) continue;
      for (const answer of sent) {
        if (!mark(state.sent, answer)) continue;
        questions.push(answer);
        onAnswer?.(answer, question);
      }
    }
  }

  violationIn(state: ClusterState): string | undefined {
    const key = `${state.nodes.map((node) => this.nodes.viewOf(node)).join()} ${state.past}`;
    const verdict = this.#verdicts.getOrInsertComputed(key, () => violationIn(this.viewsOf(state), this.#pasts.at(state.past)) ?? '');
    return verdict === '' ? undefined : verdict;
  }

  pastIn({ past }: ClusterState): Past {
    return this.#pasts.at(past);
  }

  #move({ nodes }: ClusterState, step: Step): Move {
    return this.nodes.move(nodes[this.nodes.inputs.at(inputOf(step)).node] ?? 0, step);
  }

  #numberOf(past: Past): number {
    return this.#pasts.numberOf(JSON.stringify(past), () => past);
  }

  #pastAfter(past: number, deeds: number): number | string {
    if (deeds === 0) return past;
    const key = deeds * 2 ** 26 + past;
    const known = this.#sequels.get(key);
    if (known !== undefined) return known;
    const next = pastAfter(this.#pasts.at(past), this.nodes.deeds.at(deeds));
    const sequel = typeof next === 'string' ? next : this.#numberOf(next);
    this.#sequels.set(key, sequel);
    return sequel;
  }
}
