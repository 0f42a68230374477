import { isTemporaryCode } from '../../src/core/retry.ts';
import { countIn, type Layout } from '../../src/placement/layout.ts';
import { layoutAnswerSchema } from '../cli/answers/layout.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { ApiError, pause } from '../cli/http.ts';
import { textOfLayout } from '../cli/regions.ts';
import type { Session } from '../cli/session.ts';
import { type Member, membersOf, weaknessOf } from './members.ts';

/** Writes the layout in which the region `to` leads, and moves leader and voters there. @throws CliError */
export async function switchOver(
  session: Session,
  to: string,
  certificate: unknown,
  withinMs: number,
): Promise<{ readonly layout: Layout; readonly members: readonly Member[] }> {
  const { http, printer } = session;
  const { layout: before, version } = layoutAnswerSchema.parse(await http.request('GET', '/v1/layout'));
  const layout = layoutTo(to, before, await membersOf(http));
  // First, or autopilot and the leader would undo the rest.
  await http.request('PUT', '/v1/layout', { body: { ...layout, ifVersion: version } });
  printer.note(`layout: ${textOfLayout(layout)}`);
  const members = await move(session, layout, certificate, performance.now() + withinMs);
  return { layout, members };
}

const isSound = (member: Member): boolean => weaknessOf(member, 3000) === undefined;

/** A layout that survives a region keeps its voters. Any other gets all of them in the region. @throws CliError */
function layoutTo(region: string, before: Layout | null, members: readonly Member[]): Layout {
  const own = members.filter((member) => member.region === region && region !== '');
  if (own.length === 0) {
    const regions = [...new Set(members.map((member) => member.region))].filter((name) => name !== '');
    const next = regions.length === 0 ? 'the members have no regions' : `choose one of ${regions.join(', ')}`;
    throw new CliError(exitCodes.notFound, `no member is in region ${region}`, next);
  }
  const layout: Layout =
    before?.survive === 'region'
      ? { ...before, leaders: [region, ...before.leaders.filter((other) => other !== region)] }
      : { survive: 'zone', voters: { [region]: members.filter(({ role }) => role === 'voter').length }, leaders: [region] };
  const sound = own.filter(isSound).length;
  const needed = layout.survive === 'zone' ? countIn(layout.voters, region) : 1;
  if (sound >= needed) return layout;
  const why = `region ${region} needs ${needed} members that are up and caught up, and has ${sound}; nothing was changed`;
  throw new CliError(exitCodes.unhealthy, why, 'see `quorate member list`; add members there with `quorate start --join`');
}

type Step = { readonly leader: Member } | { readonly old: Member; readonly next: Member };

/** Only a voter can lead, so one exchange may come before the leader moves. Undefined while no member is fit. */
function nextStep({ survive, leaders: [region] }: Layout, members: readonly Member[]): Step | 'done' | undefined {
  const inside = members.filter((member) => member.region === region);
  const voters = inside.filter(({ role }) => role === 'voter');
  const isLed = inside.some(({ isLeader }) => isLeader);
  const leader = voters.find(isSound);
  if (!isLed && leader !== undefined) return { leader };
  const outside = members.filter((member) => survive === 'zone' && member.role === 'voter' && member.region !== region);
  if (isLed && outside.length === 0) return 'done';
  const best = (some: readonly Member[], cost: (member: Member) => number): Member | undefined =>
    some.toSorted((a, b) => cost(a) - cost(b) || (a.name < b.name ? -1 : 1))[0];
  const old = best(outside, (member) => Number(isSound(member)) + Number(member.isLeader));
  const next = best(
    inside.filter((member) => member.role !== 'voter' && isSound(member)),
    ({ zone, role }) => 2 * voters.filter((voter) => voter.zone === zone).length + Number(role !== 'spare'),
  );
  return old && next && { old, next };
}

/** Autopilot and the leader work towards the same layout meanwhile, and the leader changes. */
const isUnsettled = (code: string): boolean =>
  isTemporaryCode(code, 'overload') || ['change_pending', 'not_caught_up', 'wrong_state'].includes(code);

async function move({ http, printer, context }: Session, layout: Layout, given: unknown, endMs: number): Promise<readonly Member[]> {
  let certificate = given;
  let obstacle = 'no member of the region is fit for the next step';
  do {
    try {
      const members = await membersOf(http);
      const step = nextStep(layout, members);
      if (step === 'done') return members;
      if (step !== undefined && 'leader' in step) {
        await http.request('POST', '/v1/leader/transfer', { body: { to: step.leader.name } });
        printer.note(`leader: ${step.leader.name}`);
      } else if (step !== undefined) {
        const { old, next } = step;
        await http.request('POST', '/v1/members/exchange', { body: { old: old.name, new: next.name, role: next.role, certificate } });
        certificate = undefined;
        printer.note(`voter: ${next.name} in place of ${old.name}`);
      }
    } catch (error) {
      if (!(error instanceof ApiError) || !isUnsettled(error.code)) throw error;
      obstacle = error.message;
    }
    await pause(200, context.interrupt);
  } while (performance.now() < endMs);
  throw new CliError(exitCodes.timeout, `the layout is written, but the move is not complete: ${obstacle}`, 'run the same command again');
}
