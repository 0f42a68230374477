import * as z from 'zod';
import { failure, QuorateError } from '../core/errors.ts';
import type { TraceHeaders } from '../core/trace-headers.ts';
import type { Asker } from './cluster.ts';
import type { AgentStanding, Me } from './standing.ts';

/** The body of `PUT /v1/agents/{id}`. */
export type McpRegistration = Readonly<Record<string, unknown>>;

/** How an MCP server identifies its callers: by a handle in each call over HTTP, and by its process in the bridge. */
export interface McpIdentity {
  /** True if the tools take the argument `me`. */
  readonly usesHandles: boolean;
  /** Time to live of an agent and its lease. */
  readonly ttlMs: number;
  /** The key for the MACs of handles. */
  key(): Promise<Uint8Array>;
  /** The name of a client that joins without one. */
  nameFor(client: string, isTaken: (name: string) => Promise<boolean>): Promise<string>;
  /** The caller; undefined if it has not joined. @throws QuorateError if the handle is not valid. */
  find(handle: string | undefined): Promise<Me | undefined>;
  /** The registration that this session has made, if it remembers it. */
  readonly registration?: McpRegistration | undefined;
  /** Returns the handle of an agent that has joined. */
  onJoined(me: Me, registration: McpRegistration, client: string): Promise<string>;
  renew(ask: Asker, me: Me): Promise<AgentStanding>;
}

/** One call of a tool. */
export interface ToolCall {
  readonly ask: Asker;
  readonly identity: McpIdentity;
  /** The name that the client program gives itself. */
  readonly client: string;
  readonly trace: TraceHeaders;
  /** The caller as of the last renewal; undefined if it has not joined. */
  readonly agent: AgentStanding | undefined;
  /** The same for a tool that needs it. @throws QuorateError */
  joined(): AgentStanding;
  /** Renews the caller, who is `me` from now on if that is given. */
  renew(me?: Me): Promise<AgentStanding>;
}

export interface ToolOutcome {
  /** One or two sentences for the model. */
  readonly text: string;
  readonly data: Readonly<Record<string, unknown>>;
  /** The sensible next call. */
  readonly next?: string | undefined;
  /** The way to data that is too long for one result: the same call with `part`, or another. Else all is sent. */
  readonly rest?: 'parts' | { readonly call: string } | undefined;
  readonly trace?: TraceHeaders | undefined;
}

/** A wait as plain data. It fits into the id of an MCP task, so any node can go on with it. */
interface ToolWait<Ticket> {
  readonly ticket: Ticket;
  readonly seconds: number | undefined;
}

/** The news for an agent that can end a wait which began at the log index `after`. */
export interface Glance {
  readonly after: number;
  readonly work: boolean;
  readonly messages: boolean;
}

interface Waiter<Ticket> {
  /** Waits up to `waitMs`, and may return earlier. Undefined: there is nothing yet. */
  look(ticket: Ticket, call: ToolCall, waitMs: number): Promise<ToolOutcome | undefined>;
  /** Undefined if `look` can find other things than work and messages. */
  glance?(ticket: Ticket): Glance | undefined;
  /** The answer when the time is up. */
  nothing(ticket: Ticket, call: ToolCall): Promise<ToolOutcome> | ToolOutcome;
}

interface ToolFacts {
  readonly name: string;
  readonly description: string;
  /** `read`: changes nothing. `idempotent`: a repeat changes nothing more. `destructive`: the same, but it deletes. */
  readonly effect: 'read' | 'idempotent' | 'destructive' | 'write';
  /** True if the caller must have joined. */
  readonly needsAgent?: true;
}

export interface McpTool extends ToolFacts {
  readonly input: z.ZodObject;
  run(input: unknown, call: ToolCall): Promise<ToolOutcome | ToolWait<unknown>>;
  readonly waiter?: Waiter<unknown>;
}

export function mcpTool<Input extends z.ZodObject>(
  definition: ToolFacts & { readonly input: Input; run(input: z.infer<Input>, call: ToolCall): Promise<ToolOutcome> },
): McpTool {
  return { ...definition, run: (input, call) => definition.run(argumentsOf(definition.input, input), call) };
}

export function waitingTool<Input extends z.ZodObject, Ticket>(
  definition: ToolFacts &
    Waiter<NoInfer<Ticket>> & {
      readonly input: Input;
      readonly ticket: z.ZodType<Ticket>;
      run(input: z.infer<Input>, call: ToolCall): Promise<ToolOutcome | ToolWait<NoInfer<Ticket>>>;
    },
): McpTool {
  return {
    ...definition,
    run: (input, call) => definition.run(argumentsOf(definition.input, input), call),
    waiter: {
      look: (ticket, call, waitMs) => definition.look(definition.ticket.parse(ticket), call, waitMs),
      glance: (ticket) => definition.glance?.(definition.ticket.parse(ticket)),
      nothing: (ticket, call) => definition.nothing(definition.ticket.parse(ticket), call),
    },
  };
}

/** Ends the check at the first flaw. Describing the hundred thousand that fit into a body would stall a node. */
export const firstFlawOnly: z.core.ParseContextInternal<z.core.$ZodIssue> = { abortEarly: true, async: false };

export const flawOf = ({ issues: [issue] }: z.ZodError): string =>
  [issue?.path.join('.'), issue?.message].filter(Boolean).join(': ').slice(0, 300);

function argumentsOf<Input extends z.ZodObject>(schema: Input, input: unknown): z.infer<Input> {
  const parsed = schema.safeParse(input, firstFlawOnly);
  if (!parsed.success) throw new QuorateError(failure('invalid_argument', flawOf(parsed.error)));
  return parsed.data;
}

// The routes check the rest. Patterns would cost every session tokens.
const id = z.string().min(1).max(128);
/** The most capabilities of an agent. */
export const maxToolIds = 64;
export const toolFields = {
  id,
  ids: z.array(id).max(maxToolIds),
  limit: z.int().min(1).max(100).optional(),
  part: z.number().optional(),
  seconds: z.int().min(0).max(300).optional(),
  usage: z.record(z.string(), z.number()).optional().describe('totals of this attempt, as usd or tokens'),
};

/** "1 note", "2 notes". */
