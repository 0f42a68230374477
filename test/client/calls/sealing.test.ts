import { expect } from 'chai';
import { nextConfiguration, successionAction } from '../../../src/byzantine/certificates/epoch-chain.ts';
import { genesisConfiguration } from '../../../src/byzantine/configuration.ts';
import { encodeConfiguration } from '../../../src/byzantine/encoding/encoding.ts';
import { peerIdOf, publicKeyOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { putSecret, readSecret } from '../../../src/client/calls/sealing.ts';
import { defined } from '../../../src/core/assert.ts';
import { failure, QuorateError } from '../../../src/core/errors.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { nodeHashes, signingKey } from '../../../src/crypto/node.ts';
import { commitOf, type SealedValue } from '../../../src/crypto/sealed-records.ts';
import { handShare, sealValue, textOfBytes } from '../../../src/crypto/sealed-value.ts';
import { createSealKey } from '../../../src/crypto/sealing.ts';
import { type SealKeyRecord, sealKeyText } from '../../../src/state/secrets.ts';
import { Electorate } from '../../support/votes/electorate.ts';

interface Member {
  readonly node: ReturnType<typeof nodeId>;
  /** A key that it announced. */
  announce(generation?: number): Promise<SealKeyRecord>;
}

function member(number: number): Member {
  const { publicKey, sign } = signingKey(new Uint8Array(32).fill(number));
  const node = nodeId(peerIdOf(publicKey));
  return {
    node,
    async announce(generation = 1) {
      const record = { node, generation, key: textOfBytes((await createSealKey()).publicKey) };
      return { ...record, signature: textOfBytes(sign(sealKeyText(record))) };
    },
  };
}

const members = [1, 2, 3, 4].map(member);
const ids = members.map(({ node }) => node);
const genesis = JSON.stringify({ version: 1, clusterId: 'c', members: ids.map((id) => ({ nodeId: id })) });

interface Asked {
  request(): Promise<unknown>;
}

/** A node that gives these answers, which may be lies. Returns the nodes that got a share, or the reason why none did. */
async function put(
  keys: readonly SealKeyRecord[],
  said = ids,
  trusted: string | null = genesis,
  nodes: readonly Asked[] = [],
  allowUnguarded = true,
): Promise<readonly string[] | string> {
  let stored: SealedValue | undefined;
  const answers: Readonly<Record<string, unknown>> = {
    '/v1/epoch': { cluster: 'c', epoch: 0, members: said, guarded: true, links: [] },
    '/v1/seal-keys': { items: keys, stateVersion: 5 },
    '/v1/secrets': { items: [] },
  };
  const connection = {
    async request(_method: string, path: string, init: { readonly body?: unknown } = {}): Promise<unknown> {
      if (init.body === undefined) return answers[path];
      stored = init.body as SealedValue;
      return { version: 1 };
    },
  };
  try {
    await putSecret(connection, 's', 'hush', { genesis: trusted ?? undefined, nodes: [connection, ...nodes], allowUnguarded });
  } catch (error) {
    if (error instanceof QuorateError) return error.code;
    throw error;
  }
  return stored?.shares.map(({ node }) => node) ?? [];
}

const keysOf = (some: readonly Member[]): Promise<SealKeyRecord[]> => Promise.all(some.map((one) => one.announce()));

describe('client: storing a secret at a node that may lie', () => {
  it('refuses a cluster whose voters change without a vote, whatever the node says', async () => {
    const unguarded = JSON.stringify({ ...JSON.parse(genesis), votes: { guardMembership: false } });

    expect(await put(await keysOf(members), ids, unguarded, [], false)).to.equal('wrong_state');
  });

  it('deals one share to each member, also to one that has two keys', async () => {
    const keys = await keysOf(members);
    const second = await members[0]?.announce(2);

    expect(await put(second === undefined ? keys : [...keys, second, second])).to.have.members(ids);
  });

  it('deals none to nodes that the genesis does not prove to be members', async () => {
    const accomplices = [5, 6, 7, 8].map(member);
    const others = accomplices.map(({ node }) => node);
    const keys = [...(await keysOf(accomplices)), ...(await keysOf(members))];

    expect(await put(keys, others)).to.have.members(ids);
    expect(await put(keys.slice(0, 4), others)).to.equal('unavailable');
    expect(await put(keys, others, null), 'without a genesis').to.have.members(others);
  });

  it('deals none to keys that their node did not sign', async () => {
    const [first, ...rest] = await keysOf(members);
    const forged = { ...first, key: textOfBytes((await createSealKey()).publicKey) } as SealKeyRecord;

    expect(await put([forged, ...rest])).to.have.members(ids.slice(1));
    expect(await put([forged, ...rest.slice(1)])).to.equal('unavailable');
  });

  it('believes a change without a certificate only if most of the nodes show it', async () => {
    const open = JSON.stringify({ ...JSON.parse(genesis), votes: { guardMembership: false } });
    const five = [...members, member(5)];
    const next = nextConfiguration(
      { hashes: nodeHashes, keyOf: publicKeyOf },
      genesisConfiguration('c', ids),
      five.map(({ node }) => node),
    );
    const configuration = Buffer.from(encodeConfiguration(defined(next, 'an epoch'))).toString('base64');
    const founded = { request: () => Promise.resolve({ links: [] }) };
    const grown = { request: () => Promise.resolve({ links: [{ configuration, certificate: null }] }) };
    const silent = { request: () => Promise.reject(new Error('no answer')) };

    expect(await put(await keysOf(five), ids, open, [silent])).to.have.members(ids);
    expect(await put(await keysOf(five), ids, open, [grown, grown])).to.have.members(five.map(({ node }) => node));
    expect(await put(await keysOf(five), ids, open, [grown, founded]), 'most deny it').to.have.members(ids);
    expect(await put(await keysOf(five), ids, open, [grown, silent]), 'one against one').to.equal('unavailable');
    const junk = { request: () => Promise.resolve({ links: [{ configuration, certificate: 'AAAA' }] }) };
    expect(await put(await keysOf(five), ids, open, [junk, founded]), 'junk is no certificate').to.have.members(ids);
  });

  it('deals none to a node whose certified addition the members have made void', async () => {
    const founders = new Electorate(4, { seeds: [1, 2, 3, 4].map((number) => new Uint8Array(32).fill(number)) });
    const five = [...members, member(5)];
    const showing = (voters: readonly Member[]): Asked => {
      const nodes = voters.map(({ node }) => node);
      const next = defined(nextConfiguration({ hashes: nodeHashes, keyOf: publicKeyOf }, founders.configuration, nodes), 'an epoch');
      const link = [encodeConfiguration(next), founders.approval(successionAction(founders.configuration, next))];
      const [configuration, certificate] = link.map((bytes) => Buffer.from(bytes).toString('base64'));
      return { request: () => Promise.resolve({ links: [{ configuration, certificate }] }) };
    };
    const liar = showing(five);
    const honest = showing(members);

    expect(await put(await keysOf(five), ids, founders.genesis, [liar]), 'undisputed').to.have.length(5);
    expect(await put(await keysOf(five), ids, founders.genesis, [liar, honest, honest, honest])).to.have.members(ids);
  });

  it('tells why no node answers', async () => {
    const silent = { request: () => Promise.reject(new QuorateError({ code: 'unavailable', detail: 'no node answers' })) };

    const failed = await putSecret(silent, 's', 'hush', { genesis }).catch((error: unknown) => error);

    expect(failed).to.have.property('code', 'unavailable');
  });

  for (const stateVersion of [undefined, 4])
    it(`sends no shares to a node that says its state version is ${stateVersion}`, async () => {
      const answer = { cluster: 'c', epoch: 0, members: ids, guarded: true, items: await keysOf(members), stateVersion };
      const methods: string[] = [];
      const request = (method: string): Promise<unknown> => {
        methods.push(method);
        return Promise.resolve(answer);
      };

      const error = await putSecret({ request }, 's', 'hush').catch((why: unknown) => why);

      expect(error).to.have.property('code', 'upgrade_unfinished');
      expect(methods).not.to.include('PUT');
    });

  it('refuses a cluster that can hold no votes', async () => {
    expect(await put(await keysOf(members), ids.slice(1), null)).to.equal('byzantine_unavailable');
  });
});

describe('client: reading a secret at a node that may lie', () => {
  it('takes only the value that the members approved', async () => {
    const [node = nodeId('none')] = ids;
    const reader = await createSealKey();
    const own = await createSealKey();
    const [publicKey, holder] = [reader, own].map((key) => textOfBytes(key.publicKey)) as [string, string];
    const place = { cluster: 'c', name: 's', after: 0 };
    const holders = ids.slice(0, 2).map((id) => ({ node: id, generation: 1, key: holder }));
    const value = await sealValue('false', place, holders, 2);
    const shares = await Promise.all(
      holders.map(async (one) => ({ node: one.node, sealed: (await handShare(value, place, one.node, own, publicKey)) ?? '' })),
    );
    const answers: Record<string, unknown> = {
      '/v1/votes/v': { state: 'decided', outcome: 'approve', certificate: {} },
      '/v1/epoch': { cluster: 'c', members: [node] },
      '/v1/secrets/s': { after: 0, value, openings: [{ to: publicKey, shares }] },
    };
    const liar = { request: (_method: string, path: string) => Promise.resolve(answers[path]) };
    const read = (commit: string): Promise<unknown> => {
      const request = { name: 's', vote: 'v', payload: JSON.stringify({ commit }), publicKey, privateKey: textOfBytes(reader.privateKey) };
      return readSecret(liar, request).catch((error: unknown) => error);
    };

    expect(await read(commitOf(value))).to.equal('false');
    expect(await read('c'.repeat(43))).to.have.property('code', 'locked');
    answers['/v1/secrets/s'] = { after: 0, value: { ...value, commits: [] }, openings: [{ to: publicKey, shares: [] }] };
    expect(await read('c'.repeat(43)), 'a key of no shares').to.have.property('code', 'locked');
  });
});

describe('client: waiting for the vote on a secret', () => {
  const request = { name: 's', vote: 'v', payload: '', publicKey: '', privateKey: '' };

  it('waits on after a node has answered early, as one does that stops', async () => {
    const answers = [{ state: 'open' }, { state: 'open' }, { state: 'decided', outcome: 'reject' }];

    const error = await readSecret({ request: async () => answers.shift() }, request, 20_000).catch((why: unknown) => why);

    expect(error).to.have.property('message').that.includes('did not approve');
  });

  const down = (): Promise<never> => Promise.reject(new QuorateError(failure('unavailable', 'no node answers')));

  it('waits on while its only node restarts', async () => {
    const answers = [{ state: 'open' }, undefined, { state: 'decided', outcome: 'reject' }];

    const error = await readSecret({ request: async () => answers.shift() ?? down() }, request, 20_000).catch((why: unknown) => why);

    expect(error).to.have.property('message').that.includes('did not approve');
  });

  it('says that no node answers if none is back in time', async () => {
    const answers = [{ state: 'open' }];

    const error = await readSecret({ request: async () => answers.shift() ?? down() }, request, 50).catch((why: unknown) => why);

    expect(error).to.have.property('code', 'unavailable');
  });

  it('ends when its time is over, and asks a node that never waits only a few times', async () => {
    let count = 0;

    const error = await readSecret({ request: async () => ({ state: 'open', at: count++ }) }, request, 50).catch((why: unknown) => why);

    expect(error).to.have.property('message').that.includes('not decided yet');
    expect(count).to.be.at.most(5);
  });
});
