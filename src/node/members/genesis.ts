import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isGuardedByDefault } from '../../byzantine/certificates/epoch-chain.ts';
import { genesisConfiguration } from '../../byzantine/configuration.ts';
import { publicKeyOf } from '../../byzantine/encoding/peer-id.ts';
import type { EpochConfiguration } from '../../byzantine/epoch.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { nodeHashes, verifySignature } from '../../crypto/node.ts';
import type { Layout } from '../../placement/layout.ts';
import { configurationOf } from '../../raft/configuration.ts';
import type { Configuration } from '../../raft/messages.ts';
import { CertificateGuard } from '../../replica/guarded/certificate-guard.ts';
import type { MemberInfo } from '../../state/members.ts';
import type { ClusterState } from '../../state/state.ts';
import type { Promotion, RecoveryKeys } from '../../verify/promotion.ts';

/** A member at the founding. */
interface Founder extends Omit<MemberInfo, 'spare'> {
  /** False for a spare, which begins as a learner. */
  readonly voter?: boolean | undefined;
}

/** A current member. */
export interface CurrentMember extends MemberInfo {
  readonly voter: boolean;
}

/** The members as of log index `index`. */
export interface Roster {
  readonly index: LogIndex;
  readonly members: readonly CurrentMember[];
}

/** The founding record of a cluster: the same bytes on every node. */
export interface Genesis {
  readonly version: 1;
  readonly clusterId: string;
  readonly members: readonly Founder[];
  /** The initial state version of the log (`state/versions.ts`); 1 if absent, as in release 0.1.0. */
  readonly stateVersion?: number | undefined;
  readonly votes?:
    | {
        /**
         * Changes of the voters need a certificate once there are 4 or more. By default true if the cluster has 4 or
         * more founders.
         */
        readonly guardMembership: boolean;
      }
    | undefined;
  /** Where the voters should be, until the log has a layout. */
  readonly layout?: Layout | undefined;
  // For later releases, because nothing can be added after the founding.
  /** The part of all ids that this cluster has; by default all. */
  readonly cell?: { readonly number: number; readonly of: number } | undefined;
  /**
   * Ed25519 keys of people, written like node ids. At least `quorum` of them can move the cluster to a single surviving
   * node.
   */
  readonly recovery?: RecoveryKeys | undefined;
  /**
   * The promotions that led to this cluster, the oldest first; none if it was restored from a file. Releases that can't
   * compute the fences of such a cluster refuse the field.
   */
  readonly promotions?: readonly Promotion[] | undefined;
  /** SHA-256 of the first administrator token, in hexadecimal digits. */
  readonly token?: string | undefined;
}

/** The layout in force, if the cluster has one. */
export const layoutOf = ({ placement }: Pick<ClusterState, 'placement'>, genesis: Genesis): Layout | undefined =>
  placement.layout?.value ?? genesis.layout;

/** Converts a founder to the form of other members. */
export const infoOf = ({ voter = true, ...member }: Founder): MemberInfo => (voter ? member : { ...member, spare: true });

/** True if no member other than this node is a voter, so that none could repair it. */
export const hasNoOtherVoter = (members: readonly Founder[], id: NodeId): boolean =>
  members.every(({ nodeId, voter = true }) => !voter || nodeId === id);

/** The configuration with which the log begins. */
export function foundingConfiguration({ members }: Pick<Genesis, 'members'>): Configuration {
  const idsOf = (isVoter: boolean): NodeId[] => members.filter(({ voter = true }) => voter === isVoter).map(({ nodeId }) => nodeId);
  return configurationOf(idsOf(true), idsOf(false));
}

/**
 * 32 bits of the cluster's id (FNV-1a), in every frame. Separates clusters that were configured with each other's
 * addresses. It is no protection against attacks; peer ids are.
 */
export function clusterTag(clusterId: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < clusterId.length; i++) hash = Math.imul(hash ^ clusterId.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}

const foundingOf = (genesis: Genesis): EpochConfiguration => genesisConfiguration(genesis.clusterId, foundingConfiguration(genesis).voters);

/** True if changes of the voters need a certificate once there are 4 or more. */
export const guardsMembership = (genesis: Genesis): boolean => genesis.votes?.guardMembership ?? isGuardedByDefault(foundingOf(genesis));

/** The guard with which a node of the cluster verifies certificates. */
export const guardOf = (genesis: Genesis): CertificateGuard =>
  new CertificateGuard({
    founding: foundingOf(genesis),
    rules: { hashes: nodeHashes, verify: verifySignature, keyOf: publicKeyOf, guardMembership: guardsMembership(genesis) },
  });

interface KeyOwner {
  readonly genesis: Genesis;
  readonly roster?: Roster | undefined;
  readonly name: string;
  readonly dataDir: string;
}

/**
 * Checks that the key belongs to this node. Two nodes with one key would vote twice. A node that joined is known by its
 * roster, or was removed and is told so.
 */
export function checkKey({ genesis, roster, name, dataDir }: KeyOwner, id: NodeId): void {
  // A store knows its node's key. The name in the settings may be old, and the roster lost.
  if (existsSync(join(dataDir, 'store', 'db'))) return;
  const members = roster?.members ?? genesis.members;
  const named = members.find((member) => member.name === name);
  if (members.some(({ nodeId }) => nodeId === id)) {
    if (named === undefined || named.nodeId === id) return;
  } else if (roster !== undefined) return;
  if (named === undefined)
    throw new Error(
      `the genesis of cluster ${genesis.clusterId} has no member named ${name}: correct the name, or join again with --join and a token of \`quorate member token\``,
    );
  throw new Error(
    `the key in ${dataDir} is of node ${id}, but the cluster says that ${name} is ${named.nodeId}: restore the key of ${name}, or correct the name in node.toml`,
  );
}
