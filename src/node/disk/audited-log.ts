import { decodeCertificate } from '../../byzantine/certificates/certificate.ts';
import { endOfVote } from '../../byzantine/certificates/guard.ts';
import { decodeConfiguration } from '../../byzantine/encoding/encoding.ts';
import { nodeHashes } from '../../crypto/node.ts';
import { decodeConfigurationChange } from '../../raft/configuration-change.ts';
import type { Entry } from '../../raft/messages.ts';
import type { ChainHead } from '../../replica/audit/log-chain.ts';
import { nodeKeys } from '../../replica/audit/log-head.ts';
import { TrailCheck } from '../../replica/audit/trail.ts';
import { auditedOf, commandsIn, isLeadersCommand, type SessionCommand, type SingleCommand } from '../../state/commands.ts';
import { Flaw } from '../../state/field.ts';
import type { ClusterState } from '../../state/state.ts';
import { newestVersion } from '../../state/versions.ts';
import { decodeEntry } from '../../wire/commands.ts';
import { decodeGuarded } from '../../wire/guarded.ts';

/** Checks a log outside its cluster. The key is no member's: it signs nothing. */
export const startLogCheck = (clusterId: string, start: ChainHead): TrailCheck =>
  new TrailCheck(nodeKeys(new Uint8Array(32)), clusterId, start);

/** A command in the log. */
export interface Deed {
  readonly index: number;
  readonly at: string | undefined;
  /** The token that gave it, `leader`, or the session of a client or node. */
  readonly by: string;
  readonly what: string;
  readonly about: Readonly<Record<string, unknown>>;
}

/** Fields that say what a command is about. The others may be long or confidential. */
const subjects = [
  'id',
  'key',
  'keys',
  'name',
  'task',
  'taskIds',
  'agent',
  'node',
  'nodeId',
  'type',
  'swarm',
  'queue',
  'paused',
  'schedule',
  'group',
  'to',
  'gate',
  'open',
  'version',
  'reason',
  'scopes',
  'token',
  'subject',
];

/** The commands of an entry, and who gave them. */
export const deedsOf = (entry: Entry): readonly Deed[] => describeEntry(entry, () => ({}));

/** The same, with the further fields that `detailsOf` picks from each command. */
export function describeEntry({ index, count, kind, data }: Entry, detailsOf: (command: SingleCommand) => object): readonly Deed[] {
  if (kind === 'guarded') {
    const { ts, subject, kind: what } = decodeGuarded(data) ?? { ts: undefined, subject: '', kind: 'malformed' };
    return [{ index, at: timeOf(ts), by: 'the members', what: what === endOfVote.kind ? 'EndVote' : what, about: { subject } }];
  }
  const changes = (kind === 'configuration' && decodeConfigurationChange(data)?.changes) || [];
  if (changes.length > 0) return changes.map((change) => ({ index, at: undefined, by: 'leader', what: kind, about: { ...change } }));
  if (kind !== 'command') return [{ index, at: undefined, by: 'leader', what: kind, about: {} }];
  const { ts, commands = [] } = decodeEntry(data) ?? {};
  return commands.flatMap((each, i): Deed | Deed[] => {
    const place = { index: index - count + 1 + i, at: timeOf(ts) };
    if (each instanceof Flaw) return { ...place, by: 'unknown', what: 'malformed', about: {} };
    const { command, session, by }: SessionCommand & { readonly by?: string | undefined } = each;
    const giver = by ?? (isLeadersCommand(command, newestVersion) ? 'leader' : `session ${session}`);
    return commandsIn(command).map((one) => {
      const named = Object.fromEntries(Object.entries(auditedOf(one)).filter(([name]) => subjects.includes(name)));
      const about = Object.entries({ ...named, ...detailsOf(one) }).filter(([, value]) => value !== undefined);
      return { ...place, by: giver, what: one.op, about: Object.fromEntries(about) };
    });
  });
}

/** Whether an applied entry began an epoch with the same members. The log has that as the promotion of a voter. */
export function isRenewal({ kind, data }: Entry, { epochs }: Pick<ClusterState, 'epochs'>): boolean {
  const change = kind === 'configuration' ? decodeConfigurationChange(data) : undefined;
  if (change === undefined || !change.changes.every(({ type }) => type === 'add-voter')) return false;
  const certificate = decodeCertificate(nodeHashes, Buffer.from(change.context, 'base64'));
  const next = certificate && epochs.all()[certificate.attestation.epoch];
  if (certificate === undefined || next?.certificate !== change.context) return false;
  return decodeConfiguration(Buffer.from(next.configuration, 'base64'))?.members.length === certificate.memberCount;
}

const timeOf = (ts: number | undefined): string | undefined => (ts === undefined ? undefined : new Date(ts).toISOString());
