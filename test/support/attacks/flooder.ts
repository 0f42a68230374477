import { floods, realFloods } from '../../../sim/attacks/floods.ts';
import { lies } from '../../../sim/attacks/lies.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { Attacker } from './attacker.ts';

// A process that floods the other nodes in place of a member: `node flooder.js DIRECTORY NODE ACCOMPLICE ENDPOINT…`.
// Its parent names the flood, or nothing to pause. Each flood begins with all lies, and has those about gossip and
// adverts in it. The parent also names the sessions of clients, because a leader sends a silent follower no entries.

/** Bytes a second to each node: far more than an honest member sends, and little for a network. */
const bytesPerSecond = 2_000_000;
const everyMs = 10;
/**
 * The process uses this share of a core, with a flood and without one. A real flooder has a machine of its own, so only
 * the frames may change the speed of the others.
 */
const coreShare = 0.2;

const [directory = '', node = '', accomplice = '', ...endpoints] = process.argv.slice(2);
const attacker = await Attacker.inPlaceOf({ directory, endpoints }, Number(node));
attacker.accomplice = nodeId(accomplice);
let flood = '';
let round = 0;
let owed = 0;

function usedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

process.on('message', ({ name, sessions }: { readonly name: string; readonly sessions: readonly number[] }) => {
  attacker.sessions.clear();
  flood = name;
  owed = 0;
  attacker.isTwisting = name !== '';
  // The queues and sockets hold so much of a flood that it would go on for minutes.
  if (name === '') attacker.reconnect();
  else for (const lie of lies) attacker.tell(lie);
  for (const session of sessions) attacker.sessions.add(session);
});
process.on('disconnect', () => process.exit(0));

/** The processor time that the process may have used by now. */
let allowedMs = usedMs();
let lastMs = performance.now();

setInterval(() => {
  const make = floods[flood] ?? realFloods[flood];
  const passedMs = performance.now() - lastMs;
  lastMs += passedMs;
  // A process that was paused doesn't catch up.
  allowedMs = Math.min(allowedMs + coreShare * passedMs, usedMs() + everyMs);
  owed = Math.min(owed + (bytesPerSecond * passedMs) / 1000, bytesPerSecond / 10);
  while (usedMs() < allowedMs) {
    if (make === undefined || owed <= 0) continue;
    const before = attacker.sentBytes;
    attacker.tell(make, round++);
    owed -= (attacker.sentBytes - before) / attacker.others.length;
  }
}, everyMs);

process.send?.('ready');
