import { floods, realFloods } from '../../../sim/attacks/floods.ts';
import { lies } from '../../../sim/attacks/lies.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { Attacker } from './attacker.ts';

// A process that floods the other nodes in place of a member: `node flooder.js DIRECTORY NODE ACCOMPLICE ENDPOINT…`.
// Its parent names the flood, or nothing to pause. Each flood begins with all lies, and has those about gossip and
// adverts in it.

/** Bytes a second to each node: far more than an honest member sends, and little for a network. */
const bytesPerSecond = 2_000_000;
const everyMs = 10;
/** Processor time for making frames. It runs on the machine of the others, and must not win by taking their processor. */
const workMs = 2;

const [directory = '', node = '', accomplice = '', ...endpoints] = process.argv.slice(2);
const attacker = await Attacker.inPlaceOf({ directory, endpoints }, Number(node));
attacker.accomplice = nodeId(accomplice);
let flood = '';
let round = 0;
let owed = 0;
/** Negative after a frame that took longer than the time that was left. */
let workLeftMs = 0;

function usedMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

process.on('message', (name: string) => {
  flood = name;
  owed = 0;
  attacker.isTwisting = name !== '';
  // The queues and sockets hold so much of a flood that it would go on for minutes.
  if (name === '') attacker.reconnect();
  else for (const lie of lies) attacker.tell(lie);
});
process.on('disconnect', () => process.exit(0));

setInterval(() => {
  const make = floods[flood] ?? realFloods[flood];
  if (make === undefined) return;
  // A process that was paused doesn't catch up.
  owed = Math.min(owed + (bytesPerSecond * everyMs) / 1000, bytesPerSecond / 10);
  const endMs = usedMs() + workLeftMs + workMs;
  while (owed > 0 && usedMs() < endMs) {
    const before = attacker.sentBytes;
    attacker.tell(make, round++);
    owed -= (attacker.sentBytes - before) / attacker.others.length;
  }
  workLeftMs = Math.min(0, endMs - usedMs());
}, everyMs);

process.send?.('ready');
