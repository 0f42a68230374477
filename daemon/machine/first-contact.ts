import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { keyFingerprintOf } from '../../src/api/port/authority.ts';
import { dialFailureOf, dialMs } from '../../src/api/port/closed-port.ts';
import { codeOf, messageOf } from '../../src/core/errors.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { bareHostOf } from '../node/addresses.ts';
import type { Invitation } from './invitation.ts';

/** Time limit of a request of a machine that joins. The cluster may have to wait for two closed ports. */
export const answerMs = 20_000;

/** A node that shows the authority which an invitation names. */
export interface Contact {
  readonly url: string;
  /** The authority's certificate. Anybody can show it, so each request must still verify the node against it. */
  readonly ca: string;
  /** The address from which this machine has connected. Its host name may resolve to loopback instead. */
  readonly ownAddress: string;
}

/** Tries all addresses at once, and takes the first in order that fits. Sends no secret. @throws CliError */
export async function findContact({ addresses, fingerprint }: Invitation): Promise<Contact> {
  const attempts = addresses.map((address) =>
    contactAt(`https://${address}`, fingerprint).catch((error: unknown) => `${address}: ${messageOf(error)}`),
  );
  const failures: string[] = [];
  for (const attempt of attempts) {
    const found = await attempt;
    if (typeof found !== 'string') return found;
    failures.push(found);
  }
  throw new CliError(
    exitCodes.unavailable,
    `the cluster can't be reached (${failures.join('; ')})`,
    'run `quorate up` on the inviting machine and open that port there, then repeat this line',
  );
}

async function contactAt(url: string, fingerprint: string): Promise<Contact> {
  const socket = connect({ host: bareHostOf(url), port: Number(new URL(url).port || 443), rejectUnauthorized: false });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(dialMs) }).catch((error: unknown) => {
      throw new Error(dialFailureOf(error), { cause: error });
    });
    // The system has accepted the connection, so no firewall is in the way. The node itself may be busy.
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(answerMs) }).catch((error: unknown) => {
      const isSilent = codeOf(error) === 'ABORT_ERR';
      throw new Error(isSilent ? `the port is open, but no node has answered within ${answerMs / 1000} s` : dialFailureOf(error), {
        cause: error,
      });
    });
    const { issuerCertificate: issuer }: { readonly issuerCertificate?: { readonly raw: Buffer } } = socket.getPeerCertificate(true);
    const authority = issuer && new X509Certificate(issuer.raw);
    if (authority === undefined || keyFingerprintOf(authority) !== fingerprint || !authority.verify(authority.publicKey))
      throw new Error("another server answers there, whose key doesn't match the invitation's fingerprint");
    return { url, ca: authority.toString(), ownAddress: socket.localAddress ?? '' };
  } finally {
    socket.destroy();
  }
}
