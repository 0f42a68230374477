import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { genesisConfiguration } from '../../../src/byzantine/configuration.ts';
import { publicKeyOf } from '../../../src/byzantine/encoding/peer-id.ts';
import type { EpochConfiguration } from '../../../src/byzantine/epoch.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { nodeHashes, verifySignature } from '../../../src/crypto/node.ts';
import { loadState } from '../../../src/node/disk/snapshot-reading.ts';
import type { Genesis } from '../../../src/node/members/genesis.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { Entry, HardState } from '../../../src/raft/messages.ts';
import { decodeRejoin } from '../../../src/raft/rejoin.ts';
import { genesisChain, nextChain } from '../../../src/replica/audit/log-chain.ts';
import { CertificateGuard } from '../../../src/replica/guarded/certificate-guard.ts';
import { Flaw } from '../../../src/state/field.ts';
import type { SnapshotRecord } from '../../../src/state/snapshot/snapshot-fields.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { openNodeStore } from '../../../src/storage/node-store.ts';
import type { StateLimits } from '../../../src/tasks/limits.ts';
import { loadIdentity } from '../../../src/transport/identity.ts';
import { decodeEntry } from '../../../src/wire/commands.ts';
import { Electorate, fixedSeeds } from '../../support/votes/electorate.ts';

export interface ExpectedState {
  readonly hash: string;
  readonly refused?: readonly unknown[];
  readonly records: readonly SnapshotRecord[];
}

/** The content of `expected.json`. */
export interface Expected {
  readonly log: ExpectedState;
  readonly snapshot: ExpectedState;
  readonly node: ExpectedState & { readonly hardState: HardState; readonly votes: number };
  readonly chain: string;
}

export const folderOf = (release: string): string =>
  fileURLToPath(new URL(`../../../../test/fixtures/releases/${release}`, import.meta.url));

export const rules = { hashes: nodeHashes, verify: verifySignature, keyOf: publicKeyOf, guardMembership: true };

/** The log of every release begins with the first four of these members. */
export const seeds = fixedSeeds(5);
export const fiveMembers = new Electorate(5, { seeds }).configuration;
export const founding = { ...fiveMembers, members: fiveMembers.members.slice(0, 4) };

/** Applies entries as a node does. Returns the rejected ones. */
function replay(state: ClusterState, founders: EpochConfiguration, entries: readonly Entry[]): readonly unknown[] {
  const guard = new CertificateGuard({ rules, founding: founders });
  guard.restore([], configurationOf(founders.members.map((member) => member.nodeId)));
  const refused: unknown[] = [];
  for (const entry of entries) {
    const batch = entry.kind === 'command' ? decodeEntry(entry.data) : undefined;
    if (entry.kind === 'command') expect(batch?.commands).to.have.length(entry.count);
    batch?.commands.forEach((command, i) => {
      const index = entry.index - entry.count + 1 + i;
      if (command instanceof Flaw) throw new Error(`command ${index} can't be read any more: ${command.detail}`);
      const result = state.apply(index, batch.ts, command, []);
      if (!result.ok) refused.push([index, command.command.op, result.failure.code]);
    });
    if (entry.kind === 'guarded') {
      const judged = guard.judge(entry.data, state.epochs.current);
      const result = judged.ok && state.enact(entry.index, judged.ts, judged.command, []);
      if (result === false || !result.ok) refused.push([entry.index, 'guarded']);
    }
    if (entry.kind === 'configuration') {
      expect(guard.enter(entry)).to.equal(true);
      const record = guard.takeLink(entry.index);
      if (record !== undefined) state.enterEpoch(record);
    }
    if (entry.kind === 'rejoin') state.epochs.noteLoss(nodeId(decodeRejoin(entry.data).node));
  }
  return refused;
}

/** Applies the entries of a `log.ndjson`, from state version 1 on. */
export function applyLog(entries: readonly Entry[], limits: Partial<StateLimits> = {}) {
  const state = new ClusterState(limits, 1);
  const refused = replay(state, founding, entries);
  const head = entries.reduce((before, entry) => nextChain(nodeHashes, before, entry), genesisChain(nodeHashes, founding.cluster));
  return { state, refused, chain: Buffer.from(head).toString('hex') };
}

export async function readLog(file: string): Promise<readonly Entry[]> {
  const lines = (await readFile(file, 'utf8')).trimEnd().split('\n');
  return lines
    .map((line) => JSON.parse(line) as Omit<Entry, 'data'> & { readonly data: string })
    .map(({ data, ...entry }): Entry => ({ ...entry, data: new Uint8Array(Buffer.from(data, 'base64')) }));
}

/** Reads a node's directory and applies its committed entries. It uses a copy, because opening counts as a start. */
export async function readNode(directory: string) {
  const dataDir = await mkdtemp(join(tmpdir(), 'quorate-release-'));
  try {
    await cp(directory, dataDir, { recursive: true });
    const genesis = JSON.parse(await readFile(join(dataDir, 'genesis.json'), 'utf8')) as Genesis;
    const self = loadIdentity(Buffer.from(await readFile(join(dataDir, 'key'), 'utf8'), 'base64'));
    const identity = { clusterId: genesis.clusterId, nodeId: self.nodeId };
    const { store, state: stored, votes } = await openNodeStore({ dataDir, identity, isAlone: false, nonce: () => 1 });
    const state = await loadState(store, stored, genesis);
    await store.close();
    const { hardState, snapshot, entries } = stored;
    const founders = genesisConfiguration(
      genesis.clusterId,
      genesis.members.map((member) => member.nodeId),
    );
    const snapshotIndex = snapshot?.meta.index ?? 0;
    const committed = entries.filter(({ index }) => index > snapshotIndex && index <= hardState.commitIndex);
    return { state, refused: replay(state, founders, committed), hardState, votes: votes.length, snapshotIndex };
  } finally {
    await rm(dataDir, { recursive: true });
  }
}
