import { equalBytes } from '../../core/bytes.ts';
import { isName, type NodeId } from '../../core/ids.ts';
import type { Hashes, VerifySignature } from '../crypto.ts';
import { configurationDigest, encodeConfiguration } from '../encoding/encoding.ts';
import { type EpochConfiguration, maxEpochs, maxMembers, type Member } from '../epoch.ts';
import { checkGuard, type GuardedAction, type GuardFlaw, guardFlawText } from './guard.ts';
import { faultTolerance } from '../quorum.ts';

/** The next epoch's members, with the proof that they may follow. */
export interface EpochLink {
  readonly configuration: EpochConfiguration;
  /** Signed by the previous epoch's members; `undefined` where none is required. */
  readonly certificate: Uint8Array | undefined;
}

/** The rules for changes of a cluster's voters. They are the same on every node. */
export interface EpochRules {
  readonly hashes: Hashes;
  readonly verify: VerifySignature;
  /** Returns the Ed25519 key in a node's id. */
  readonly keyOf: (node: NodeId) => Uint8Array | undefined;
  /** True if changing a set of 4 or more voters requires a certificate. */
  readonly guardMembership: boolean;
}

/** The reason why an epoch may not follow another. */
export type LinkFlaw =
  | GuardFlaw
  | { readonly code: 'not_the_next' }
  | { readonly code: 'too_many_removals'; readonly removed: number }
  | { readonly code: 'certificate_required'; readonly action: GuardedAction };

/** The kinds of votes that change the voters. */
export const isMembershipKind = (kind: string): boolean => kind === 'evict' || kind === 'membership';

/**
 * True if a change of the voters requires their certificate. With fewer than 4 voters a certificate proves nothing,
 * because a single Byzantine voter could produce one.
 */
export const isGuarded = ({ guardMembership }: EpochRules, { members }: EpochConfiguration): boolean =>
  guardMembership && faultTolerance(members.length) > 0;

/**
 * Whether changes of the voters need certificates if the genesis record doesn't say. They do in a cluster that was
 * founded with 4 or more voters. A smaller cluster's later members have no chain of certificates to start from.
 */
export const isGuardedByDefault = ({ members }: EpochConfiguration): boolean => faultTolerance(members.length) > 0;

/**
 * The next epoch's configuration with these voters. It is `undefined` if there are too many voters or epochs, or if a
 * voter's id contains no key or occurs twice. A member that was listed several times could be a quorum by itself.
 */
export function nextConfiguration(
  { hashes, keyOf }: Pick<EpochRules, 'hashes' | 'keyOf'>,
  current: EpochConfiguration,
  voters: readonly NodeId[],
): EpochConfiguration | undefined {
  if (current.epoch >= maxEpochs || new Set(voters).size < voters.length) return undefined;
  const members: Member[] = [];
  for (const nodeId of voters.toSorted()) {
    const ed25519PublicKey = keyOf(nodeId);
    if (ed25519PublicKey === undefined || members.length === maxMembers) return undefined;
    members.push({ nodeId, ed25519PublicKey });
  }
  const { cluster, epoch, kindsVersion } = current;
  return { cluster, epoch: epoch + 1, members, previous: configurationDigest(hashes, current), kindsVersion };
}

/**
 * The action that the members must approve before others replace them. The payload includes the complete next
 * configuration. It also has `force` if the next epoch would tolerate no Byzantine member, so that voters approve that
 * knowingly.
 */
export function successionAction(current: EpochConfiguration, next: EpochConfiguration): GuardedAction {
  const removed = without(current, next);
  const added = without(next, current);
  const { cluster, epoch, previous } = next;
  const force = faultTolerance(current.members.length) > 0 && faultTolerance(next.members.length) === 0;
  const payload = {
    cluster,
    epoch,
    previous,
    members: next.members.map(({ nodeId }) => nodeId),
    added,
    removed,
    ...(force ? { force } : {}),
  };
  return {
    ...(added.length === 0 && removed.length === 1
      ? { kind: 'evict', subject: `evict:${removed[0]}` }
      : { kind: 'membership', subject: `epoch:${epoch}` }),
    payload: JSON.stringify(payload),
  };
}

