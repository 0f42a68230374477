import { checkCertificate, decodeCertificate, flawText } from '../../byzantine/certificates/certificate.ts';
import type { CertificateFile } from '../../contract/requests/decisions.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { nodeHashes } from '../../crypto/node.ts';
import type { Interruption, NodeService } from '../../node/service.ts';
import { alteredFields, certificateDocument } from '../../verify/document.ts';

/**
 * Returns the proof in a client's certificate file, in base64. The leader and the log never see the file's ballots and
 * readable fields, so the node that takes the request checks them. Then no file succeeds that `vote verify` rejects.
 *
 * @throws QuorateError bad_certificate if the file is not valid in its own epoch.
 */
export async function checkedCertificate(node: NodeService, file: CertificateFile, signal: Interruption): Promise<string> {
  const certificate = decodeCertificate(nodeHashes, new Uint8Array(Buffer.from(file.certificate, 'base64')));
  if (certificate === undefined) throw new QuorateError(failure('bad_certificate', 'the certificate is malformed'));
  const { epoch } = certificate.attestation;
  // This node may lag.
  if (epoch > node.guard.current.epoch) await node.readPoint('linearizable', { signal });
  const trust = node.guard.trustIn(epoch);
  const [flaw] = checkCertificate(certificate, trust);
  if (flaw !== undefined) throw invalid(flaw.code, flawText(flaw, trust.configuration));
  const made = certificateDocument(certificate, trust.configuration);
  // A client may leave readable fields out, or add its own.
  const field = alteredFields(file, made).find((name) => name in file && name in made);
  if (field !== undefined) throw invalid('altered', `the field ${field} differs from the signed certificate`);
  return file.certificate;
}

const invalid = (flaw: string, why: string): QuorateError =>
  new QuorateError(failure('bad_certificate', `the certificate does not permit this: ${why}`, { flaw }));
