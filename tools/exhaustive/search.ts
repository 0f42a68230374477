import { type Bounds, budgetOf } from './budget.ts';
import { ClusterGraph } from './cluster-graph.ts';
import type { Step } from './node-graph.ts';
import type { Build } from './open-build.ts';
import { type Goal, goals, type Situation } from './situations.ts';
import { transcriptOf } from './trace.ts';
import { type ClusterState, nowhere, Visited } from './visited.ts';

export interface Failure {
  readonly violation: string;
  /** No history within the bounds violates anything in fewer steps. */
  readonly steps: number;
  readonly transcript: string;
}

export interface Outcome {
  readonly states: number;
  /** The different states of single nodes among them. */
  readonly nodeStates: number;
  /** The number of states that have reached each goal of the situation. */
  readonly reached: ReadonlyMap<Goal, number>;
  readonly failure: Failure | undefined;
}

export interface SearchOptions {
  /** If false, only harm counts, and no breach of `rules.ts`. By default true. */
  readonly checksRules?: boolean;
  readonly onState?: (state: ClusterState, graph: ClusterGraph) => void;
}

/** Visits every state that the situation can reach within the bounds, breadth first, until one violates something. */
export function search(build: Build, situation: Situation, bounds: Bounds, { checksRules = true, onState }: SearchOptions = {}): Outcome {
  const script = new build.Script();
  for (const command of situation.preparation) script.run(command);
  const graph = new ClusterGraph(script, situation, checksRules);
  const visited = new Visited();
  const reached = new Map(situation.goals.map((goal) => [goal, 0]));
  let states = 0;
  const outcome = (failure?: Failure): Outcome => ({ states, nodeStates: graph.nodes.size, reached, failure });
  const failed = (violation: string, steps: readonly Step[]): Outcome => {
    const transcript = transcriptOf(build, situation.preparation, graph, graph.first(budgetOf(bounds)), steps);
    return outcome({ violation, steps: steps.length, transcript });
  };

  const first = graph.first(budgetOf(bounds));
  const atFirst = graph.violationIn(first);
  if (atFirst !== undefined) return failed(atFirst, []);
  graph.addAnswers(first);
  let layer = visited.end;
  visited.add(first, nowhere, 0, layer);
  for (let stepsLeft = bounds.steps; stepsLeft >= 0; stepsLeft--) {
    const nextLayer = visited.end;
    for (const at of visited.between(layer, nextLayer)) {
      const state = visited.stateAt(at);
      const views = graph.viewsOf(state);
      states++;
      for (const [goal, count] of reached) if (goals[goal](views, graph.pastIn(state))) reached.set(goal, count + 1);
      onState?.(state, graph);
      if (stepsLeft === 0) continue;
      for (const step of graph.stepsFrom(state)) {
        const next = graph.after(state, step);
        if (typeof next === 'string') return failed(next, [...visited.stepsTo(at), step]);
        if (stepsLeft > 1) graph.addAnswers(next);
        const violation = visited.add(next, at, step, nextLayer) ? graph.violationIn(next) : undefined;
        if (violation !== undefined) return failed(violation, [...visited.stepsTo(at), step]);
      }
    }
    layer = nextLayer;
  }
  return outcome();
}
