/**
 * The number of Byzantine members that a vote tolerates: F = floor((N-1)/3). Count members by operator, not by process.
 */
export const faultTolerance = (n: number): number => Math.floor((n - 1) / 3);

/**
 * The Byzantine quorum, ceil((N+F+1)/2), which is 2F+1 at N = 3F+1. Any two quorums share at least F+1 members, so at
 * least one honest one. N-F honest members are enough to form one.
 */
export const byzantineQuorum = (n: number): number => Math.ceil((n + faultTolerance(n) + 1) / 2);

/** F+1: any set of this size includes an honest member. */
export const honestPart = (n: number): number => faultTolerance(n) + 1;

/** The sizes of groups that the rules use. */
export interface GroupSizes {
  readonly n: number;
  readonly quorum: number;
  readonly honestPart: number;
}

export const groupSizes = (n: number): GroupSizes => ({ n, quorum: byzantineQuorum(n), honestPart: honestPart(n) });

/**
 * The ballots that a vote needs among `n` members, if it needed `minSupport` among `was`. If it needed a quorum or all
 * members, it still does. Otherwise the number stays the same, within the limits.
 */
export function supportAmong(n: number, was: number, minSupport: number): number {
  const quorum = byzantineQuorum(n);
  if (minSupport === byzantineQuorum(was)) return quorum;
  return minSupport === was ? n : Math.min(n, Math.max(quorum, minSupport));
}
