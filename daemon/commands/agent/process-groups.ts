import { readdirSync, readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';

// A command leads a session. Its children may have process groups of their own in it, as those of `timeout` do.

type Sessions = ReadonlyMap<number, ReadonlySet<number>>;

function statOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return '';
  }
}

/** The groups in which a process runs, by session. Undefined without a `/proc` that counts as this process does. */
function readSessions(): Sessions | undefined {
  if (!statOf('self').startsWith(`${process.pid} `)) return undefined;
  const sessions = new Map<number, Set<number>>();
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    const stat = statOf(pid);
    const [state, , group, session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ', 4);
    if (session !== undefined && state !== 'Z')
      sessions.set(Number(session), (sessions.get(Number(session)) ?? new Set<number>()).add(Number(group)));
  }
  return sessions;
}

/** Commands that end together share one reading, because it blocks the worker. */
let nextReading: Promise<Sessions | undefined> | undefined;

/** The process groups that still run in a session. Finds others than its leader's on Linux only. */
export async function groupsOf(leader: number): Promise<readonly number[]> {
  const sessions = await (nextReading ??= nextTurn()
    .then(() => {
      nextReading = undefined;
      return readSessions();
    })
    .catch(() => undefined));
  if (sessions !== undefined) return [...(sessions.get(leader) ?? [])];
  return signalGroup(leader, 0) ? [leader] : [];
}

/** Signals the leader's group at once, and then the others of its session. False if none runs any more. */
export async function signalSession(leader: number, signal: NodeJS.Signals): Promise<boolean> {
  signalGroup(leader, signal);
  const groups = await groupsOf(leader);
  for (const group of groups) if (group !== leader) signalGroup(group, signal);
  return groups.length > 0;
}

/** False if the group has ended. */
function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-group, signal);
  } catch {
    return false;
  }
}
