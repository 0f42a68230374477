import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import type { LogChainStatus } from '../../../src/replica/audit/divergence.ts';
import { openLevelStore } from '../../../src/storage/level-store.ts';
import { json, putKey, until, untilSlowly } from '../../support/polling.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';
import { save } from '../../support/storage.ts';

const text = new TextDecoder();

describe('end to end: the hash chain of the log', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;

  before(async () => {
    cluster = await ProcessCluster.up(4);
    await cluster.leader();
  });

  after(() => cluster.down());

  const statusOf = (node: number): Promise<Record<string, unknown> | undefined> => json(`${cluster.endpoints[node - 1]}/v1/status`);

  async function logChain(node: number): Promise<LogChainStatus | undefined> {
    return (await statusOf(node))?.['logChain'] as LogChainStatus | undefined;
  }

  /** Keeps index and term, and changes the bytes. The store's own code writes the entry, so all checksums are valid. */
  async function rewrite(node: number, clusterId: string, id: string): Promise<void> {
    const directory = join(cluster.directory, `node-${node}`, 'store');
    const { store, state } = await openLevelStore({ directory, identity: { clusterId, nodeId: nodeId(id) } });
    const place = state.entries.findIndex(({ data }) => text.decode(data).includes('200 coins'));
    const suffix = state.entries.slice(place).map((entry) => ({ ...entry, data: entry.data.slice() }));
    const [first] = suffix;
    const at = text.decode(first?.data).indexOf('200 coins');
    expect(at, 'the entry is in the log').to.be.greaterThan(-1);
    // Only single-byte letters come before it.
    first?.data.set(new TextEncoder().encode('999 coins'), at);
    await save(store, { entries: suffix });
    await store.close();
  }

  it('an auditor reads who did what, and checks an exported log without the cluster', async () => {
    const on = (...args: string[]) => servedCommand('--endpoints', cluster.endpoints[0] ?? '', ...args);
    const [file, genesis] = ['log.ndjson', 'genesis.json'].map((name) => join(cluster.directory, name)) as [string, string];
    await on('kv', 'put', 'account', '100 coins');

    const read = await on('audit', 'tail');
    const verified = await untilSlowly('members to sign the log', async () => {
      const exported = await on('audit', 'export', `${file}.${performance.now()}`);
      const written = /to (\S+);/.exec(exported.stdout)?.[1] ?? '';
      const outcome = await inProcess('audit', 'verify', written, '--genesis', genesis);
      writeFileSync(file, readFileSync(written));
      return outcome.code === 0 ? outcome : undefined;
    });
    const lines = readFileSync(file, 'utf8').split('\n');
    const at = lines.findIndex((line) => Buffer.from(String(/"data":"([^"]*)"/.exec(line)?.[1]), 'base64').includes('100 coins'));
    const { index, data } = JSON.parse(lines[at] ?? '') as { index: number; data: string };
    const changed = Buffer.from(Buffer.from(data, 'base64').toString('latin1').replace('100 coins', '999 coins'), 'latin1');
    writeFileSync(file, lines.with(at, (lines[at] ?? '').replace(data, changed.toString('base64'))).join('\n'));
    const rejected = await inProcess('audit', 'verify', file, '--genesis', genesis);

    expect(read.stdout).to.match(/PutKey {2}key=account {2}by=/);
    expect(verified.stdout).to.match(/^valid up to entry \d+, signed by .*node-/);
    expect(rejected.code).to.equal(8);
    expect(rejected.stderr).to.contain(`entry ${index} does not fit the hash chain`);
  });

  it('a log that was rewritten on the disk of a stopped node is noticed by the node itself and by its peers, which go on', async () => {
    const put = (node: number, value: string) => putKey(cluster.endpoints[node - 1], 'account', value);
    const leader = await cluster.leader();
    const odd = (leader % 4) + 1;
    const other = (odd % 4) + 1;
    await put(leader, '200 coins');
    await put(leader, 'and more');
    const status = await until('the follower to apply it', async () => {
      const own = await statusOf(odd);
      const leading = await statusOf(leader);
      return own !== undefined && own['appliedIndex'] === leading?.['appliedIndex'] ? own : undefined;
    });
    expect((await logChain(odd))?.divergence).to.equal(null);

    await cluster.dev('kill', odd);
    await rewrite(odd, String(status['clusterId']), String(status['nodeId']));
    // Its peers tell it that its log differs, so it is not ready.
    await cluster.dev('restart', odd);
    const own = await until('the node to notice', async () => (await logChain(odd))?.divergence ?? undefined);
    const theirs = await until('a peer to notice', async () => (await logChain(other))?.divergence ?? undefined);
    const sure = await until('the node to know that it is the odd one', async () => {
      const divergence = (await logChain(odd))?.divergence;
      return divergence?.odd === 'self' ? divergence : undefined;
    });
    const ready = await json(`${cluster.endpoints[odd - 1]}/readyz?verbose=1`);

    expect(own.isDiverged).to.equal(true);
    expect(sure.differing).to.have.length(3);
    expect(theirs.differing.map(({ nodeId: id }) => id)).to.deep.equal([status['nodeId']]);
    expect(ready?.['status']).to.equal(503);
    expect(ready?.['detail']).to.contain('a majority disagrees with this node');
    const sides = await until('the others to be sure of themselves', async () => {
      const divergence = (await logChain(other))?.divergence;
      return divergence?.isDiverged === false ? divergence : undefined;
    });
    expect(sides.odd).to.equal('peers');
    await until(
      'the peer to be ready',
      async () => (await json(`${cluster.endpoints[other - 1]}/readyz`))?.['status'] === 'ok' || undefined,
    );
    expect((await inProcess('--endpoints', cluster.endpoints[other - 1] ?? '', 'status')).stdout).to.contain('RAFT_DIVERGENCE');
    await put(other, 'as before');
  });
});
