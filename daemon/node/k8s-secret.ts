import { stringify } from 'yaml';
import { usageError } from '../cli/errors.ts';
import { adminTokenFile } from '../cli/operator-token.ts';
import { foundCluster } from './genesis.ts';
import { nodeDefaults } from './keys.ts';

/**
 * A new cluster as the Secret for the chart in deploy/helm, whose pods have these names and addresses in any namespace.
 *
 * @throws CliError if Kubernetes would refuse the name.
 */
export async function k8sSecret(release: string, count: number, guardMembership: boolean | undefined): Promise<string> {
  // Kubernetes adds 11 characters to the name of a StatefulSet, in a label of 63.
  if (!/^[a-z]([a-z\d-]{0,50}[a-z\d])?$/.test(release))
    throw usageError(`--release: ${release} can't name a StatefulSet`, 'use up to 52 small letters, digits and -, with a letter first');
  const { 'http-port': httpPort, 'peer-port': peerPort } = nodeDefaults;
  const pods = Array.from({ length: count }, (_, i) => `${release}-${i}`);
  const places = pods.map((name) => ({ name, host: `${name}.${release}-peers`, httpPort, peerPort }));
  const { nodes, genesisText, tokenText } = await foundCluster(places, guardMembership);
  const keys = Object.fromEntries(nodes.map(({ name, key }) => [`${name}.key`, key]));
  const stringData = { 'genesis.json': genesisText, [adminTokenFile]: tokenText, ...keys };
  // Immutable, because a second `cluster init | kubectl apply` would replace the keys of a running cluster.
  return stringify({ apiVersion: 'v1', kind: 'Secret', metadata: { name: release }, type: 'Opaque', immutable: true, stringData });
}
