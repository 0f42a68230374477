import { join } from 'node:path';
import { writeDurably } from '../../src/storage/files.ts';

/** File with the certificate and key of a cluster's authority. Each node needs it, to issue its own certificate. */
export const authorityFile = 'authority.pem';

/** File with the certificate alone, by which clients trust the nodes. */
export const caFile = 'ca.pem';

/** The texts of the two files, by their names. */
export type AuthorityFiles = Readonly<Record<typeof authorityFile | typeof caFile, string>>;

export async function newAuthorityFiles(): Promise<AuthorityFiles> {
  const { createAuthority } = await import('./certificates.ts');
  const { cert, key } = await createAuthority(Date.now());
  return { [authorityFile]: cert + key, [caFile]: cert };
}

export async function writeAuthorityFiles(directory: string, files: AuthorityFiles): Promise<void> {
  await writeDurably(join(directory, authorityFile), files[authorityFile]);
  await writeDurably(join(directory, caFile), files[caFile], 0o644);
}
