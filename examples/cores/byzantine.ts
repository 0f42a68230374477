// Four members vote. The fourth lies: it signs "approve" for one member and "reject" for the others.
// The three honest members still decide one outcome, and the member that sees both ballots has proof of the lie.
// In a checkout: npm run build && node dist/examples/cores/byzantine.js
import type { Ballot, Expiry, SignedBallot, SignedExpiry } from '../../src/byzantine/ballots/ballot.ts';
import { expired, split } from '../../src/byzantine/ballots/witness.ts';
import { type Signable, signBatch } from '../../src/byzantine/certificates/attestation.ts';
import { memberCrypto } from '../../src/byzantine/certificates/member-crypto.ts';
import { genesisConfiguration } from '../../src/byzantine/configuration.ts';
import { digestOf } from '../../src/byzantine/digest.ts';
import { peerIdOf } from '../../src/byzantine/encoding/peer-id.ts';
import { Engine } from '../../src/byzantine/engine.ts';
import type { OutgoingVoteMessage } from '../../src/byzantine/messages.ts';
import { byzantineQuorum } from '../../src/byzantine/quorum.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeHashes, signingKey, verifySignature } from '../../src/crypto/node.ts';

const say = (line: string): unknown => process.stdout.write(`${line}\n`);

// A member's id contains its public key, and its index is its place among the sorted ids.
const keys = new Map([1, 2, 3, 4].map((seed) => signingKey(new Uint8Array(32).fill(seed))).map((key) => [peerIdOf(key.publicKey), key]));
const configuration = genesisConfiguration('example', [...keys.keys()]);
const voteCrypto = memberCrypto(nodeHashes, verifySignature, configuration);

const approve = 0;
const reject = 1;
const outcomeNames: Readonly<Record<number, string>> = { [approve]: 'approve', [reject]: 'reject', [split]: 'split', [expired]: 'expired' };
const proposal = digestOf(nodeHashes.sha256(new TextEncoder().encode('deploy web 1.4')));
const proposalFacts = { proposal, n: 4, items: 1, options: 2, minSupport: byzantineQuorum(4) };

function signatureOf(member: number, thing: Signable): SignedBallot['signature'] {
  const { sign } = defined(keys.get(configuration.members[member]?.nodeId ?? ''), 'each member has a key');
  return defined(signBatch(nodeHashes, sign, [thing])[0], 'each thing gets a signature');
}
const signBallot = (ballot: Ballot): SignedBallot => ({ ballot, signature: signatureOf(ballot.voter, { type: 'ballot', ballot }) });
const signExpiry = (expiry: Expiry): SignedExpiry => ({ expiry, signature: signatureOf(expiry.voter, { type: 'expiry', expiry }) });

const honest = [0, 1, 2].map((self) => new Engine({ proposalFacts, self, boot: 1, voteCrypto, timeoutMs: 1000, viewMs: () => 150 }, 0));
// On a real link, an HMAC from channel/authenticator.ts proves `from`.
const network: (OutgoingVoteMessage & { readonly from: number })[] = [];

/** One turn of a member's driver, in the order that `EngineReady` requires. */
function turn(engine: Engine, self: number, nowMs: number): void {
  const ready = engine.takeReady();
  if (ready === undefined) return;
  for (const thing of ready.toSign) engine.signed('choices' in thing ? signBallot(thing) : signExpiry(thing), nowMs);
  // Here a real driver writes ready.save, and waits until it is durable.
  for (const outgoing of ready.messages) network.push({ from: self, ...outgoing });
  for (const { member, kind } of ready.evidence) say(`member ${self} has evidence against member ${member}: ${kind}`);
  const outcome = ready.decided?.outcome[0];
  if (outcome !== undefined) say(`member ${self} decides ${outcomeNames[outcome]} in view ${engine.statement.view}`);
}

// With the liar's ballot, member 0 counts 3 approvals, which is a quorum. Members 1 and 2 count 2 against 2.
const liar = 3;
for (const [self, choice] of [approve, approve, reject].entries()) {
  honest[self]?.cast(Uint8Array.of(choice), 0);
  const ballot = signBallot({ proposal, voter: liar, choices: Uint8Array.of(self === 0 ? approve : reject) });
  network.push({ from: liar, to: self, message: { type: 'ballot', ballot } });
}

// Each message takes 10 ms. The liar answers none.
for (let nowMs = 0; nowMs < 5000; nowMs += 10) {
  for (const { from, to, message } of network.splice(0)) honest[to]?.step(from, message, nowMs);
  for (const [self, engine] of honest.entries()) {
    engine.tick(nowMs);
    turn(engine, self, nowMs);
  }
}
