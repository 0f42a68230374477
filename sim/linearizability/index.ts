// The package's entry `quorate/linearizability` (docs/guide/testing.md, "Check a history"). It loads nothing of a node.
export { checkLinearizable, type Model, type Verdict } from './checker.ts';
export type { Operation, OperationOutcome } from './history.ts';
export { checkHistory, type HistoryOperation, type HistoryOptions, type HistoryVerdict } from './values.ts';
