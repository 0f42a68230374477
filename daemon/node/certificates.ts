// The library's dependency injection needs it.
import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, type webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import type { Authority } from '../../src/api/port/authority.ts';
import type { Tls } from '../../src/api/port/client-port.ts';
import { dayMs } from '../../src/core/time.ts';

// The certificates have all extensions that RFC 5280 demands, because Python 3.13 and later insist on them.
// Each call names `crypto`, because libp2p replaces the library's default provider.

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

const authorityDays = 36_500;
const nodeDays = 90;

const newKeys = (): Promise<webcrypto.CryptoKeyPair> => crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);

const pemOf = (key: webcrypto.CryptoKey): string => KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' });

/** Begins long ago, because the issuer's clock may be ahead, or a client's behind. */
const validity = (nowMs: number, days: number): { readonly notBefore: Date; readonly notAfter: Date } => ({
  notBefore: new Date(Math.min(nowMs, Date.UTC(2000, 0))),
  notAfter: new Date(nowMs + days * dayMs),
});

/** Creates the certificate authority of a new cluster. */
export async function createAuthority(nowMs: number): Promise<Authority> {
  const keys = await newKeys();
  const cert = await x509.X509CertificateGenerator.createSelfSigned(
    {
      name: `CN=Quorate cluster ${randomBytes(6).toString('hex')}`,
      ...validity(nowMs, authorityDays),
      keys,
      signingAlgorithm: algorithm,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey, false, crypto),
      ],
    },
    crypto,
  );
  return { cert: `${cert.toString('pem')}\n`, key: pemOf(keys.privateKey) };
}

/** Issues a certificate for these host names and IP addresses. Its chain includes the authority, for joiners. */
export async function issueCertificate(authority: Authority, hosts: readonly string[], nowMs: number): Promise<Tls> {
  const issuer = new x509.X509Certificate(authority.cert);
  const keys = await newKeys();
  const issuerKey = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
  const cert = await x509.X509CertificateGenerator.create(
    {
      subject: 'CN=Quorate node',
      issuer: issuer.subjectName,
      ...validity(nowMs, nodeDays),
      publicKey: keys.publicKey,
      signingKey: await crypto.subtle.importKey('pkcs8', issuerKey, algorithm, false, ['sign']),
      signingAlgorithm: algorithm,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
        new x509.SubjectAlternativeNameExtension(hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }))),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey, false, crypto),
        await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey, false, crypto),
      ],
    },
    crypto,
  );
  return {
    cert: Buffer.from(`${cert.toString('pem')}\n${authority.cert}`),
    key: Buffer.from(pemOf(keys.privateKey)),
    clientCa: undefined,
    authority,
  };
}
