import type { AgentId } from '../../core/ids.ts';
import { searchFor } from '../../core/text.ts';
import type { Agent } from '../../registry/agent.ts';
import type { Replica } from '../../replica/replica.ts';
import type { PublishedValues } from '../gossip/published-values.ts';
import type { Peers } from '../members/peers.ts';
import type { AgentFilter, AgentView, Page } from '../service.ts';

interface Parts {
  readonly replica: Pick<Replica, 'state' | 'liveness'> & { readonly requests: Pick<Replica['requests'], 'logTs'> };
  readonly peers: Pick<Peers, 'nameOf'>;
  readonly values: Pick<PublishedValues, 'of'>;
}

/** Combines an agent's registration from the log with its latest heartbeat and its values. */
export function viewOfAgent({ replica: { liveness, requests }, peers, values }: Parts, agent: Agent, nowMs: number): AgentView {
  const sign = liveness.sign(agent);
  const age = (atMs: number): number => Math.max(0, Math.round(nowMs - atMs));
  const evidence = liveness.evidence(agent, nowMs);
  const heardMs = sign && age(sign.atMs);
  const downTs = agent.loss?.downTs;
  const downMs = downTs === undefined ? undefined : Math.max(0, requests.logTs - downTs);
  // This node's own measure lacks the time of a sleep, and a restart loses it. The log knows when the agent went down.
  const isMeasured = downMs === undefined || (sign?.by !== undefined && age(sign.atMs) >= downMs);
  return {
    agent,
    status: liveness.status(agent, nowMs),
    lastSeenMs: isMeasured ? heardMs : downMs + Math.round(evidence?.silenceMs ?? 0),
    heardBy: sign?.by && peers.nameOf(sign.by),
    values: values.of(agent),
    report: sign?.said?.report ?? {},
    reportedMs: sign?.said && age(sign.said.atMs),
    evidence: evidence && { ...evidence, noticedBy: evidence.noticedBy && peers.nameOf(evidence.noticedBy), ageMs: age(evidence.atMs) },
  };
}

/**
 * Limit of agents examined for one page, so that a rare match doesn't block the node. The next page continues from
 * there.
 */
const maxScanned = 10_000;

const fits = ({ agent: { labels }, status, values }: AgentView, { status: wanted = status, where = [] }: AgentFilter): boolean =>
  status === wanted && where.every(([name, text]) => labels[name] === text || values?.[name] === text);

/** At most `limit` agents after the `cursor`. */
export function agentPage(
  parts: Parts,
  { query, limit, cursor }: { readonly query: AgentFilter; readonly limit: number; readonly cursor: string | undefined },
  nowMs: number,
): Page<AgentView> {
  const items: AgentView[] = [];
  let scanned = 0;
  let last: AgentId | undefined;
  const { registry } = parts.replica.state;
  const isFound = searchFor(query.search);
  for (const id of registry.candidates(query, cursor)) {
    const agent = isFound(id) && registry.matches(id, query) ? registry.get(id) : undefined;
    const view = agent && viewOfAgent(parts, agent, nowMs);
    const isWanted = view !== undefined && fits(view, query);
    if (scanned++ === maxScanned || (isWanted && items.length === limit)) return { items, cursor: last };
    if (isWanted) items.push(view);
    last = id;
  }
  return { items, cursor: undefined };
}
