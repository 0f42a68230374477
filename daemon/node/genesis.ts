import { hash, randomUUID } from 'node:crypto';
import { chmod, mkdir } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import * as z from 'zod';
import { promotionSchema } from '../../src/contract/promotion.ts';
import { layoutSchema } from '../../src/contract/requests/layout.ts';
import { defined } from '../../src/core/assert.ts';
import { cellsFrom, maxCells } from '../../src/core/cell.ts';
import { codeOf, messageOf } from '../../src/core/errors.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import {
  createClientToken,
  createIdentity,
  type Genesis,
  isName,
  isPeerId,
  newestStateVersion,
  type NodeId,
  nodeId,
  writeDurably,
} from '../../src/index.ts';
import { type Layout, type NewNode, seatsOf } from '../../src/placement/layout.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import { fillDirectory } from '../cli/files.ts';
import { adminTokenFile } from '../cli/operator-token.ts';
import type { RegionPlan } from '../cli/regions.ts';
import { readSettings } from '../cli/user-file.ts';
import { hostPort } from './addresses.ts';
import { authorityFile, newAuthorityFiles, writeAuthorityFiles } from './authority-files.ts';
import { recordOf, writeCells } from './cells.ts';
import { markUnused } from './founding-files.ts';
import { nodeToml } from './keys.ts';

const name = z.string().refine(isName, 'must be a name: letters, digits and . _ : @ -, at most 128');

/** A member in a file. */
export const member = z.strictObject({
  nodeId: name.transform((text) => nodeId(text)),
  name,
  http: z.url({ protocol: /^https?$/ }),
  peer: z.string().regex(/^\S+:\d{1,5}$/, 'must be host:port'),
  labels: z.record(z.string(), z.string()).optional(),
});

const founder = z.strictObject({ ...member.shape, voter: z.boolean().optional() });

const distinct = (values: readonly string[]): boolean => new Set(values).size === values.length;

/** Limit of the number of members. A majority of them has to store every write. */
const maxMembers = 99;

const keyId = z.string().refine(isPeerId, 'must be the id of an Ed25519 key');

const genesisSchema = z.strictObject({
  version: z.literal(1),
  clusterId: z.string().min(1).max(128),
  members: z
    .array(founder)
    .min(1)
    .max(maxMembers)
    .refine((members) => distinct(members.map(({ nodeId: id }) => id)), 'two members have the same nodeId')
    .refine((members) => distinct(members.map((one) => one.name)), 'two members have the same name')
    .refine((members) => members.some(({ voter }) => voter !== false), 'no member is a voter'),
  stateVersion: z
    .number()
    .int()
    .min(1)
    .max(newestStateVersion, `this release knows state versions up to ${newestStateVersion}: use a later one`)
    .optional(),
  votes: z.strictObject({ guardMembership: z.boolean() }).optional(),
  layout: layoutSchema.optional(),
  cell: z
    .strictObject({ number: z.int().min(0), of: z.int().min(1).max(maxCells) })
    .refine(({ number, of }) => number < of && Number.isInteger(Math.log2(of)), 'must be a number below a power of two')
    .optional(),
  recovery: z
    .strictObject({ keys: z.array(keyId).min(1).max(maxMembers), quorum: z.int() })
    .refine(({ keys }) => distinct(keys), 'names a key twice')
    .refine(
      ({ keys, quorum }) => quorum > keys.length / 2 && quorum <= keys.length,
      'must ask for more than half of the keys, and for no more than there are',
    )
    .optional(),
  promotions: z.array(promotionSchema).optional(),
  token: z
    .string()
    .regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 in hexadecimal digits')
    .optional(),
});

/** Checksum of the fields from which a node builds the first state. With other values it would serve another state. */
const checksumOf = ({ stateVersion, token }: Pick<Genesis, 'stateVersion' | 'token'>): string =>
  hash('sha256', `${stateVersion} ${token}`).slice(0, 8);

/** Makes the random id a UUID of version 8 that ends with the checksum. Ids of other forms have none. */
export function withChecksum(genesis: Genesis): Genesis {
  const { clusterId } = genesis;
  return { ...genesis, clusterId: `${clusterId.slice(0, 14)}8${clusterId.slice(15, 28)}${checksumOf(genesis)}` };
}

const fitsChecksum = (genesis: Genesis): boolean =>
  !/^\w{8}-\w{4}-8\w{3}-\w{4}-\w{12}$/.test(genesis.clusterId) || genesis.clusterId.endsWith(checksumOf(genesis));

