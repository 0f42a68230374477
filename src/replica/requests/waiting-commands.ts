import type { Answer } from '../../core/errors.ts';
import type { NodeId } from '../../core/ids.ts';
import type { Waiting } from '../../intake/fair-queue.ts';
import type { Command, SessionCommand } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';

export type OnAnswer = (answer: Answer<CommandResult>) => void;

/** The client's token, so that more sessions don't get it more room. Without one, its session. */
export type Sender = string | number;

/** A command that waits at the leader. */
export interface Queued extends Waiting<NodeId> {
  readonly sent: SessionCommand;
  /** Set if it came before the leader applied its session's opening. It waits for that, to tell whose session it is. */
  readonly isUnchecked?: boolean;
  /** As the log will hold it. */
  readonly bytes: Uint8Array;
  /** Set if a client of this node waits for it. */
  readonly pending?: Pending;
}

/**
 * A command that a client of this node waits for. Its session and number identify it, so the state machine carries it
 * out once, however often it is sent.
 */
export interface Pending extends Waiting<Sender> {
  readonly sent: SessionCommand;
  readonly bytes: Uint8Array;
  readonly session: number;
  readonly key: number | string;
  readonly beganMs: number;
  deadlineMs: number;
  /** When it was last passed on. Before that, since when there has been a leader to pass it on to. */
  sinceMs: number;
  done: OnAnswer;
  isOpen: boolean;
  /** When it was first sent to a leader. If undefined, it has definitely not taken effect. */
  sentMs: number | undefined;
  /** When to send it again; Infinity while it is queued. */
  resendMs: number;
  /** Pause before the next retry; it doubles each time. */
  pauseMs: number;
  /** Set if an installed snapshot may include its effect. Then `session_expired` doesn't prove that it had none. */
  isDoubtful: boolean;
}

/** A command that waits for this node's own session to open. */
export interface Draft {
  readonly command: Command;
  readonly idempotencyKey: string | undefined;
  readonly by: string | undefined;
  readonly deadlineMs: number;
  readonly done: OnAnswer;
  readonly bytes: number;
}
