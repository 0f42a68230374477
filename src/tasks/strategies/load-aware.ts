import { type Strategy, usedPart } from './strategy.ts';

/** By the agents' reports: 0.5 * load / 10 + 0.3 * latencyMs / 1000 + 0.2 * (1 - successRate) * 10. */
export const loadAware: Strategy = {
  order: usedPart,
  score(candidate, _task, knowledge) {
    const { load = candidate.load, latencyMs = 0, successRate = 1 } = knowledge.reportOf(candidate.agent) ?? {};
    const { weights } = knowledge;
    return (
      (weights.load * Math.min(load, 10_000)) / 10 +
      (weights.latency * Math.min(latencyMs, 3_600_000)) / 1000 +
      weights.failures * (1 - successRate) * 10
    );
  },
};
