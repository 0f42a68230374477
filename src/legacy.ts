// The exports of `quorate` in release 0.1.0 that need the server. It is loaded when one of them is first used.

import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import type { ApiOptions } from './api/server.ts';
import { isLoopback } from './core/loopback.ts';
import type * as Server from './index.ts';
import type { SavedState } from './node/disk/founding-writes.ts';
import type { NodeService } from './node/service.ts';

export type {
  Genesis,
  GossipHostOptions,
  GossipSettings,
  MemberInfo,
  NodeConfig,
  Roster,
  SnapshotContents,
} from './index.ts';

/** By `require`, because `loadIdentity` and `instanceof` can't wait, and a bundler would follow an `import`. */
const server = (): typeof Server => createRequire(import.meta.url)('./index.js');

type Callable = 'startNode' | 'createIdentity' | 'loadIdentity' | 'inspectSnapshot' | 'Node' | 'GossipHost' | 'SnapshotFileError';

/** Stands for a function or class of the server. */
const lazy = <Name extends Callable>(name: Name): (typeof Server)[Name] =>
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each use is passed on to the real one
  new Proxy<object>(function standIn() {}, {
    apply: (_, self, args) => Reflect.apply(server()[name], self, args),
    construct: (_, args, target) => Reflect.construct(server()[name], args, target),
    get: (_, property) => Reflect.get(server()[name], property),
  }) as (typeof Server)[Name];

/** @deprecated Run `quorate start`. */
export const startNode = lazy('startNode');
/** @deprecated Run `quorate start`. */
export const Node = lazy('Node');
export type Node = Server.Node;
/** @deprecated Run `quorate bench gossip`. */
export const GossipHost = lazy('GossipHost');
export type GossipHost = Server.GossipHost;
/** @deprecated Run `quorate cluster init`. */
export const createIdentity = lazy('createIdentity');
/** @deprecated Read the node's id from its status. */
export const loadIdentity = lazy('loadIdentity');
/** @deprecated Run `quorate snapshot inspect`. */
export const inspectSnapshot = lazy('inspectSnapshot');
/** @deprecated Run `quorate snapshot inspect`. */
export const SnapshotFileError = lazy('SnapshotFileError');
export type SnapshotFileError = Server.SnapshotFileError;

/** @deprecated Run `quorate start`. Ballots need an `operatorToken`, and a public host needs `asksTokens`. */
export async function startApi(
  node: NodeService,
  options: Pick<ApiOptions, 'host' | 'port' | 'logger'> & Partial<ApiOptions>,
): ReturnType<typeof Server.startApi> {
  if (options.asksTokens === undefined && !isLoopback(options.host))
    throw new RangeError(`host ${options.host} is reachable by others; pass asksTokens: true, or false to let everybody in`);
  const access = { asksTokens: false, operatorToken: randomUUID(), hasOpenMetrics: false, allowedHosts: [], allowedOrigins: [] };
  return await server().startApi(node, {
    ...access,
    isOpen: options.asksTokens === false,
    diagnostics: () => ({}),
    onLeft: () => {},
    ...options,
  });
}

interface StateInTerm extends SavedState {
  readonly term: number;
}

interface StorePlace {
  readonly dataDir: string;
  readonly clusterId: string;
  readonly nodeId: Server.NodeId;
  readonly logger?: Server.Logger | undefined;
}

/** The caller knows only the cluster's id, so the node stands for all founders. */
function withGenesis({ clusterId, ...place }: StorePlace) {
  const genesis: Server.Genesis = { version: 1, clusterId, members: [{ nodeId: place.nodeId, name: '', http: '', peer: '' }] };
  return { ...place, genesis };
}

/** Programs may spread or clone a task, which sees only its own fields. So each gets the getters of its class. */
function withOwnFields(state: SavedState['state']): SavedState['state'] {
  for (const task of state.tasks)
    for (const [name, field] of Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(task))))
      if ('get' in field) Object.defineProperty(task, name, { ...field, enumerable: true });
  return state;
}

/** @deprecated Run `quorate snapshot restore`. */
export async function loadSnapshot(source: AsyncIterable<Uint8Array>): Promise<StateInTerm & Pick<Server.SnapshotContents, 'header'>> {
  const saved = await server().loadSnapshot(source);
  return { ...saved, state: withOwnFields(saved.state), term: saved.header.term };
}

/** @deprecated Run `quorate snapshot restore`. */
export const foundStore = (place: StorePlace, saved: StateInTerm): Promise<void> => server().foundStore(withGenesis(place), saved);

/** @deprecated Run `quorate dr promote`, which also carries out the decisions that follow the store's snapshot. */
export async function readStoredState(place: StorePlace): Promise<StateInTerm & { readonly uncommitted: number }> {
  const unlock = await server().lockDirectory(place.dataDir);
  try {
    const { state, index, term, commitIndex = index, damage, isIncomplete } = await server().readStoredLog(withGenesis(place));
    if (damage !== undefined || isIncomplete)
      throw new Error(damage ?? `the store in ${place.dataDir} is lost or incomplete; read that of another node`);
    return { state: withOwnFields(state), index, term, uncommitted: Math.max(0, index - commitIndex) };
  } finally {
    await unlock();
  }
}
