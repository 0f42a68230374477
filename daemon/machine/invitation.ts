import { hash } from 'node:crypto';
import { type MachineKind, machineKinds } from '../../src/contract/requests/machines.ts';
import { usageError } from '../cli/errors.ts';

/** All that a machine needs to find a cluster, to recognize it, and to be let in. */
export interface Invitation {
  readonly kind: MachineKind;
  /** In ISO 8601. */
  readonly expires: string;
  /** Of the key of the cluster's authority. This and the secret are 32 bytes in base64url. */
  readonly fingerprint: string;
  readonly secret: string;
  /** `host:port` of client ports, the most likely first. */
  readonly addresses: readonly string[];
}

// Its text is `qj1` and base64url of these fields. The addresses are separated by commas, and a checksum follows them.
const at = { kind: 0, expires: 1, fingerprint: 7, secret: 39, addresses: 71 } as const;
const prefix = 'qj1';
const expiresBytes = 6;
const checksumBytes = 4;

const checksumOf = (bytes: Buffer): Buffer => hash('sha256', bytes, 'buffer').subarray(0, checksumBytes);

export function invitationText({ kind, expires, fingerprint, secret, addresses }: Invitation): string {
  const head = Buffer.alloc(at.addresses);
  head.writeUInt8(machineKinds.indexOf(kind), at.kind);
  head.writeUIntBE(Date.parse(expires), at.expires, expiresBytes);
  head.write(fingerprint, at.fingerprint, 'base64url');
  head.write(secret, at.secret, 'base64url');
  const fields = Buffer.concat([head, Buffer.from(addresses.join(','))]);
  return prefix + Buffer.concat([fields, checksumOf(fields)]).toString('base64url');
}

/**
 * Reads an invitation as people paste it: alone or within the output of `invite`, in quotes, or wrapped over lines.
 * No message repeats the text, which is a secret.
 *
 * @throws CliError
 */
export function readInvitation(pasted: string): Invitation {
  const start = pasted.search(/(?<![\w-])qj1/);
  if (start === -1 && pasted.includes('qrt1.'))
    throw usageError('this is a token of `member token`, not an invitation', 'use `quorate start --join URL --token TOKEN`');
  if (start === -1) throw usageError(`this is not an invitation, or it is cut: it must begin with ${prefix}`, copyAgain);
  let text = '';
  for (const [piece] of pasted.slice(start + prefix.length).matchAll(/[\w-]+/g)) {
    text += piece;
    const invitation = decoded(Buffer.from(text, 'base64url'));
    if (invitation !== undefined) return invitation;
  }
  throw usageError('the invitation is cut or damaged', copyAgain);
}

const copyAgain = 'copy the whole line that `quorate invite` printed';

function decoded(bytes: Buffer): Invitation | undefined {
  const fields = bytes.subarray(0, -checksumBytes);
  if (fields.length <= at.addresses || !checksumOf(fields).equals(bytes.subarray(-checksumBytes))) return undefined;
  const kind = machineKinds[fields.readUInt8(at.kind)];
  return (
    kind && {
      kind,
      expires: new Date(fields.readUIntBE(at.expires, expiresBytes)).toISOString(),
      fingerprint: fields.toString('base64url', at.fingerprint, at.secret),
      secret: fields.toString('base64url', at.secret, at.addresses),
      addresses: fields.toString('utf8', at.addresses).split(','),
    }
  );
}
