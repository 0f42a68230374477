import type { AgentId } from '../../src/core/ids.ts';
import type { AgentProfile } from '../../src/registry/agent.ts';
import type { RestRequest } from '../../src/tasks/resting.ts';

/** `earliestTs <= end of the fault <= latestTs`. The two differ if the agent has named no time. */
interface Span {
  readonly earliestTs: number;
  readonly latestTs: number;
  /** The most that an agent may rest beyond it. */
  readonly spreadMs: number;
}

const none: Span = { earliestTs: 0, latestTs: 0, spreadMs: 0 };

const joined = (a = none, b = none): Span => ({
  earliestTs: Math.max(a.earliestTs, b.earliestTs),
  latestTs: Math.max(a.latestTs, b.latestTs),
  spreadMs: Math.max(a.spreadMs, b.spreadMs),
});

/** The rests of agents and accounts (docs/guide/failures.md, "Rests"). */
export class RestModel {
  readonly #ofAgents = new Map<AgentId, Span>();
  readonly #ofAccounts = new Map<string | undefined, Span>();

  of({ agent, account }: AgentProfile): Span {
    return joined(this.#ofAgents.get(agent), this.#ofAccounts.get(account));
  }

  onRest({ agent, account }: AgentProfile, { forMs, scope }: RestRequest, ts: number): void {
    const leastMs = Math.max(1000, forMs ?? 5000);
    const mostMs = Math.max(1000, forMs ?? 600_000);
    const span = { earliestTs: ts + Math.min(leastMs, 7 * 86_400_000), latestTs: ts + mostMs, spreadMs: mostMs / 2 };
    if (account === undefined || scope === 'agent') this.#ofAgents.set(agent, joined(this.#ofAgents.get(agent), span));
    else this.#ofAccounts.set(account, joined(this.#ofAccounts.get(account), span));
  }

  onRestart(agent: AgentId): void {
    this.#ofAgents.delete(agent);
  }

  onWoken({ agent, account }: AgentProfile): void {
    this.#ofAgents.delete(agent);
    this.#ofAccounts.delete(account);
  }
}