/**
 * The configuration that approving the action would create; `undefined` if the action differs from what
 * `successionAction` returns for it.
 */
export function successorBy(
  rules: Pick<EpochRules, 'hashes' | 'keyOf'>,
  current: EpochConfiguration,
  action: GuardedAction,
): EpochConfiguration | undefined {
  const members = membersIn(action.payload);
  const next = members && nextConfiguration(rules, current, members);
  if (next === undefined || without(current, next).length > 1) return undefined;
  const { kind, subject, payload } = successionAction(current, next);
  return kind === action.kind && subject === action.subject && payload === action.payload ? next : undefined;
}

/** The next epoch after a renewal, which leaves the members as they are. */
export function sameMembersAfter(rules: Pick<EpochRules, 'hashes' | 'keyOf'>, current: EpochConfiguration): EpochConfiguration | undefined {
  const members = current.members.map(({ nodeId }) => nodeId);
  return nextConfiguration(rules, current, members);
}

function membersIn(payload: string): readonly NodeId[] | undefined {
  let value: unknown;
  try {
    value = JSON.parse(payload);
  } catch {
    return undefined;
  }
  const members: unknown = typeof value === 'object' && value !== null && 'members' in value ? value.members : undefined;
  return Array.isArray(members) && members.every(isNodeId) ? members : undefined;
}

const isNodeId = (value: unknown): value is NodeId => typeof value === 'string' && isName(value);

/**
 * Returns the reason why `next` may not follow `current`, if there is one. At most one member may leave per epoch, so
 * that members who have left count among the F that may be Byzantine.
 */
export function checkLink(
  rules: EpochRules,
  current: EpochConfiguration,
  { configuration: next, certificate }: EpochLink,
): LinkFlaw | undefined {
  const rebuilt = nextConfiguration(
    rules,
    current,
    next.members.map(({ nodeId }) => nodeId),
  );
  if (rebuilt === undefined || !equalBytes(encodeConfiguration(rebuilt), encodeConfiguration(next))) return { code: 'not_the_next' };
  if (!isGuarded(rules, current)) return undefined;
  const removed = without(current, next).length;
  if (removed > 1) return { code: 'too_many_removals', removed };
  const action = successionAction(current, next);
  if (certificate === undefined) return { code: 'certificate_required', action };
  const verdict = checkGuard(certificate, action, { hashes: rules.hashes, verify: rules.verify, configuration: current });
  return verdict.ok ? undefined : verdict.flaw;
}

/** Verifies the epochs one after the other. Returns their configurations, or the first epoch that is invalid. */
export function followChain(
  rules: EpochRules,
  founding: EpochConfiguration,
  links: readonly EpochLink[],
):
  | { readonly ok: true; readonly configurations: readonly EpochConfiguration[] }
  | { readonly ok: false; readonly epoch: number; readonly detail: string } {
  const configurations = [founding];
  let current = founding;
  for (const link of links) {
    const flaw = checkLink(rules, current, link);
    if (flaw !== undefined) return { ok: false, epoch: current.epoch + 1, detail: linkFlawText(flaw, current) };
    current = link.configuration;
    configurations.push(current);
  }
  return { ok: true, configurations };
}

/** The members of the first configuration that are not in `other`. */
export const without = ({ members }: EpochConfiguration, other: EpochConfiguration): readonly NodeId[] =>
  members.map(({ nodeId }) => nodeId).filter((id) => other.members.every(({ nodeId }) => nodeId !== id));

/** Describes the flaw for people. `current` is the epoch whose members should have certified the change. */
export function linkFlawText(flaw: LinkFlaw, current: EpochConfiguration): string {
  if (flaw.code === 'not_the_next') return `its members can't follow those of epoch ${current.epoch}`;
  if (flaw.code === 'too_many_removals') return `it removes ${flaw.removed} members; the limit is 1 per epoch`;
  if (flaw.code !== 'certificate_required') return guardFlawText(flaw, current);
  return `it requires a certificate by the members of epoch ${current.epoch}: kind ${flaw.action.kind}, subject ${flaw.action.subject}`;
}
