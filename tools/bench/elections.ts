import { genesisConfiguration } from '../../src/byzantine/configuration.ts';
import { peerIdOf, publicKeyOf } from '../../src/byzantine/encoding/peer-id.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeId } from '../../src/core/ids.ts';
import { majority } from '../../src/core/quorum.ts';
import { nodeHashes, signingKey, verifySignature } from '../../src/crypto/node.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import { nodeKeys } from '../../src/replica/audit/log-head.ts';
import { CertificateGuard } from '../../src/replica/guarded/certificate-guard.ts';
import { ElectionProofs } from '../../src/replica/liars/election-proofs.ts';

export interface ElectionFigures {
  readonly bench: 'elections';
  readonly voters: number;
  /** Time to sign a vote, to count a majority of them, and to check them as a follower. Medians. */
  readonly signMs: number;
  readonly countMs: number;
  readonly checkMs: number;
  /** All three, which follow each other. */
  readonly totalMs: number;
}

const rounds = 200;

/** Measures how much longer an election takes because votes are signed and checked, without network and disk. */
export function benchElections(voters: number): ElectionFigures {
  const seeds = Array.from({ length: voters }, (_, i) => new Uint8Array(32).fill(i + 1));
  const ids = seeds.map((seed) => nodeId(peerIdOf(signingKey(seed).publicKey)));
  const founding = genesisConfiguration('bench', ids);
  const rules = { hashes: nodeHashes, verify: verifySignature, keyOf: publicKeyOf, guardMembership: true };
  const raft = {
    term: 0,
    role: 'follower',
    leader: undefined,
    configuration: configurationOf(ids),
    changesUpTo: () => [],
    status: () => ({ commitIndex: 0, lastIndex: 0 }),
    resign() {},
    campaign() {},
    standAbove() {},
    isLed: false,
    isBound: false,
  } as const;
  const clock = { monotonicMs: () => 0, unixMs: () => 0 };
  const time = { agreed: () => 0 };
  const nodes = seeds.map((seed, i) => {
    const id = defined(ids[i], 'each seed has an id');
    const guard = new CertificateGuard({ rules, founding });
    const parts = { id, clusterId: 'bench', guard, keys: nodeKeys(seed), clock, time, raft };
    return { id, elections: new ElectionProofs({ ...parts, electionTimeoutMs: 1000, ask() {} }) };
  });
  const [candidate, ...others] = nodes;
  const follower = defined(others.at(-1), 'there are at least two voters');
  const { id, elections } = defined(candidate, 'there is a candidate');
  const took: { readonly sign: number; readonly count: number; readonly check: number; readonly total: number }[] = [];
  for (let term = 1; term <= rounds; term++) {
    const vote: RaftMessage = { type: 'RequestVoteResponse', term, preVote: false, voteGranted: true, commitIndex: 0, commitTerm: 0 };
    elections.mayPass(id, vote);
    const votes = others.slice(0, majority(voters) - 1).map((voter) => {
      const beganMs = performance.now();
      const signed = defined(voter.elections.with(id, [vote]), 'a granted vote is signed');
      return { from: voter.id, signed, ms: performance.now() - beganMs };
    });
    const countedMs = performance.now();
    for (const { from, signed } of votes) elections.hear(from, signed);
    const count = performance.now() - countedMs;
    const heartbeat: RaftMessage = { type: 'Heartbeat', term, leaderCommit: 0, context: 0 };
    const shown = defined(elections.with(follower.id, [heartbeat]), 'a leader shows its votes');
    const checkedMs = performance.now();
    follower.elections.hear(id, shown);
    const check = performance.now() - checkedMs;
    if (!follower.elections.mayPass(id, heartbeat)) throw new Error('the follower does not believe the votes');
    const sign = votes[0]?.ms ?? 0;
    took.push({ sign, count, check, total: sign + count + check });
  }
  const median = (part: 'sign' | 'count' | 'check' | 'total'): number =>
    Math.round(1000 * (took.map((each) => each[part]).toSorted((a, b) => a - b)[rounds / 2] ?? 0)) / 1000;
  return {
    bench: 'elections',
    voters,
    signMs: median('sign'),
    countMs: median('count'),
    checkMs: median('check'),
    totalMs: median('total'),
  };
}
