import { messageOf } from '../../src/core/errors.ts';
import { markedTextIn, settingsFile } from './user-file.ts';
import { usageError } from './errors.ts';

const minSecretBytes = 16;

/** Text is the key itself, unless it has the form of Standard Webhooks: `whsec_`, and the key in base64. */
export async function readWebhookSecret(path: string, setting: string): Promise<Buffer> {
  const next = `write one: echo "whsec_$(openssl rand -base64 32)" > ${path}`;
  const file = await settingsFile(path).catch((error: unknown) => {
    throw usageError(`${setting} can't be read: ${messageOf(error)}`, next);
  });
  const text = markedTextIn(file);
  const key = text.startsWith('whsec_') ? Buffer.from(text.slice('whsec_'.length), 'base64') : Buffer.from(text.trim());
  if (key.length < minSecretBytes) throw usageError(`the secret in ${path} has ${key.length} bytes; it needs ${minSecretBytes}`, next);
  return key;
}
