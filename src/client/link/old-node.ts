import type { Failure } from '../../core/errors.ts';

/** How a node of release 1.2.0 refuses later fields, over HTTP and on the stream. */
const laterFields = [
  /^(body (ifHeld|ifVersion|(\w+\.)*to)|query where): unknown field$/,
  /: unknown field "to"$/,
  /^\w+ has \d+ fields, not \d+$/,
];

/** Says what such a refusal needs. The code stays, because a field in the wrong place is refused in the same words. */
export function withUpgradeHint(why: Failure): Failure {
  if (why.code !== 'invalid_argument' || !laterFields.some((words) => words.test(why.detail))) return why;
  return { ...why, detail: `${why.detail}; if the node's release is before 1.3.0, upgrade every node` };
}