/** @throws CliError with the invalid field. */
export function parseGenesis(text: string, path: string): Genesis {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new CliError(exitCodes.error, `the genesis ${path} is not JSON: ${messageOf(error)}`, 'restore it from another node');
  }
  const changed = {
    path: ['clusterId'],
    message: "doesn't fit stateVersion and token (to change these before the founding, choose a new id)",
  };
  const parsed = genesisSchema.refine(fitsChecksum, changed).safeParse(value);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  throw new CliError(
    exitCodes.error,
    `the genesis ${path} is not valid: ${issue?.path.join('.') ?? ''} ${issue?.message ?? ''}`,
    'restore it from another node',
  );
}

/** @throws CliError if it can't be read or is not valid. */
export async function readGenesis(path: string): Promise<Genesis> {
  let text: string;
  try {
    text = await readSettings(path);
  } catch (error) {
    const isMissing = codeOf(error) === 'ENOENT';
    const next = isMissing
      ? 'restore it from another node, or make a cluster with `quorate cluster init`'
      : 'restore the file, or let this user read it';
    throw new CliError(exitCodes.error, `the genesis ${path} can't be read: ${messageOf(error)}`, next);
  }
  return parseGenesis(text, path);
}

export interface ClusterPlan {
  /** 1..99. */
  readonly nodes: number;
  /** A power of two; 1 by default. Each cell has `nodes` nodes, and with `hosts` one on each machine. */
  readonly cells?: number | undefined;
  readonly directory: string;
  /** Client port of the first node. The others use the next ones. */
  readonly httpPort: number;
  readonly peerPort: number;
  /** The machine of each node. With them, all nodes have the same ports, tokens and TLS. Default: loopback. */
  readonly hosts?: readonly string[] | undefined;
  /** Whether changes of 4 or more voters need a certificate. Default: yes with 4 or more founders. */
  readonly guardMembership?: boolean | undefined;
  /** Has as many nodes as `nodes`. They are numbered region by region. */
  readonly regions?: RegionPlan | undefined;
  readonly recovery?: Genesis['recovery'];
  /** For development: every administrator may act as the operator of these nodes. */
  readonly isToy?: boolean;
}

/** Mode of a data directory, which contains keys, payloads and secrets. */
export const privateMode = 0o700;

/** For a data directory that was there before. Best effort: a volume may be another user's, and `doctor` says so. */
export const makePrivate = (dataDir: string): Promise<void> => chmod(dataDir, privateMode).catch(() => {});

/** Creates the key of a new node in a file. Returns the node's id. */
export async function createKey(path: string): Promise<NodeId> {
  const { id, key } = await newKey();
  await writeDurably(path, key);
  return id;
}

async function newKey(): Promise<{ readonly id: NodeId; readonly key: string }> {
  const { nodeId: id, privateKeyBytes } = await createIdentity();
  return { id, key: `${privateKeyBytes.toBase64()}\n` };
}

interface Place {
  readonly name: string;
  readonly scheme: 'http' | 'https';
  readonly host: string;
  readonly httpPort: number;
  readonly peerPort: number;
  readonly seat?: NewNode | undefined;
}

/** A new cluster with nodes at these places: its genesis, their keys, and the administrator's token. */
async function foundCluster(
  places: readonly Place[],
  guardMembership: boolean | undefined,
  layout?: Layout,
  recovery?: Genesis['recovery'],
) {
  const nodes = await Promise.all(places.map(async (place) => ({ ...place, ...(await newKey()) })));
  const members = nodes.map((node): Genesis['members'][number] => ({
    nodeId: node.id,
    name: node.name,
    http: `${node.scheme}://${hostPort(node.host, node.httpPort)}`,
    peer: hostPort(node.host, node.peerPort),
    ...(node.seat && { labels: { region: node.seat.region } }),
    ...(node.seat?.isVoter === false && { voter: false }),
  }));
  const votes = guardMembership === undefined ? {} : { votes: { guardMembership } };
  const admin = createClientToken('admin');
  const genesis: Genesis = {
    version: 1,
    clusterId: randomUUID(),
    members,
    stateVersion: newestStateVersion,
    ...votes,
    ...(layout && { layout }),
    ...(recovery && { recovery }),
    token: admin.hash,
  };
  return { genesis, nodes, tokenText: `${admin.token}\n` };
}

/** The same with these places in each cell. All cells have one administrator's token. */
export async function foundCells(
  places: readonly (readonly Place[])[],
  { guardMembership, regions, recovery }: Pick<ClusterPlan, 'guardMembership' | 'regions' | 'recovery'>,
) {
  const founded = await Promise.all(places.map((some) => foundCluster(some, guardMembership, regions?.layout, recovery)));
  const first = defined(founded[0], 'a cluster has a cell');
  const of = places.length;
  const cells = founded.map(({ genesis, nodes }, number) => ({
    number,
    nodes,
    genesis: withChecksum(of === 1 ? genesis : { ...genesis, token: first.genesis.token, cell: { number, of } }),
  }));
  return { cells, tokenText: first.tokenText };
}

