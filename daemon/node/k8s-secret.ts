import { stringify } from 'yaml';
import { seatsOf } from '../../src/placement/layout.ts';
import type { RecoveryKeys } from '../../src/verify/promotion.ts';
import { usageError } from '../cli/errors.ts';
import { adminTokenFile } from '../cli/operator-token.ts';
import type { RegionPlan } from '../cli/regions.ts';
import { foundCluster } from './genesis.ts';
import { nodeDefaults } from './keys.ts';

/**
 * A new cluster as the Secret for the chart in deploy/helm, whose pods have these names and addresses in any namespace.
 * With regions there is a release `RELEASE-REGION` for each, whose Secret has only the keys of its own pods.
 *
 * @throws CliError if Kubernetes would refuse the name.
 */
export async function k8sSecret(
  release: string,
  count: number,
  guardMembership: boolean | undefined,
  regions?: RegionPlan,
  recovery?: RecoveryKeys,
): Promise<string> {
  const { 'http-port': httpPort, 'peer-port': peerPort } = nodeDefaults;
  const seats = regions === undefined ? [] : seatsOf(regions.nodes, regions.layout);
  const places = Array.from({ length: count }, (_, i) => {
    const seat = seats[i];
    const set = checked(seat === undefined ? release : `${release}-${seat.region}`);
    const name = `${set}-${seat === undefined ? i : seat.number - 1}`;
    return { set, name, host: `${name}.${set}-peers`, httpPort, peerPort, seat };
  });
  const { nodes, genesisText, tokenText } = await foundCluster(places, guardMembership, regions?.layout, recovery);
  const secretOf = (set: string): string => {
    const keys = Object.fromEntries(nodes.filter((_, i) => places[i]?.set === set).map(({ name, key }) => [`${name}.key`, key]));
    const stringData = { 'genesis.json': genesisText, [adminTokenFile]: tokenText, ...keys };
    // Immutable, because a second `cluster init | kubectl apply` would replace the keys of a running cluster.
    return stringify({ apiVersion: 'v1', kind: 'Secret', metadata: { name: set }, type: 'Opaque', immutable: true, stringData });
  };
  return [...new Set(places.map(({ set }) => set))].map(secretOf).join('---\n');
}

function checked(release: string): string {
  // Kubernetes adds 11 characters to the name of a StatefulSet, in a label of 63.
  if (/^[a-z]([a-z\d-]{0,50}[a-z\d])?$/.test(release)) return release;
  throw usageError(`--release: ${release} can't name a StatefulSet`, 'use up to 52 small letters, digits and -, with a letter first');
}
