import type { Random } from '../core/random.ts';

// A process numbers its questions to the leader in the order in which it asks them.

/** More than the questions that are ever on their way together. */
const idsApart = 2 ** 20;

/** The first id of a process. It is random, so that late answers to an earlier process match no question. */
export const firstIdOf = (random: Random): number => random.below(2 ** 32) * idsApart;

/** True if one process asked both questions, this one first. */
export const isAskedBefore = (id: number, other: number): boolean => id < other && other - id < idsApart;
