import { digest } from '../../../src/byzantine/digest.ts';
import type { CommandOf } from '../../../src/state/commands.ts';
import type { LoggedTerms } from '../../../src/state/logged-votes.ts';

export const usualTerms: LoggedTerms = {
  kind: 'deploy',
  subject: 'web',
  payload: '{"version":7}',
  options: ['approve', 'reject'],
  minSupport: undefined,
  timeoutMs: 60_000,
  validMs: undefined,
};

/** The state doesn't read the signed bytes. */
export const proposalNumber = (number: number, epoch = 0) => ({ id: digest(String(number).padStart(64, '0')), epoch, signed: 'c2lnbmVk' });

export const openingOf = (key: string, proposal: number): CommandOf<'OpenVote'> => ({
  op: 'OpenVote',
  key,
  request: 'the same',
  approves: undefined,
  terms: usualTerms,
  proposal: proposalNumber(proposal),
});
