// Each of five nodes detects and classifies a split by itself. When the links are back, the leader declares it healed.
// In a checkout: npm run build && node dist/examples/cores/partition.js
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { LinkDetector } from '../../src/detector/link-detector.ts';
import { classify } from '../../src/partition/classify.ts';
import { emptyPart } from '../../src/partition/heal/heal-report.ts';
import { Heal, type HealFacts } from '../../src/partition/heal/heal.ts';
import { Matrix } from '../../src/partition/matrix.ts';
import { isStableSplit, PartitionWatch } from '../../src/partition/partition-state.ts';

const ids = ['a', 'b', 'c', 'd', 'e'].map((name) => nodeId(name));
const electorate = { members: ids, voters: ids, byzantineQuorum: 4 };
/** There is no Raft here: `c` always leads, and all logs are empty. */
const log = { leader: nodeId('c'), term: 1, commitIndex: 0, termAt: () => undefined, chainAt: () => undefined, matchIndex: () => 0 };
const ends = { epoch: 0, lastIndex: 0, lastTerm: 0, commitTerm: 0, snapshotIndex: 0, head: { index: 0, chain: new Uint8Array(32) } };
const unsigned = { boot: 1, electable: true, score: 0, signature: new Uint8Array() };
let nowMs = 0;

function start(self: NodeId, seed: number) {
  const random = new SeededRandom(seed);
  const detector = new LinkDetector({ self, tickMs: 10, heartbeatMs: 100, random }, nowMs);
  const heal = new Heal({ self, boot: 1, random });
  const peers = ids.filter((peer) => peer !== self);
  detector.setPeers(peers, nowMs);
  heal.setPeers(peers);
  return { self, detector, heal, matrix: new Matrix(), watch: new PartitionWatch(), split: classify(self, electorate, new Matrix(), 0) };
}

type Node = ReturnType<typeof start>;
const nodes = ids.map(start);
const network: { readonly from: NodeId; readonly to: NodeId; readonly arrive: (at: Node) => void }[] = [];
const say = (words: string): boolean => process.stdout.write(`${String(nowMs).padStart(5)} ms  ${words}\n`);

const factsOf = ({ self, matrix, split }: Node): HealFacts => ({
  ...log,
  voters: ids,
  summary: () => ({ ...ends, term: 1, commitIndex: 0, gossip: [], openVotes: 0, leases: [] }),
  advertsComplete: classify(self, electorate, matrix, nowMs).class === 'none',
  isHealing: (peer) => matrix.advert(peer)?.healing === true,
  isGossipMerged: () => true,
  pendingLeases: 0,
  part: () => emptyPart,
  class: split.class,
  sides: split.sides,
  detectedMs: 0,
  unixMs: nowMs,
});

function tick(node: Node): void {
  const { self: from, detector, heal, matrix, watch } = node;
  detector.tick(nowMs);
  const { messages = [], changes = [] } = detector.takeReady() ?? {};
  for (const { to, message } of messages) network.push({ from, to, arrive: (at) => at.detector.step(from, message, nowMs) });
  for (const change of changes) {
    if (change.to === 'down') heal.onLost(change.peer, factsOf(node), nowMs);
    if (change.to === 'up') heal.onBack(change.peer, [], nowMs);
  }
  // An advert lists the nodes that this node hears. It is the heartbeat too.
  const heard = ids.filter((peer) => detector.isHeard(peer, nowMs));
  const advert = { ...log, ...unsigned, node: from, seq: nowMs, heard, healing: heal.isActive };
  if (nowMs % 100 === 0) for (const to of ids) network.push({ from, to, arrive: (at) => void at.matrix.put(advert, nowMs) });
  const view = classify(from, electorate, matrix, nowMs);
  if (watch.observe(view, nowMs) && isStableSplit(watch.standing.state)) {
    node.split = view;
    say(`${from}: ${watch.standing.state}, ${view.class}: ${view.sides.map((side) => side.join(' ')).join(' | ')}`);
  }
  heal.tick(factsOf(node), nowMs);
  const { messages: sent = [], report } = heal.takeReady() ?? {};
  for (const { to, message } of sent) network.push({ from, to, arrive: (at) => at.heal.step(from, message, factsOf(at), nowMs) });
  if (report !== undefined && watch.onHealed(view))
    say(`${from}: ${watch.standing.state}; ${report.class} split healed in ${report.durationMs} ms`);
}

/** Lets two seconds pass. A message takes 10 ms, and arrives only if both ends are on one of the `sides`. */
function run(title: string, ...sides: readonly string[]): void {
  say(title);
  for (const endMs = nowMs + 2000; nowMs < endMs; nowMs += 10) {
    for (const { from, to, arrive } of network.splice(0)) {
      const receiver = nodes.find(({ self }) => self === to);
      if (receiver === undefined || !sides.some((side) => side.includes(from) && side.includes(to))) continue;
      receiver.detector.heard(from, nowMs);
      arrive(receiver);
    }
    for (const node of nodes) tick(node);
  }
}

run('all links work', 'abcde');
run('the network splits', 'ab', 'cde');
run('the links are back', 'abcde');