/** The settings of a node on a machine of its own. Its directory is copied there, so it has its own genesis. */
const onItsOwn = (host: string) => {
  const everywhere = isIPv6(host) ? '::' : '0.0.0.0';
  const listening = isLoopback(host) ? host : everywhere;
  return {
    genesis: 'genesis.json',
    'http-host': listening,
    'peer-host': listening,
    auth: 'token',
    'http-tls-authority': authorityFile,
  } as const;
};

/** The genesis of cell 0 has the usual name. */
export const genesisFileOf = (cell: number): string => (cell === 0 ? 'genesis.json' : `genesis-cell-${cell}.json`);

const textOf = (genesis: Genesis): string => `${JSON.stringify(genesis, undefined, 2)}\n`;

/** The places of each cell's nodes, which are numbered through all cells. @throws CliError if the ports overlap. */
function placesOf({ nodes: count, cells = 1, httpPort, peerPort, hosts, regions }: ClusterPlan): Place[][] {
  const seats = regions === undefined ? [] : seatsOf(regions.nodes, regions.layout);
  const portsOfCell = hosts === undefined ? count : 1;
  const ports = cells * portsOfCell;
  if (Math.abs(httpPort - peerPort) < ports)
    throw usageError(`the ${ports} ports starting at ${httpPort} and at ${peerPort} overlap`, 'choose ports further apart');
  if (Math.max(httpPort, peerPort) + ports - 1 > 65_535) throw usageError('the highest port is above 65535', 'choose lower ports');
  return cellsFrom(0, cells).map((cell) =>
    Array.from({ length: count }, (_, i) => ({
      name: `node-${cell * count + i + 1}`,
      scheme: hosts === undefined ? 'http' : 'https',
      host: hosts?.[i] ?? '127.0.0.1',
      httpPort: httpPort + cell * portsOfCell + (i % portsOfCell),
      peerPort: peerPort + cell * portsOfCell + (i % portsOfCell),
      seat: seats[i],
    })),
  );
}

/**
 * Creates the genesis of each cell, the administrator's token of all, and a data directory for each node. With `hosts`,
 * also the authority of all. Returns the geneses.
 *
 * @throws CliError if the directory isn't empty or the ports overlap.
 */
export async function initCells(plan: ClusterPlan): Promise<readonly Genesis[]> {
  const { directory, hosts, cells: of = 1, isToy = false } = plan;
  const places = placesOf(plan);
  return await fillDirectory(directory, privateMode, async () => {
    const { cells, tokenText } = await foundCells(places, plan);
    const geneses = cells.map(({ genesis }) => genesis);
    const authority = hosts && (await newAuthorityFiles());
    for (const { number, genesis, nodes } of cells)
      for (const node of nodes) {
        const dataDir = join(directory, node.name);
        const keys = {
          name: node.name,
          'http-port': node.httpPort,
          'peer-port': node.peerPort,
          region: node.seat?.region ?? '',
          toy: isToy,
        };
        const place = hosts === undefined ? number > 0 && { genesis: `../${genesisFileOf(number)}` } : onItsOwn(node.host);
        await mkdir(dataDir, { mode: privateMode });
        await writeDurably(join(dataDir, 'key'), node.key);
        await markUnused(dataDir);
        await writeDurably(join(dataDir, 'node.toml'), nodeToml({ ...keys, ...place }), 0o644);
        if (hosts !== undefined) await writeDurably(join(dataDir, 'genesis.json'), textOf(genesis), 0o644);
        if (authority !== undefined) await writeAuthorityFiles(dataDir, authority);
        if (of > 1) await writeCells(dataDir, geneses.map(recordOf));
      }
    await writeDurably(join(directory, adminTokenFile), tokenText);
    if (authority !== undefined) await writeAuthorityFiles(directory, authority);
    // That of cell 0 is written last: a directory without it is incomplete.
    for (const { number, genesis } of cells.toReversed())
      await writeDurably(join(directory, genesisFileOf(number)), textOf(genesis), 0o644);
    return geneses;
  });
}

/** The same for a cluster of one cell. */
export const initCluster = async (plan: Omit<ClusterPlan, 'cells'>): Promise<Genesis> =>
  defined((await initCells(plan))[0], 'a cluster has a cell');
