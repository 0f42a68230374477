import { type Strategy, usedPart, usedPartAfter } from './strategy.ts';

/** The agent that would end the task first, by its reported latency. An agent without a report is tried first. */
export const adaptive: Strategy = {
  order: usedPart,
  score: (candidate, _task, knowledge) =>
    usedPartAfter(candidate) * Math.min(Math.max(knowledge.reportOf(candidate.agent)?.latencyMs ?? 0, 1), 3_600_000),
};
