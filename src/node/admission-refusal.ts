import { byzantineQuorum, faultTolerance } from '../byzantine/quorum.ts';
import type { Cell } from '../core/cell.ts';
import { type Failure, failure } from '../core/errors.ts';
import type { Configuration } from '../raft/messages.ts';
import { cellRefusal } from '../state/cells.ts';
import { type Command, submissionsIn } from '../state/commands.ts';
import type { LoggedTerms } from '../state/logged-votes.ts';

/** Why a command doesn't fit the voters or the cell of this node, which `apply` doesn't know. */
export function admissionRefusal(
  command: Command,
  raft: { readonly configuration: Configuration },
  cell: Cell | undefined,
): Failure | undefined {
  // No task in a batch needs an approval.
  if (command.op === 'Batch') return cell && command.commands.map((each) => cellRefusal(each, cell)).find((why) => why !== undefined);
  if (submissionsIn(command).some(({ options }) => options?.approval === 'vote') && faultTolerance(raft.configuration.voters.length) === 0)
    return failure('byzantine_unavailable', 'an approval by vote needs at least 4 voters; use the approval person');
  const misfit = command.op === 'OpenWaits' ? voteRefusal(command.votes ?? [], raft.configuration.voters.length) : undefined;
  return misfit ?? (cell && cellRefusal(command, cell));
}

function voteRefusal(votes: readonly LoggedTerms[], n: number): Failure | undefined {
  if (votes.length === 0) return undefined;
  if (faultTolerance(n) === 0) return failure('byzantine_unavailable', `a vote needs at least 4 voters; this cluster has ${n}`, { n });
  const quorum = byzantineQuorum(n);
  const odd = votes.find(({ minSupport = quorum }) => minSupport < quorum || minSupport > n);
  return odd && failure('invalid_argument', `minSupport is ${odd.minSupport}; among ${n} voters it must be from ${quorum} to ${n}`);
}
