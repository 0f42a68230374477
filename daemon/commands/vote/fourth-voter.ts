import { CliError, exitCodeOf } from '../../cli/errors.ts';
import { ApiError } from '../../cli/http.ts';
import type { Session } from '../../cli/session.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { surveyCluster } from '../../machine/cluster-survey.ts';
import { promotionForVotes } from '../../machine/consequences.ts';
import { vantageOf } from '../../machine/departure.ts';

const code = 'byzantine_unavailable';

const lacksVoters = (error: unknown): boolean =>
  error instanceof ApiError || error instanceof QuorateError ? error.code === code : error instanceof CliError && lacksVoters(error.cause);

/** If the work lacks a fourth voter, and a learner could be that voter, the error names the one command that helps. */
export async function needingVotes<T>(session: Session, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const survey = lacksVoters(error) ? await surveyCluster(vantageOf(session)) : undefined;
    const promotion = survey && promotionForVotes(survey);
    if (promotion === undefined) throw error;
    const why = 'votes need 4 voters; this cluster has 3, and a learner that could be the fourth';
    throw new CliError(exitCodeOf(code), why, `as an administrator, run \`${promotion}\``, { cause: error });
  }
}
