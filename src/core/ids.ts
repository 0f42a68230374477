declare const brand: unique symbol;
type Branded<Name extends string> = string & { readonly [brand]: Name };

/** A node of the cluster: its libp2p peer id, which contains its Ed25519 public key. */
export type NodeId = Branded<'NodeId'>;
/** The name of an agent, chosen by its operator. */
export type AgentId = Branded<'AgentId'>;
/** The id of a task, chosen by the client or by the node that accepted the task. */
export type TaskId = Branded<'TaskId'>;

/** Raft's currentTerm: a whole number from 0. */
export type Term = number;
/** A position in the replicated log: a whole number from 1; 0 means "before the log". */
export type LogIndex = number;

/**
 * Pattern of names that people or programs choose. They appear in URLs, log lines and file names. At most 128
 * characters.
 */
export const namePattern = /^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$/;

export const nameRule = 'must begin with a letter or a digit, and have at most 128 letters, digits and . _ : @ -';

export const isName = (text: string): boolean => namePattern.test(text);

/** The id of a task may also have braces, which keep tasks in one cell (`cell.ts`). */
export const taskIdPattern = /^[A-Za-z0-9{][A-Za-z0-9._:@{}-]{0,127}$/;

export const isTaskId = (text: string): boolean => taskIdPattern.test(text);

/** The id of a task in a suggested command. Without quotes, a shell would turn `a{1..1}` into `a1`, another task. */
export const taskArgument = (id: string): string => (isTaskId(id) && /\{.*\.\./.test(id) ? `'${id}'` : id);

// The checked constructors below have the only casts to branded ids.

/** @throws RangeError if the text is not a name. */
export function nodeId(text: string): NodeId {
  return checked(text, 'node id') as NodeId;
}

/** @throws RangeError if the text is not a name. */
export function agentId(text: string): AgentId {
  return checked(text, 'agent id') as AgentId;
}

/** @throws RangeError if the text is not a name. */
export function taskId(text: string): TaskId {
  return checked(text, 'task id', taskIdPattern) as TaskId;
}

function checked(text: string, what: string, pattern = namePattern): string {
  if (!pattern.test(text)) throw new RangeError(`${what} must match ${pattern.source}: ${JSON.stringify(text.slice(0, 140))}`);
  return text;
}
