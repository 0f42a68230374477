import { hash, type X509Certificate } from 'node:crypto';

/** The certificate authority of a cluster that makes its own certificates. Every node has it. Both parts are PEM. */
export interface Authority {
  readonly cert: string;
  readonly key: string;
}

/** SHA-256 of a certificate's public key, in base64url. */
export const keyFingerprintOf = ({ publicKey }: X509Certificate): string =>
  hash('sha256', publicKey.export({ type: 'spki', format: 'der' }), 'base64url');
