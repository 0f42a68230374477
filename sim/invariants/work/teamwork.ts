import { matches } from '../../../src/core/text.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import type { QueueModel } from '../../model/queue-model.ts';
import { firstFlaw, unless, type WorkInvariant } from './work-invariant.ts';

// Invariants of messages, reservations and the handle key. Each keeps its own account.

interface ModelledReservation {
  readonly agent: string;
  readonly path: string;
  readonly isShared: boolean;
  readonly generation: number;
  readonly untilTs: number;
}

/** Notes an event, and returns the reservation that it has granted or renewed. */
function noteReservation(all: Map<number, ModelledReservation>, event: StateEvent, command: Command): ModelledReservation | undefined {
  if (event.kind !== 'reservation') return undefined;
  const { agent, path, fence, change, ts } = event;
  if (command.op === 'ReservePaths' && (change === 'granted' || change === 'renewed'))
    all.set(fence, { agent, path, isShared: command.isShared, generation: command.generation, untilTs: ts + command.ttlMs });
  else all.delete(fence);
  return all.get(fence);
}

/** Whether one pattern matches a file that the other names. It doesn't use the prefixes of the state machine. */
const overlap = (a: string, b: string): boolean => matches(a, b.replace('*', 'x')) || matches(b, a.replace('*', 'x'));

/** No two agents hold one file, unless both share it. Each new reservation has the highest fence so far. */
export function oneAgentPerFile(): WorkInvariant {
  const all = new Map<number, ModelledReservation>();
  let highest = 0;
  return {
    name: 'one-agent-per-file',
    onEvent(_queueModel, event, command) {
      const own = noteReservation(all, event, command);
      if (own === undefined || event.kind !== 'reservation') return undefined;
      if (event.change === 'granted' && event.fence <= highest) return `${own.path} got the fence ${event.fence} after ${highest}`;
      highest = Math.max(highest, event.fence);
      return firstFlaw(all.values(), ({ agent, path, isShared }) =>
        unless(
          agent === own.agent || (isShared && own.isShared) || !overlap(path, own.path),
          () => `${own.agent} got ${own.path} while ${agent} holds ${path}`,
        ),
      );
    },
  };
}

/** A reservation lasts for its time and for as long as the registration of its agent, and no longer. */
export function reservationsEndInTime(): WorkInvariant {
  const all = new Map<number, ModelledReservation>();
  let isTick = false;
  return {
    name: 'reservations-end-in-time',
    onCommand(_queueModel, { op }) {
      isTick = op === 'Tick';
      return undefined;
    },
    onEvent(_queueModel, event, command) {
      const expired = event.kind === 'reservation' && event.change === 'expired' ? all.get(event.fence) : undefined;
      noteReservation(all, event, command);
      return unless(expired === undefined || expired.untilTs <= event.ts, () => `${expired?.path} expired before its time`);
    },
    afterCommand: ({ agents }, { ts }) =>
      firstFlaw(all.values(), ({ agent, path, generation, untilTs }) => {
        const isThere = agents.values().some((one) => one.generation === generation && one.state !== 'down');
        if (!isThere) return `${agent} is lost, but holds ${path}`;
        return unless(!isTick || untilTs > ts, () => `${agent} holds ${path} beyond its time`);
      }),
    onState(_queueModel, { reservations }) {
      const found = reservations.all().map(({ fence, agent, path, isShared, untilTs }) => [fence, agent, path, isShared, untilTs]);
      const expected = [...all].map(([fence, { agent, path, isShared, untilTs }]) => [fence, agent, path, isShared, untilTs]);
      return unless(found.join() === expected.join(), () => `the state has the reservations ${found.join(' ')}, not ${expected.join(' ')}`);
    },
  };
}

function recipientsOf({ agents }: QueueModel, { kind, to, from }: CommandOf<'SendMessage'>): readonly string[] {
  if (kind === 'agent') return [to];
  return [...agents].flatMap(([id, { registration }]) => (id !== from && registration.swarms.includes(to) ? [id] : []));
}

/** Each recipient has a message once, in order, until it has read it. Those that find no room are counted. */
export function messagesWait(): WorkInvariant {
  const mailboxes = new Map<string, { unread: { number: number; text: string }[]; dropped: number }>();
  const mailboxOf = (agent: string) => mailboxes.get(agent) ?? { unread: [], dropped: 0 };
  let last: Command | undefined;
  return {
    name: 'messages-wait',
    onCommand(_queueModel, command) {
      last = command;
      return undefined;
    },
    afterCommand(queueModel, { index, limits: { maxUnread } }) {
      if (last?.op === 'ReadMessages') {
        const { upTo } = last;
        const { unread, dropped } = mailboxOf(last.agent);
        const left = unread.filter(({ number }) => number > upTo);
        mailboxes.set(last.agent, { unread: left, dropped: left.length < unread.length ? 0 : dropped });
      } else if (last?.op === 'SendMessage') {
        for (const agent of recipientsOf(queueModel, last)) {
          const { unread, dropped } = mailboxOf(agent);
          const more = [...unread, { number: index, text: last.text }];
          // Before version 10, the oldest one makes room.
          mailboxes.set(agent, {
            unread: queueModel.version < 10 ? more.slice(-maxUnread) : more.slice(0, maxUnread),
            dropped: dropped + Number(more.length > maxUnread),
          });
        }
      }
      return undefined;
    },
    onState: ({ agents }, { messages }) =>
      firstFlaw(agents.keys(), (agent) => {
        const unread = messages.unreadOf(agent).map(({ number, text }) => ({ number, text }));
        const found = { unread, dropped: messages.mailboxOf(agent).dropped };
        const expected = mailboxOf(agent);
        const told = (mailbox: typeof expected): string => `${mailbox.unread.length} unread and ${mailbox.dropped} dropped`;
        return unless(
          JSON.stringify(found) === JSON.stringify(expected),
          () => `${agent} has ${told(found)} in place of ${told(expected)}`,
        );
      }),
  };
}

/** The first handle key stays, so a handle is valid under every leader and after every restart. */
export function oneHandleKey(): WorkInvariant {
  let first: string | undefined;
  return {
    name: 'one-handle-key',
    onCommand(_queueModel, command) {
      if (command.op === 'PutHandleKey') first ??= command.hex;
      return undefined;
    },
    onState(_queueModel, { handleKey = [] }) {
      const found = Array.from(handleKey, (byte) => byte.toString(16).padStart(2, '0')).join('');
      return unless(found === (first ?? ''), () => 'the handle key is not the first that a leader proposed');
    },
  };
}
