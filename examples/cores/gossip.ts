// The two halves of a split write the same key. After the heal, their vector clocks show that the writes were
// concurrent: every node keeps both values, and picks the same winner. A later write replaces both.
// In a checkout: npm run build && node dist/examples/cores/gossip.js
import { defined } from '../../src/core/assert.ts';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { signingKey, verifySignature } from '../../src/crypto/node.ts';
import { numberOf } from '../../src/gossip/dot.ts';
import { resolve, type Sibling } from '../../src/gossip/entry.ts';
import { Gossip, type Moment } from '../../src/gossip/gossip.ts';
import type { GossipMessage } from '../../src/gossip/messages.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import { createSealer } from '../../src/wire/gossip-batch.ts';

let nowMs = 0;
const now = (): Moment => ({ ms: nowMs, unixMs: 1_800_000_000_000 + nowMs });

const ids = ['a', 'b', 'c', 'd'].map((name) => nodeId(name));
const keyOf = (id: NodeId): ReturnType<typeof signingKey> => signingKey(new Uint8Array(32).fill(ids.indexOf(id)));
const verify = (id: NodeId, bytes: Uint8Array, signature: Uint8Array): boolean => verifySignature(keyOf(id).publicKey, bytes, signature);

function start(self: NodeId, seed: number): [string, Gossip] {
  const sealer = createSealer({ clusterTag: 1, sign: keyOf(self).sign, verify });
  const budgets = new Budgets<NodeId>({ monotonicMs: () => nowMs });
  const gossip = new Gossip({ self, boot: 1, sealer, budgets, random: new SeededRandom(seed) }, now());
  gossip.setMembers(ids, 1);
  for (const peer of ids) if (peer !== self) gossip.linkUp(peer, now());
  return [self, gossip];
}

const nodes = new Map(ids.map(start));
const node = (name: string): Gossip => defined(nodes.get(name), 'the node exists');
const network: { readonly from: NodeId; readonly to: NodeId; readonly message: GossipMessage }[] = [];

/** Lets two seconds pass. A message takes 10 ms, and arrives only if both ends are on one of the `sides`. */
function run(...sides: readonly string[]): void {
  for (const endMs = nowMs + 2000; nowMs < endMs; nowMs += 10) {
    for (const { from, to, message } of network.splice(0))
      if (sides.some((side) => side.includes(from) && side.includes(to))) node(to).step(from, message, now());
    for (const from of ids) {
      node(from).tick(now());
      const { batches = [], messages = [] } = node(from).takeReady() ?? {};
      for (const batch of batches) for (const to of ids) if (to !== from) network.push({ from, to, message: { type: 'batch', batch } });
      for (const outgoing of messages) network.push({ from, ...outgoing });
    }
  }
}

function write(name: string, value: string): void {
  node(name).write('status', new TextEncoder().encode(value), { generation: 1, role: 'owner' }, now());
}

const textOf = ({ value }: Sibling): string => new TextDecoder().decode(value);

function show(title: string): void {
  process.stdout.write(`${title}\n`);
  for (const [name, gossip] of nodes) {
    const { vector, siblings } = defined(gossip.get('status'), 'the key has arrived');
    const { winner, conflicts } = defined(resolve(siblings), 'a key has a value');
    const clock = vector.map((dot) => `${dot.node}:${numberOf(dot.counter)}`).join(' ');
    process.stdout.write(`  ${name}: [${clock}] ${[winner, ...conflicts].map(textOf).join(', concurrent with ')}\n`);
  }
}

write('a', 'idle');
run('abcd');
write('a', 'busy');
run('ab', 'cd');
write('c', 'gone');
run('ab', 'cd');
show('During the split:');

run('abcd');
show('After the heal, anti-entropy has merged the clocks:');

write('b', 'idle');
run('abcd');
show('A write by a node that has seen both values replaces them:');
