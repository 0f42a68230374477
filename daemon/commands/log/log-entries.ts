import type * as z from 'zod';
import { logAnswer } from '../../../src/contract/answers/log.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { counted } from '../../../src/core/text.ts';
import { type Status, statusSchema } from '../../cli/answers/status.ts';
import type { CliHttp } from '../../cli/http.ts';
import { fieldText, visible } from '../../cli/output.ts';
import { type Session, wayTo } from '../../cli/session.ts';
import { askStatus } from '../../doctor/member-view.ts';

export const logSchema = lenient(logAnswer);
export type Log = z.infer<typeof logSchema>;
export type LogEntry = Log['entries'][number];

export const readLog = async (http: CliHttp, query: { readonly after?: number; readonly limit: number }): Promise<Log> =>
  logSchema.parse(await http.request('GET', '/v1/log', { query }));

/** The node that answers the session, and a way to it that never moves on to another node, which has another log. */
export async function askedNode(session: Session): Promise<{ readonly status: Status; readonly http: CliHttp }> {
  const status = statusSchema.parse(await session.http.request('GET', '/v1/status'));
  // The address that the cluster has for the node may not work here, as behind a forwarded port.
  const [endpoint = ''] = session.settings.endpoints;
  if ((await askStatus(endpoint, session))?.nodeId === status.nodeId) return { status, http: session.at(endpoint) };
  const own = status.members.find(({ nodeId }) => nodeId === status.nodeId);
  return { status, http: own === undefined ? session.http : wayTo(own, session).at(own.http) };
}

export function outlineText({ node, role, term, commitIndex, lastIndex, terms, replaced }: Log): string {
  const compacted = (terms[0]?.from ?? lastIndex + 1) - 1;
  return [
    `${visible(node)} is ${role === 'leader' ? 'the' : 'a'} ${role} in term ${term}, and has committed ${commitIndex} of ${lastIndex}`,
    ...(compacted === 0 ? [] : [`its log is compacted up to ${compacted}`]),
    ...replaced.map((run) => `${run.from === run.to ? `${run.from}` : `${run.from} to ${run.to}`} of term ${run.term} got replaced`),
  ].join('; ');
}

export const isCommittedText = ({ committed }: LogEntry): string => (committed ? 'committed' : 'uncommitted');

/** A line for each command of the entry. No text of a user can begin another line. */
export function commandLines({ commands, omitted, hidden }: Pick<LogEntry, 'commands' | 'omitted' | 'hidden'>): readonly string[] {
  if (hidden === 'erasure') return ['(hidden: it may tell of an erased task)'];
  if (hidden !== undefined) return ['(no longer in memory)'];
  const lines = commands.map(({ what, about }) => [what, ...Object.entries(about).map(([name, value]) => fieldText(name, value))]);
  return [
    ...lines.map((words) => visible(words.join('  '))),
    ...(omitted === undefined ? [] : [`and ${counted(omitted, 'more command')}`]),
  ];
}
