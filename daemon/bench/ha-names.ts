/** The scenarios of `bench ha`. They have a file of their own, so that the help loads none of their code. */
export const scenarioNames = ['baseline', 'node_failure', 'leader_failure', 'region_failure', 'rolling_restart', 'upgrade'] as const;
export type ScenarioName = (typeof scenarioNames)[number];
