import type { Agent, Rest } from '../registry/agent.ts';
import type { Registry } from '../registry/registry.ts';
import { textHash } from './text-hash.ts';

// An agent rests while a fault of its surroundings would fail every task. A usage limit rests its whole account.

/** `account`: all agents of the account have the fault, as with a usage limit. `agent`: only this one has. */
export const restScopes = ['account', 'agent'] as const;
export type RestScope = (typeof restScopes)[number];

/** An agent's word that it can't work. */
export interface RestRequest {
  readonly reason: string;
  /** Undefined if the agent doesn't know when it can work again. */
  readonly forMs?: number | undefined;
  /** The default is `account`. An agent without one rests alone. */
  readonly scope?: RestScope | undefined;
}

/** A rest as one agent has it: `untilTs` includes its part of the spread. */
export interface AgentRest extends Pick<Rest, 'reason' | 'untilTs' | 'queue'> {
  /** Undefined for a rest of its own. */
  readonly account: string | undefined;
}

interface Tables {
  readonly registry: Registry;
}
type Moment = Tables & { readonly ts: number };

// Rests of unknown length double from the first to the last.
const firstMs = 5000;
const lastMs = 600_000;
// Otherwise a wrong reset time would let an agent take and return tasks without a pause, or idle it for weeks.
const shortestMs = 1000;
const longestMs = 7 * 86_400_000;
/** The spread is half of the rest, up to this. */
const maxSpreadMs = 300_000;

/** True if the request waits for the reset of a usage limit, and not for a provider that is busy or down. */
export const awaitsReset = ({ forMs = 0, scope }: RestRequest): boolean => scope !== 'agent' && forMs >= 60_000;

const accountRestOf = ({ registry }: Tables, { account }: Agent): Rest | undefined =>
  account === undefined ? undefined : registry.accountRests.get(account);

/** Whether the agent or its account rests, or has had no success since it did. */
export const hasRested = (tables: Tables, agent: Agent): boolean => (agent.rest ?? accountRestOf(tables, agent)) !== undefined;

/** Whether the agent's fault lasts. Afterwards it may still wait for its part of the spread. */
export const isUnavailable = (tables: Tables, agent: Agent, ts: number): boolean =>
  ts < Math.max(agent.rest?.untilTs ?? 0, accountRestOf(tables, agent)?.untilTs ?? 0);

/** A hash stands for chance, so that every node finds the same time, also for an agent that registers later. */
const endTsOf = (rest: Rest | undefined, { id }: Agent): number =>
  rest === undefined ? 0 : rest.untilTs + (textHash(id) % (rest.spreadMs + 1));

/** The agent's rest while it lasts: its own or its account's, whichever ends later. */
export function restAt(tables: Tables, agent: Agent, ts: number): AgentRest | undefined {
  const shared = accountRestOf(tables, agent);
  const rest = endTsOf(shared, agent) > endTsOf(agent.rest, agent) ? shared : agent.rest;
  const untilTs = endTsOf(rest, agent);
  if (rest === undefined || untilTs <= ts) return undefined;
  return { reason: rest.reason, untilTs, queue: rest.queue, account: rest === shared ? agent.account : undefined };
}

/** Begins a rest, or extends the present one: several attempts meet the same fault. */
export function beginRest({ registry, ts }: Moment, agent: Agent, queue: string, request: RestRequest): Rest {
  const account = request.scope === 'agent' ? undefined : agent.account;
  const last = account === undefined ? agent.rest : registry.accountRests.get(account);
  const present = last !== undefined && ts < last.untilTs ? last : undefined;
  const count = present?.count ?? (last?.count ?? 0) + 1;
  const ms = Math.max(shortestMs, Math.min(longestMs, request.forMs ?? Math.min(lastMs, firstMs * 2 ** (count - 1))));
  if (present !== undefined && present.untilTs > ts + ms) return present;
  const spreadMs = account !== undefined || awaitsReset(request) ? Math.min(maxSpreadMs, Math.floor(ms / 2)) : 0;
  const rest = { reason: request.reason, untilTs: ts + ms, spreadMs: Math.max(spreadMs, present?.spreadMs ?? 0), queue, count };
  if (account === undefined) registry.setRest(agent.id, rest);
  else registry.accountRests.touch(account, rest);
  return rest;
}

/** Forgets the rests of the agent and of its account that are over at `ts`. */
export function forgetRests(tables: Tables, agent: Agent, ts: number): void {
  const { registry } = tables;
  if (agent.rest !== undefined && endTsOf(agent.rest, agent) <= ts) registry.setRest(agent.id, undefined);
  const shared = accountRestOf(tables, agent);
  if (agent.account !== undefined && shared !== undefined && shared.untilTs + shared.spreadMs <= ts)
    registry.accountRests.delete(agent.account);
}
