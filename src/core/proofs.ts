// A watch is *current* while it has proofs that it has missed no change (docs/reference/watches.md).

/** The time between two proofs in a healthy cluster. */
export const proofEveryMs = 2000;
/** A watch is *stale* after this time without a proof. It is longer than an election and the move to another node. */
export const staleAfterMs = 10_000;
/** The name of a proof among server-sent events. */
export const proofEvent = 'current';

/** Names the cluster whose events a stream has. A reader sends it back when it resumes, to be told of a change. */
export const clusterHeader = 'quorate-cluster';
