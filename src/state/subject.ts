import type { AgentId, TaskId } from '../core/ids.ts';
import { upgradeKeys } from '../core/permit.ts';
import type { Holding } from './holding.ts';

/** Everything in a request that a token can be narrowed to. */
export interface Subject {
  /** A scope that the request needs besides its own. */
  readonly scope?: 'submit';
  readonly agent?: string | undefined;
  /** The registration of the agent for which the request speaks. */
  readonly generation?: number;
  /** The fence of a heartbeat. That is no command, so `apply` doesn't ask again. */
  readonly fence?: number;
  /** The agent is registered again, which also takes it over from another token if it is down. */
  readonly isNew?: boolean;
  /** The account that the agent joins, all of whose agents it can then rest. */
  readonly account?: string | undefined;
  /** Undefined for a task of no swarm. */
  readonly swarms?: readonly (string | undefined)[];
  /** Keys, or the prefix of a list. */
  readonly keys?: readonly string[];
  /** The keys are written or deleted. */
  readonly isWrite?: boolean;
  /** Tasks that their agents hold. */
  readonly held?: readonly Holding[];
  /** Tasks that their submitter changes, or whose results it uses. */
  readonly tasks?: readonly TaskId[];
  /** A batch that is changed as a whole. */
  readonly batch?: string;
  /** Ids of submitted tasks. */
  readonly submitted?: readonly TaskId[];
  /** Queues that submissions name. */
  readonly queues?: readonly (string | undefined)[];
  /** A group, for whose seat the request speaks. */
  readonly group?: string;
  /** The agent has the capability `person`, and so answers the questions to people. */
  readonly isPerson?: boolean;
  /** The fence of a reservation, for whose agent the request speaks. */
  readonly reservation?: number;
  /** The agent in whose name a message is sent. */
  readonly sender?: AgentId | undefined;
  /** The agent that gets a message. */
  readonly recipient?: string;
}

/** The swarms of an agent, as a subject names them. */
export const swarmsOf = ({ swarms }: { readonly swarms: readonly string[] }): readonly (string | undefined)[] =>
  swarms.length === 0 ? [undefined] : swarms;

export const writesUpgrade = ({ isWrite, keys }: Subject): boolean =>
  isWrite === true && keys?.some((key) => key.startsWith(upgradeKeys)) === true;
