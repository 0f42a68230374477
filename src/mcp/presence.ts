import { randomBytes } from 'node:crypto';
import { QuorateError } from '../core/errors.ts';
import { Asker, hasCode, type McpCluster, unless } from './cluster.ts';
import type { Inboxes } from './inbox.ts';
import { agentPath, type AgentStanding, beatFor, type Me, renew } from './standing.ts';
import type { McpIdentity, McpRegistration } from './tool.ts';
import { generationSchema, reservationsEnded } from './tools/agents.ts';

const beatMs = 10_000;
const retryMs = 1000;

/**
 * The agent of a bridge. It renews the registration and the lease for as long as the process lives, because a model
 * sends no heartbeats. It registers again after the machine has slept, but never in place of a later session.
 */
export class Presence implements McpIdentity {
  readonly usesHandles = false;
  readonly ttlMs = 30_000;
  readonly nameFor: McpIdentity['nameFor'];
  registration: McpRegistration | undefined;
  readonly #key = randomBytes(32);
  readonly #ask: Asker;
  readonly #inboxes: Inboxes;
  readonly #onName: AgentNames['onName'];
  #me: Me | undefined;
  /** False if the timer found that the agent holds nothing, and no tool was called since. */
  #mayHold = true;
  #renewals = 0;
  #timer: NodeJS.Timeout | undefined;
  #dueMs = Infinity;

  /** The renewals end when the signal aborts. */
  constructor(cluster: McpCluster, inboxes: Inboxes, names: AgentNames, signal: AbortSignal) {
    this.#ask = new Asker(cluster, signal);
    this.#inboxes = inboxes;
    this.nameFor = names.nameFor;
    this.#onName = names.onName;
    signal.addEventListener('abort', () => clearTimeout(this.#timer));
  }

  key(): Promise<Uint8Array> {
    return Promise.resolve(this.#key);
  }

  find(): Promise<Me | undefined> {
    return Promise.resolve(this.#me);
  }

  onJoined(me: Me, registration: McpRegistration, client: string): Promise<string> {
    this.#me = me;
    this.registration = registration;
    this.#onName(me.name, client);
    return Promise.resolve(me.name);
  }

  async renew(ask: Asker, given: Me): Promise<AgentStanding> {
    // If this renewal fails, the timer makes the next one.
    this.#beatWithin(beatMs);
    const me = this.#me ?? given;
    this.#mayHold = true;
    this.#renewals++;
    const agent = await renew(ask, me).catch(async (error: unknown) => {
      const isDown =
        hasCode(error, 'stale_generation') && error.failure.data?.['state'] === 'down' && error.failure.data['isReplaced'] !== true;
      if (!isDown) throw error;
      const body = { ...this.registration, resumes: me.generation };
      // With this key, renewals that overlap register once.
      const { generation } = await ask.write(generationSchema, 'PUT', agentPath(me.name), body, `mcp resume ${me.name} ${me.generation}`);
      if (this.#me === me) {
        this.#me = { name: me.name, generation };
        this.#inboxes.notice(me.name, `Your session was not heard for a while. ${reservationsEnded}`);
      }
      return renew(ask, { name: me.name, generation });
    });
    if (agent.held !== undefined) this.#beatWithin(agent.held.leaseMs / 3);
    return agent;
  }

  #beatWithin(ms: number): void {
    const dueMs = performance.now() + ms;
    if (dueMs >= this.#dueMs || this.#ask.signal.aborted) return;
    clearTimeout(this.#timer);
    this.#dueMs = dueMs;
    this.#timer = setTimeout(() => void this.#beat(), ms);
  }

  async #beat(): Promise<void> {
    this.#dueMs = Infinity;
    const me = this.#me;
    if (me === undefined) return;
    const renewals = this.#renewals + 1;
    try {
      // An idle session should cost the cluster as little as possible.
      const broadcasts = this.#mayHold ? undefined : await beatFor(this.#ask, me).catch(unless('stale_generation'));
      const agent = broadcasts === undefined ? await this.renew(this.#ask, me) : { ...me, broadcasts, held: undefined };
      // A tool may have taken work meanwhile.
      if (broadcasts === undefined && this.#renewals === renewals) this.#mayHold = agent.held !== undefined;
      this.#beatWithin(beatMs);
      await this.#inboxes.onRenewed(agent);
    } catch (error) {
      // The next call of a tool tells the model what is wrong.
      const isFinal =
        error instanceof QuorateError && ['stale_generation', 'unknown_agent', 'unauthorized', 'forbidden'].includes(error.code);
      if (!isFinal) this.#beatWithin(retryMs);
    }
  }
}

/** The source of a bridge's name. */
export interface AgentNames {
  readonly nameFor: McpIdentity['nameFor'];
  /** Called with the name under which the bridge has joined. */
  readonly onName: (name: string, client: string) => void;
}
