// Three Raft nodes elect a leader and commit a command. The leader is cut off, and the other two go on.
// In a checkout: npm run build && node dist/examples/cores/raft.js
import { defined } from '../../src/core/assert.ts';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import type { Outgoing } from '../../src/raft/messages.ts';
import { Raft } from '../../src/raft/raft.ts';

const ids = ['a', 'b', 'c'].map((name) => nodeId(name));
const timing = { electionTicks: 10, heartbeatTicks: 1, preVote: true, checkQuorum: true, leaseMs: 0 };
const limits = { maxInflight: 16, maxInflightBytes: 65_536, maxSizePerMessage: 4096, maxUncommittedBytes: 65_536 };
const emptyDisk = {
  hardState: { currentTerm: 0, votedFor: undefined, commitIndex: 0, rejoining: 0 },
  configuration: configurationOf(ids),
  snapshot: { index: 0, term: 0 },
  compacted: { index: 0, term: 0 },
  entries: [],
  appliedIndex: 0,
};

const nodes = ids.map((id, seed) => ({
  raft: new Raft({ id, random: new SeededRandom(seed), ...timing, ...limits }, emptyDisk),
  /** The state machine: a list of the applied commands. */
  applied: [] as string[],
}));
const network: (Outgoing & { readonly from: NodeId })[] = [];
let cutOff: NodeId | undefined;

/** One turn of a node's driver, in the order that `Ready` requires. */
function turn({ raft, applied }: (typeof nodes)[number]): void {
  const ready = raft.takeReady();
  if (ready === undefined) return;
  for (const outgoing of ready.messages) network.push({ from: raft.id, ...outgoing });
  for (const { kind, data } of ready.committedEntries) if (kind === 'command') applied.push(new TextDecoder().decode(data));
  // Here a real driver writes ready.hardState and ready.entries, and waits until they are durable.
  for (const outgoing of ready.messagesAfterSave) network.push({ from: raft.id, ...outgoing });
}

/** Lets time pass. Each message takes one tick. */
function run(ticks: number): void {
  for (let tick = 0; tick < ticks; tick++) {
    for (const { from, to, message } of network.splice(0)) {
      const isLost = from !== to && (from === cutOff || to === cutOff);
      if (!isLost) nodes.find(({ raft }) => raft.id === to)?.raft.step(from, message);
    }
    for (const node of nodes) {
      node.raft.tick();
      turn(node);
    }
  }
}

const leader = (): Raft => defined(nodes.find(({ raft }) => raft.role === 'leader')?.raft, 'a leader is elected');
const propose = (command: string): unknown => leader().propose(new TextEncoder().encode(command));

function show(title: string): void {
  process.stdout.write(`${title}\n`);
  for (const { raft, applied } of nodes)
    process.stdout.write(`  ${raft.id}: ${raft.role}, term ${raft.term}, applied ${applied.join(' ')}\n`);
}

run(50);
propose('x=1');
run(10);
show('The first leader commits x=1.');

cutOff = leader().id;
propose('x=2');
run(50);
propose('x=3');
run(10);
show(`${cutOff} is cut off, and can't commit x=2. The next leader commits x=3.`);

cutOff = undefined;
run(20);
show('The network heals. x=3 replaces the uncommitted x=2.');
