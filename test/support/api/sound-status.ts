/** The fields of `GET /v1/status` that say that nothing is wrong with a node, for the stand-ins of nodes. */
export const soundStatus = {
  removed: false,
  lost: null,
  httpHost: '127.0.0.1',
  chaos: { allowed: false, faults: [] },
  hasGuardLapsed: false,
  mayVote: true,
  logEnd: { index: 0, term: 0 },
  disk: { isShort: false },
  audit: null,
  logChain: { divergence: null },
  stateVersion: 9,
} as const;
