import { assert } from '../../src/core/assert.ts';
import type { Travelling } from '../../test/support/raft/transcript.ts';
import type { ClusterGraph } from './cluster-graph.ts';
import { placeOf } from './inputs.ts';
import { endingOf, finished, inputOf, postponed, type Step, stepOf } from './node-graph.ts';
import type { Build } from './open-build.ts';
import type { ClusterState } from './visited.ts';

/** Adds the deliveries that changed no node, but whose answers the steps need. */
function withQuestions(graph: ClusterGraph, first: ClusterState, steps: readonly Step[]): readonly Step[] {
  const all: { readonly step: Step; readonly answer?: number }[] = [];
  let state: ClusterState | string = first;
  for (const step of steps) {
    assert(typeof state !== 'string', 'only the last step of a trace violates something');
    graph.addAnswers(state, (answer, question) => all.push({ step: stepOf(question, finished), answer }));
    all.push({ step });
    state = graph.after(state, step);
  }
  const needed: Step[] = [];
  for (const { step, answer } of all.toReversed()) {
    if (answer === undefined || needed.some((later) => inputOf(later) === answer)) needed.push(step);
  }
  return needed.toReversed();
}

/** The command that delivers a message, given all that were sent so far. */
function copyOf(graph: ClusterGraph, wanted: Travelling, sent: readonly Travelling[]): string {
  const link = sent.filter(({ from, to }) => from === wanted.from && to === wanted.to);
  const place = link.findIndex((one) => graph.nodes.deliveryOf(one) === graph.nodes.deliveryOf(wanted));
  assert(place >= 0, 'the nodes send in a transcript what they sent in the search');
  return `copy ${placeOf(wanted.from) + 1} ${placeOf(wanted.to) + 1} ${place + 1}`;
}

/** Runs a prepared situation and then the steps on fresh nodes, and returns that as a transcript. */
export function transcriptOf(
  build: Build,
  preparation: readonly string[],
  graph: ClusterGraph,
  first: ClusterState,
  steps: readonly Step[],
): string {
  const script = new build.Script();
  const lines = ['# The prepared situation.', ...preparation.map((command) => `> ${command}`), '# The steps that the search took.'];
  for (const command of preparation) script.run(command);
  for (const step of withQuestions(graph, first, steps)) {
    const { node, told } = graph.nodes.inputs.at(inputOf(step));
    const ending = endingOf(step);
    const wasBusy = script.nodes[node]?.isBusy === true;
    const commands = [
      ...(ending > finished ? [`crash ${node + 1} ${ending}`] : []),
      ...(ending === postponed && !wasBusy ? [`busy ${node + 1}`] : []),
      typeof told === 'string' ? told : copyOf(graph, told, script.sent),
      ...(ending !== postponed && wasBusy ? [`free ${node + 1}`] : []),
    ];
    for (const command of commands) {
      try {
        script.run(command);
      } catch (error) {
        return `${build.runTranscript(lines.join('\n'))}\n> ${command}\n  ${String(error)}\n`;
      }
      lines.push(`> ${command}`);
    }
  }
  return build.runTranscript(lines.join('\n'));
}
