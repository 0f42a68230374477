import { endedFaultsAnswer } from '../../../src/contract/answers/chaos.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { counted } from '../../../src/core/text.ts';
import { regionOf } from '../../../src/placement/layout.ts';
import { statusSchema } from '../../cli/answers/status.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { checkInside } from '../../cli/member-names.ts';
import { type Session, wayTo } from '../../cli/session.ts';
import { faultsOf } from '../../doctor/cluster-checks.ts';
import { type MemberView, viewsOf } from '../../doctor/member-view.ts';

/** @throws CliError if the names of the members are unknown here. */
export async function askMembers(session: Session): Promise<readonly MemberView[]> {
  const status = statusSchema.parse(await session.http.request('GET', '/v1/status'));
  await checkInside(status.members);
  return await viewsOf(status, session);
}

/** The members that these words name. @throws CliError for a word that names none. */
export function chosen(words: readonly string[], members: readonly MemberView[]): readonly MemberView[] {
  const inRole = (role: string): readonly MemberView[] =>
    members
      .filter(({ status }) => status?.role === role)
      // A leader that is cut off may not know yet that there is another.
      .toSorted((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))
      .slice(0, 1);
  const named = (word: string): readonly MemberView[] => {
    const member =
      members.find(({ name, nodeId }) => name === word || nodeId === word) ?? members.find(({ name }) => name === `node-${word}`);
    if (member !== undefined) return [member];
    if (word === 'leader' || word === 'follower') return inRole(word);
    return members.filter((each) => word === `region:${regionOf(each)}`);
  };
  const found = words.flatMap((word) => {
    const some = named(word);
    if (some.length > 0) return some;
    const next = `name leader, follower, region:NAME, or one of ${members.map(({ name }) => name).join(', ')}`;
    throw new CliError(exitCodes.notFound, `there is no ${/^(leader|follower|region:.*)$/.test(word) ? '' : 'member '}${word}`, next);
  });
  return [...new Set(found)];
}

/** `chaos status`. */
export async function showFaults(session: Session): Promise<void> {
  const members = await askMembers(session);
  const nodes = members.map(({ name, status }) => ({ name, allowed: status?.chaos.allowed ?? null, faults: status?.chaos.faults ?? [] }));
  session.printer.rows({ nodes }, nodes, ['NODE', 'ALLOWS CHAOS', 'FAULTS'], ({ name, allowed, faults }) =>
    allowed === null ? [name, '-', 'no answer: it may be killed or paused'] : [name, allowed ? 'yes' : 'no', faultsOf(faults) || 'none'],
  );
}

const endedSchema = pickFields(endedFaultsAnswer, 'ended');

/** `chaos stop`. @throws CliError if a node doesn't answer, because its fault goes on. */
export async function stopFaults(session: Session): Promise<void> {
  const members = await askMembers(session);
  const faulty = members.filter(({ status }) => (status?.chaos.faults.length ?? 0) > 0);
  const answers = await Promise.all(faulty.map((member) => wayTo(member, session).at(member.http).request('DELETE', '/v1/chaos')));
  const ended = answers.reduce((sum: number, answer) => sum + endedSchema.parse(answer).ended, 0);
  const silent = members.filter(({ status }) => status === undefined).map(({ name }) => name);
  session.printer.value({ ended, silent }, () => `took back ${counted(ended, 'fault')}`);
  if (silent.length > 0)
    throw new CliError(exitCodes.unavailable, `no answer from ${silent.join(', ')}`, 'a kill or pause ends with its command, or its time');
}
