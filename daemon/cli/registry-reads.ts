import { ApiError } from './http.ts';
import type { Session } from './session.ts';

export const ownKnowledgeNote = 'No leader answers, so these are the agents as this node knows them.';

/**
 * Runs a command that reads the registry. Without a leader, the node answers what it knows and the command says so,
 * unless the user has chosen a consistency.
 *
 * @throws ApiError as the command does. An agent that the node doesn't know may still exist, so that is an outage.
 */
export async function readRegistry(session: Session, read: (session: Session) => Promise<void>): Promise<void> {
  try {
    await read(session);
  } catch (outage) {
    const isLeaderless = outage instanceof ApiError && (outage.code === 'no_quorum' || outage.code === 'no_leader');
    if (!isLeaderless || session.settings.consistency !== undefined) throw outage;
    await read({ ...session, settings: { ...session.settings, consistency: 'local' } }).catch((error: unknown) => {
      if (!(error instanceof ApiError) || error.code !== 'unknown_agent') throw error;
      throw new ApiError(outage.code, "no leader answers, so this node can't know whether the agent is registered", outage.status);
    });
    session.printer.note(ownKnowledgeNote);
  }
}
