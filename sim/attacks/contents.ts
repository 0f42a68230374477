import { type Certificate, decodeCertificate, encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { type ConfigurationChange, decodeConfigurationChange, encodeConfigurationChange } from '../../src/raft/configuration-change.ts';
import type { Entry } from '../../src/raft/messages.ts';
import type { SessionCommand } from '../../src/state/commands.ts';
import { Flaw } from '../../src/state/field.ts';
import { decodeEntry, encodeEntry, encodeSessionCommand } from '../../src/wire/commands.ts';
import { decodeAgentWord, encodeAgentWord } from '../../src/wire/gossip.ts';
import { decodeGuarded, encodeGuarded, type GuardedEntry } from '../../src/wire/guarded.ts';
import { decodeAdvert, encodeAdvert, type Places, signedAdvert } from '../../src/wire/adverts.ts';
import type { IsChanged } from './fields.ts';
import type { Liar } from './liar.ts';

// Entries and the values of gossip are bytes to their protocols. Here they get their decoded `content` beside the
// bytes, so that a liar can change either.

type EntryContent =
  | ((ConfigurationChange | GuardedEntry) & { readonly approval?: Certificate })
  | { readonly ts: number; readonly commands: readonly SessionCommand[] };

type OpenEntry = Entry & { readonly content?: EntryContent };

/** The decoded certificate, if the bytes are one. */
function approvalIn(bytes: Uint8Array): { readonly approval?: Certificate } {
  const approval = decodeCertificate(nodeHashes, bytes);
  return approval === undefined ? {} : { approval };
}

function contentOfEntry({ kind, data }: Entry): EntryContent | undefined {
  if (kind === 'configuration') {
    const change = decodeConfigurationChange(data);
    return change && { ...change, ...approvalIn(Buffer.from(change.context, 'base64')) };
  }
  if (kind === 'guarded') {
    const guarded = decodeGuarded(data);
    return guarded && { ...guarded, ...approvalIn(guarded.certificate) };
  }
  const batch = kind === 'command' ? decodeEntry(data) : undefined;
  if (batch === undefined) return undefined;
  // A checksum isn't sent: the receiver computes it.
  const commands = batch.commands.flatMap((one) => (one instanceof Flaw ? [] : [one])).map(({ checksum: _checksum, ...sent }) => sent);
  return commands.length === batch.commands.length ? { ts: batch.ts, commands } : undefined;
}

export function openEntry(entry: Entry): OpenEntry {
  const content = contentOfEntry(entry);
  return content === undefined ? entry : { ...entry, content };
}

export function sealEntry({ content, ...entry }: OpenEntry, isChanged: IsChanged): Entry {
  if (content === undefined || !isChanged(content)) return entry;
  if ('commands' in content) return { ...entry, data: encodeEntry(content.ts, content.commands.map(encodeSessionCommand)) };
  const certificate = content.approval && isChanged(content.approval) ? encodeCertificate(content.approval) : undefined;
  if (!('changes' in content)) return { ...entry, data: encodeGuarded({ ...content, certificate: certificate ?? content.certificate }) };
  const context = certificate === undefined ? content.context : certificate.toBase64();
  return { ...entry, data: encodeConfigurationChange({ ...content, context }) };
}

interface Written {
  readonly value: Uint8Array | undefined;
  readonly content?: ReturnType<typeof contentOfValue>;
}

function contentOfValue(places: Places, key: string, value: Uint8Array) {
  if (key.startsWith('agent:')) return decodeAgentWord(value);
  const signed = decodeAdvert(places, value);
  if (typeof signed === 'string') return undefined;
  const { signature: _, ...advert } = signed;
  return { advert };
}

export function openValue<T extends Written>(places: Places, key: string, written: T): T {
  const content = written.value && contentOfValue(places, key, written.value);
  return content === undefined ? written : { ...written, content };
}

/** A changed advert gets the liar's signature, whatever name is on it. */
export function sealValue<T extends Written>(liar: Pick<Liar, 'clusterTag' | 'keys'>, places: Places, written: T, isChanged: IsChanged): T {
  const { content } = written;
  if (content === undefined || !isChanged(content)) return written;
  if ('said' in content) return { ...written, value: encodeAgentWord(content) };
  const signature = liar.keys.sign(signedAdvert(liar.clusterTag, places, content.advert));
  return { ...written, value: encodeAdvert(places, { ...content.advert, signature }) };
}
