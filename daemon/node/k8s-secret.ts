import { stringify } from 'yaml';
import { cellsFrom } from '../../src/core/cell.ts';
import { seatsOf } from '../../src/placement/layout.ts';
import { usageError } from '../cli/errors.ts';
import { adminTokenFile } from '../cli/operator-token.ts';
import { newAuthorityFiles } from './authority-files.ts';
import { cellsFile, recordOf } from './cells.ts';
import { type ClusterPlan, foundCells } from './genesis.ts';
import { nodeDefaults } from './keys.ts';

interface SecretPlan extends Pick<ClusterPlan, 'nodes' | 'cells' | 'guardMembership' | 'regions' | 'recovery'> {
  readonly release: string;
  /** The chart's value of that name. */
  readonly domain: string | undefined;
}

/**
 * A new cluster as the Secret for the chart in deploy/helm, whose pods have these names and addresses in any namespace.
 * There is a release `RELEASE-REGION-cCELL` for each region and cell, whose Secret has only the keys of its own pods.
 *
 * @throws CliError if Kubernetes would refuse the name.
 */
export async function k8sSecret(plan: SecretPlan): Promise<string> {
  const { release, domain, regions, cells: of = 1 } = plan;
  const { 'http-port': httpPort, 'peer-port': peerPort } = nodeDefaults;
  const seats = regions === undefined ? [] : seatsOf(regions.nodes, regions.layout);
  const setOf = (region: string | undefined, cell: number): string =>
    checked(`${release}${region === undefined ? '' : `-${region}`}${of === 1 ? '' : `-c${cell}`}`);
  const places = cellsFrom(0, of).map((cell) =>
    Array.from({ length: plan.nodes }, (_, i) => {
      const seat = seats[i];
      const set = setOf(seat?.region, cell);
      const name = `${set}-${seat === undefined ? i : seat.number - 1}`;
      const host = `${name}.${set}${domain === undefined ? '-peers' : `.${domain}`}`;
      return { name, scheme: 'https', host, httpPort, peerPort, seat } as const;
    }),
  );
  const { cells, tokenText } = await foundCells(places, plan);
  const book = of === 1 ? {} : { [cellsFile]: jsonOf({ cells: cells.map(({ genesis }) => recordOf(genesis)) }) };
  // The chart takes the scheme of its URLs from here, so that no upgrade of the chart changes it.
  const tls = { scheme: 'https', ...(await newAuthorityFiles()) };
  const secrets = cells.flatMap(({ number, genesis, nodes }) =>
    [...new Set(nodes.map(({ seat }) => seat?.region))].map((region) => {
      const keys = Object.fromEntries(nodes.filter(({ seat }) => seat?.region === region).map(({ name, key }) => [`${name}.key`, key]));
      const stringData = { 'genesis.json': jsonOf(genesis), ...book, [adminTokenFile]: tokenText, ...tls, ...keys };
      const metadata = { name: setOf(region, number), ...(region !== undefined && { labels: { 'quorate/region': region } }) };
      // Immutable, because a second `cluster init | kubectl apply` would replace the keys of a running cluster.
      return stringify({ apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', immutable: true, stringData });
    }),
  );
  return secrets.join('---\n');
}

const jsonOf = (value: object): string => `${JSON.stringify(value, undefined, 2)}\n`;

function checked(release: string): string {
  // Kubernetes adds 11 characters to the name of a StatefulSet, in a label of 63.
  if (/^[a-z]([a-z\d-]{0,50}[a-z\d])?$/.test(release)) return release;
  throw usageError(`--release: ${release} can't name a StatefulSet`, 'use up to 52 small letters, digits and -, with a letter first');
}
