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
/** Time in which it makes frames. It runs on the machine of the others, and must not win by taking their processor. */
const workMs = 1;

const [directory = '', node = '', accomplice = '', ...endpoints] = process.argv.slice(2);
const attacker = await Attacker.inPlaceOf({ directory, endpoints }, Number(node));
attacker.accomplice = nodeId(accomplice);
let flood = '';
let round = 0;
let owed = 0;

process.on('message', (name: string) => {
  flood = name;
  owed = 0;
  attacker.isTwisting = name !== '';
  if (name !== '') for (const lie of lies) attacker.tell(lie);
});
process.on('disconnect', () => process.exit(0));

setInterval(() => {
  const make = floods[flood] ?? realFloods[flood];
  if (make === undefined) return;
  // A process that was paused doesn't catch up.
  owed = Math.min(owed + (bytesPerSecond * everyMs) / 1000, bytesPerSecond / 10);
  const endMs = performance.now() + workMs;
  while (owed > 0 && performance.now() < endMs) {
    const before = attacker.sentBytes;
    attacker.tell(make, round++);
    owed -= (attacker.sentBytes - before) / attacker.others.length;
  }
}, everyMs);

process.send?.('ready');
