import type { NodeId } from '../../core/ids.ts';
import type { SplitClass, View } from '../../partition/classify.ts';
import { isClean } from '../../placement/autopilot.ts';
import { defaultPolicy, modes } from '../../placement/policy.ts';
import { stateOf } from '../../placement/finding.ts';
import type { Replica } from '../../replica/replica.ts';
import type { AutopilotReport } from '../../wire/autopilot.ts';
import type { AutopilotStatus } from './autopilot-status.ts';
import type { Peers } from '../members/peers.ts';
import type { RequestBounds } from '../service.ts';
import { settle } from '../waits.ts';
import { family } from '../telemetry/work-metrics.ts';

const shownExchanges = 20;

/** Asks the leader. */
export async function askAutopilot(
  replica: Replica,
  peers: Pick<Peers, 'infoOf' | 'nameOf'>,
  { timeoutMs, signal }: RequestBounds,
): Promise<AutopilotStatus> {
  const { reason, detail, exchange, members } = await settle<AutopilotReport>(
    (done) => replica.requests.ask({ kind: 'autopilot' }, timeoutMs, done),
    signal,
    false,
  );
  const { autopilot = defaultPolicy, exchanges } = replica.state.placement;
  const nameOf = (node: NodeId): string => peers.nameOf(node) ?? node;
  return {
    ...autopilot,
    state: stateOf(reason),
    reason,
    detail,
    exchange: exchange === undefined ? null : { old: nameOf(exchange.old), new: nameOf(exchange.new) },
    members: members.map(({ id, missedMs, healthyMs }) => {
      const { region = null, zone = null } = peers.infoOf(id)?.labels ?? {};
      const role = replica.raft.configuration.voters.includes(id) ? 'voter' : 'spare';
      return { nodeId: id, name: nameOf(id), role, region, zone, missedMs, healthyMs };
    }),
    history: exchanges.slice(-shownExchanges).map((each) => ({ old: nameOf(each.old), new: nameOf(each.new), ts: each.ts })),
  };
}

/** The class of a split. Where whole groups are missing, `classify` doesn't look for lost links among the rest. */
export function splitOf(view: View | undefined): SplitClass {
  if (view === undefined) return 'partial';
  const [own = []] = view.sides;
  return view.class !== 'none' && isClean(view.class) && own.some((a) => own.some((b) => !view.graph.isUp(a, b))) ? 'partial' : view.class;
}

/** Only the leader has a finding. The other nodes report 0, so take the maximum. */
export function autopilotMetrics({ leadership: { autopilot }, state, raft }: Replica): string {
  const { reason, members = [] } = autopilot.report ?? {};
  const { mode, replaceAfterMs } = state.placement.autopilot ?? defaultPolicy;
  const isVoter = (node: NodeId): boolean => raft.configuration.voters.includes(node);
  const lost = members.filter(({ id, missedMs }) => isVoter(id) && missedMs >= replaceAfterMs);
  const spares = members.filter(({ id, missedMs }) => !isVoter(id) && missedMs === 0);
  const gauge = (name: string, help: string, value: number | boolean): string =>
    family(`autopilot_${name}`, 'gauge', help, [[{}, Number(value)]]);
  const byMode = modes.map((each) => [{ mode: each }, Number(each === mode)] as const);
  return [
    family('autopilot_mode', 'gauge', "1 for autopilot's mode", byMode),
    gauge('stopped', '1 on a leader whose autopilot needs a person to go on', reason !== undefined && stateOf(reason) === 'stopped'),
    gauge('no_spare', '1 on a leader that has lost a voter and has no spare for it', reason === 'no_spare'),
    gauge('lost_voters', 'Voters that this leader has missed for replace-after', lost.length),
    gauge('spares', 'Spares that this leader finds healthy', spares.length),
    family('autopilot_exchanges_total', 'counter', 'Exchanges that this node has begun as leader', [[{}, autopilot.exchanges]]),
  ].join('');
}
