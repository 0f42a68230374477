import type { AgentView, NodeService } from '../../src/node/service.ts';
import { hold } from '../violation.ts';

/** The requests of one registration of an agent. Times are true milliseconds. */
export class Contacts {
  /** Requests that a node may still pass on to the leader. */
  unanswered = 0;
  lastMs: number;
  /** The last heartbeat or claim that each process has got. */
  readonly heardMs = new Map<NodeService, number>();
  /** When each process first showed the registration. */
  readonly knownMs = new Map<NodeService, number>();

  constructor(registeredMs: number) {
    this.lastMs = registeredMs;
  }
}

/** The time that news takes between nodes, and a node to apply an entry. */
const slackMs = 500;

interface Look {
  readonly service: NodeService;
  readonly view: AgentView;
  /** The factor by which the node extends its timeouts, because it has been slow. */
  readonly patience: number;
  readonly nowMs: number;
}

/** A node's status and last sign of an agent say what has been heard from that agent (docs/guide/agents.md). */
export function checkSignsOfLife(contacts: Contacts, { service, view, patience, nowMs }: Look): void {
  const { agent, status, lastSeenMs } = view;
  if (!contacts.knownMs.has(service)) contacts.knownMs.set(service, nowMs);
  const shown = (): string => `${service.status().name} shows ${agent.id} as ${status}, last seen ${lastSeenMs} ms ago`;
  const silenceMs = contacts.unanswered > 0 ? 0 : Math.floor(nowMs - contacts.lastMs);
  const ownSilenceMs = Math.ceil(nowMs - (contacts.heardMs.get(service) ?? -Infinity));
  // 1.25 intervals, with two heartbeats in a time to live.
  const suspectAfterMs = 0.625 * agent.ttlMs;

  const lastSign = (isTrue: boolean, truth: string): void => hold(isTrue, 'last-sign-is-true', () => `${shown()}, but ${truth}`);
  lastSign((lastSeenMs ?? Infinity) >= silenceMs - slackMs, `the agent has sent nothing for ${silenceMs} ms`);
  lastSign((lastSeenMs ?? Infinity) <= ownSilenceMs, `the node itself heard it ${ownSilenceMs} ms ago`);

  const ofStatus = (isTrue: boolean, truth: string): void => hold(isTrue, 'status-is-true', () => `${shown()}, but ${truth}`);
  const watchedMs = Math.min(silenceMs, nowMs - (contacts.knownMs.get(service) ?? nowMs));
  ofStatus(status !== 'suspect' || ownSilenceMs > suspectAfterMs, `the node itself heard it ${ownSilenceMs} ms ago`);
  ofStatus(status !== 'available' || watchedMs <= suspectAfterMs * patience + slackMs, `the agent has sent nothing for ${silenceMs} ms`);
}
