import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { peerIdFromString } from '@libp2p/peer-id';
import { generateCertificate } from '@libp2p/tls/utils';
import { expect } from 'chai';
import { LinkCertificates } from '../../src/transport/certificates.ts';
import { createIdentity, type Identity, loadIdentity } from '../../src/transport/identity.ts';

const newIdentity = async (): Promise<Identity> => loadIdentity((await createIdentity()).privateKeyBytes);
const showing = (raw: Buffer) => ({ getPeerCertificate: () => ({ raw }) }) as Pick<TLSSocket, 'getPeerCertificate'>;
const certificateOf = async ({ privateKey }: Identity): Promise<Buffer> =>
  new X509Certificate((await generateCertificate(privateKey)).cert).raw;

describe('transport: certificates', () => {
  it("uses one certificate for a node's connections, until the clock has moved far in either direction", async () => {
    const { privateKey } = await newIdentity();
    const contextAt = (minutes: number) => LinkCertificates.of(privateKey).context(minutes * 60_000);

    const contexts = await Promise.all([100, 109, 111, 30].map(contextAt));

    expect(contexts.map((context) => contexts.indexOf(context))).to.deep.equal([0, 0, 2, 3]);
  });

  it('checks a certificate once, and still refuses it for another peer, or with a changed byte', async () => {
    const own = await newIdentity();
    const peer = await newIdentity();
    const certificates = LinkCertificates.of(own.privateKey);
    const raw = await certificateOf(peer);
    const forged = Buffer.from(raw.map((byte, at) => (at === raw.length - 1 ? byte ^ 1 : byte)));
    const outcomeOf = (promise: Promise<unknown>): Promise<unknown> =>
      promise.then(
        () => 'accepted',
        () => 'refused',
      );

    const first = await certificates.peerAt(showing(raw));

    expect(first.toString()).to.equal(peer.nodeId);
    expect(await certificates.peerAt(showing(raw), peerIdFromString(peer.nodeId))).to.equal(first);
    expect(await outcomeOf(certificates.peerAt(showing(raw), peerIdFromString(own.nodeId)))).to.equal('refused');
    expect(await outcomeOf(certificates.peerAt(showing(forged)))).to.equal('refused');
  });
});
