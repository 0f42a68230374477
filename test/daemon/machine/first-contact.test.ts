import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createServer as createSecureServer } from 'node:tls';
import { expect } from 'chai';
import { findContact } from '../../../daemon/machine/first-contact.ts';
import { createAuthority, issueCertificate } from '../../../daemon/node/certificates.ts';
import { keyFingerprintOf } from '../../../src/api/port/authority.ts';
import { dialMs } from '../../../src/api/port/closed-port.ts';

describe('join: the first contact', () => {
  it('waits for a node that has accepted the connection, and is busy for longer than a dial may take @slow', async () => {
    const authority = await createAuthority(Date.now());
    const { cert, key } = await issueCertificate(authority, ['127.0.0.1'], Date.now());
    const node = createSecureServer({ cert, key }, (socket) => socket.on('error', () => {}));
    const port = createServer({ pauseOnConnect: true }, (socket) => setTimeout(() => node.emit('connection', socket), dialMs + 200));
    await once(port.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(port.address() as AddressInfo).port}`;
    const fingerprint = keyFingerprintOf(new X509Certificate(authority.cert));

    const contact = await findContact({ kind: 'node', expires: '', secret: '', fingerprint, addresses: [address] }).finally(() =>
      port.close(),
    );

    expect(contact.url).to.equal(`https://${address}`);
  });
});
