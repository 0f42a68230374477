import { CertificateGuard, type CertificateGuardOptions, type Judged } from '../../src/replica/guarded/certificate-guard.ts';
import { decodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import type { Entry } from '../../src/raft/messages.ts';
import type { GuardedEntry } from '../../src/wire/guarded.ts';

/**
 * A guard that accepts every entry into the log while its node lies, both as leader and as follower. It still checks
 * entries correctly when they are applied.
 */
export class LyingGuard extends CertificateGuard {
  readonly #lies: () => boolean;

  constructor(options: CertificateGuardOptions, lies: () => boolean) {
    super(options);
    this.#lies = lies;
  }

  override refusalOf(...of: Parameters<CertificateGuard['refusalOf']>): ReturnType<CertificateGuard['refusalOf']> {
    return this.#lies() ? undefined : super.refusalOf(...of);
  }

  override flawOf(...of: Parameters<CertificateGuard['flawOf']>): ReturnType<CertificateGuard['flawOf']> {
    return this.#lies() ? undefined : super.flawOf(...of);
  }

  override admit(entry: GuardedEntry, changes: readonly Entry[]): Judged {
    const judged = super.admit(entry, changes);
    if (judged.ok || !this.#lies()) return judged;
    const proposal = decodeCertificate(this.hashes, entry.certificate)?.proposal.id ?? '';
    const { ts, certificate: _certificate, ...action } = entry;
    return {
      ok: true,
      ts,
      command: { ...action, proposal, payloadDigest: '', epoch: 0, proposer: 0, proposerSeq: 0, notAfterMs: Number.MAX_SAFE_INTEGER },
    };
  }
}
