import { type AgentId, agentId, isName } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { maxMessageLength, maxNameLength, maxRecipients, maxRuleSteps } from '../bounds.ts';
import { command } from '../command.ts';
import { name, oneOf, optional, taskName, text } from '../field.ts';
import { accepted, done, type ApplyContext, refused, unknownAgent } from '../apply-context.ts';
import { roomOf } from '../messages.ts';
import { maxNamedAgents } from '../results.ts';

/**
 * A message to a swarm may have a thousand recipients, which take some 3 ms. Their number is known only when it is
 * applied.
 */
const swarmMessageSteps = maxRuleSteps / 16;

/** Puts a text into the mailbox of an agent, or of all members of a swarm but its sender. Its number is the index. */
export const sendMessage = command({
  op: 'SendMessage',
  number: 54,
  since: 4,
  fields: {
    kind: oneOf(['agent', 'swarm']),
    to: text(1, maxNameLength),
    /** The agent that speaks. Without one, the token does. */
    from: optional(name<AgentId>()),
    text: text(1, maxMessageLength),
    task: optional<string>(taskName),
  },
  growth: 'data',
  subject: ({ kind, from, to }) => (kind === 'swarm' ? { sender: from, swarms: [to] } : { sender: from, recipient: to }),
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: ({ kind }) => (kind === 'swarm' ? swarmMessageSteps : 0),
  check: 'none',
  apply(context, { kind, to, from, text: said, task }) {
    const { messages, registry, limits, index, ts, by, events } = context;
    const members = kind === 'swarm' ? registry.inSwarm(to) : registered(context, to);
    if (members.size === 0) return kind === 'agent' ? unknownAgent(to) : refused('not_found', `no agent is in the swarm ${to}`);
    if (members.size > maxRecipients)
      return refused('too_large', `swarm ${to} has ${members.size} agents; the limit of a message is ${maxRecipients}: use a broadcast`);
    const addressed = [...members].filter((agent) => kind === 'agent' || agent !== from).toSorted();
    if (addressed.length === 0) return done;
    const full = addressed.filter((agent) => isFull(context, agent));
    const recipients = addressed.filter((agent) => !isFull(context, agent));
    if (recipients.length === 0) {
      const who = kind === 'agent' ? `agent ${to}` : `each agent of the swarm ${to}`;
      return refused('overloaded', `${who} has ${limits.maxUnread} unread messages, which is the limit; retry when some are read`);
    }
    // No agent's name has a slash, so none can pass for a token.
    const sender = from ?? (by === undefined ? 'anonymous' : `token/${by}`);
    const message = { number: index, from: sender, text: said, task, ts, by, copies: recipients.length };
    if (messages.shareOf(message) + roomOf(message) > limits.maxSenderText)
      return refused(
        'overloaded',
        `unread messages of ${by === undefined ? sender : `token ${by}`} fill its share; retry when some are read`,
      );
    if (messages.room + roomOf(message) > limits.maxMessageText)
      return refused('overloaded', 'unread messages fill the room they have; retry when some are read');
    messages.add(message);
    for (const agent of recipients) {
      messages.deliver(agent, index, limits.maxUnread);
      events.push({ kind: 'message', index, ts, agent, number: index, from: sender, dropped: messages.mailboxOf(agent).dropped });
    }
    for (const agent of full) messages.miss(agent);
    return full.length === 0 ? done : accepted({ kind: 'sent', full: full.slice(0, maxNamedAgents) });
  },
});

const isFull = ({ version, messages, limits }: ApplyContext, agent: AgentId): boolean =>
  version >= versionWith.fullMailboxesRefuse && messages.mailboxOf(agent).numbers.length >= limits.maxUnread;

const registered = ({ registry }: ApplyContext, id: string): ReadonlySet<AgentId> =>
  new Set(isName(id) && registry.get(agentId(id)) !== undefined ? [agentId(id)] : []);
