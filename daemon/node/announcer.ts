import { isIP } from 'node:net';
import { join } from 'node:path';
import { messageOf } from '../../src/core/errors.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import { type Logger, type MemberInfo, type Node, readIfThere, writeDurably } from '../../src/index.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { pause } from '../cli/http.ts';
import { chooseAddress, portAddressIn, type NetworkLocation } from './address-choice.ts';
import { type Addresses, isWildcard } from './addresses.ts';
import type { NodeSettings } from './config.ts';
import { interfaceAddresses, machineAddresses, sourceAddress } from './machine-addresses.ts';
import { type AskRoster, isTwinAt } from './roster.ts';

/** File in the data directory with the latest addresses at which the members have known this node, one on each line. */
const ownFile = 'addresses';
const maxOwn = 32;
const lookEveryMs = 1000;
/** Routes to so many members are enough to choose an address. */
const maxRoutes = 8;
/** A dozing node hears all members, so none of them needs a new address of it soon. */
const calmLookEveryMs = 5000;

const atOtherPorts =
  'the members know this node by other ports than its settings name; unless those are forwarded, set advertise-http and advertise-peer';

export interface AnnouncerParts {
  readonly node: Pick<Node, 'service' | 'peers' | 'isDozing'>;
  readonly dataDir: string;
  readonly settings: NodeSettings;
  readonly ask: AskRoster;
  readonly logger: Logger;
}

/**
 * Keeps a node's addresses in the log up to date (docs/reference/members.md). No election waits for it: a node that has
 * moved dials the others, and they answer on that connection.
 */
export class Announcer {
  readonly #parts: AnnouncerParts;
  #own: readonly string[] = [];
  readonly #warned = new Set<string>();

  constructor(parts: AnnouncerParts) {
    this.#parts = parts;
  }

  /** Ends with the signal, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const text = await readIfThere(join(this.#parts.dataDir, ownFile)).catch(() => undefined);
    this.#own = text?.match(/\S+/g) ?? [];
    for (; !signal.aborted; await pause(this.#parts.node.isDozing ? calmLookEveryMs : lookEveryMs, signal))
      await this.#look(signal).catch((error: unknown) => {
        if (!signal.aborted) this.#warnOnce({ error: messageOf(error) }, 'cannot announce the addresses of this node yet');
      });
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { node, ask, logger } = this.#parts;
    const { nodeId, members, partition, leader, isCatchingUp, stateVersion } = node.service.status();
    const known = members.find((member) => member.nodeId === nodeId);
    if (known === undefined) return;
    const others = members.filter((member) => member !== known);
    const { http, peer } = await this.#choose(known, await this.#networkLocation(others, partition.reachable));
    if (leader === null || isCatchingUp === true || stateVersion < floorVersion) return;
    if (http === known.http && peer === known.peer) return;
    // Two copies of one node would keep taking the address from each other.
    if (await isTwinAt(known.http, nodeId, node, ask, signal)) return;
    await node.service.submit({ op: 'MoveMember', node: nodeId, http, peer }, { signal });
    logger.info({ http, peer }, 'announced the new addresses of this node');
  }

  async #choose(known: Addresses, networkLocation: NetworkLocation): Promise<Addresses> {
    const { httpTls, httpHost, httpPort, peerHost, peerPort, advertiseHttp, advertisePeer } = this.#parts.settings;
    const clientPort = { scheme: httpTls === undefined ? 'http' : 'https', host: httpHost, port: httpPort };
    const http = advertiseHttp === undefined ? chooseAddress(known.http, clientPort, networkLocation) : new URL(advertiseHttp).origin;
    const peer = advertisePeer ?? chooseAddress(known.peer, { scheme: '', host: peerHost, port: peerPort }, networkLocation);
    const differs = (address: string, port: number): boolean => portAddressIn(address)?.port !== port;
    if ((http === undefined && differs(known.http, httpPort)) || (peer === undefined && differs(known.peer, peerPort)))
      this.#warnOnce({ http: known.http, peer: known.peer }, atOtherPorts);
    await this.#remember([http ?? [], peer ?? []].flat());
    return { http: http ?? known.http, peer: peer ?? known.peer };
  }

  async #networkLocation(others: readonly MemberInfo[], reachable: readonly string[]): Promise<NetworkLocation> {
    const { role, httpHost, peerHost } = this.#parts.settings;
    const wasOwn = (address: string): boolean => role === 'auto' || this.#own.includes(address);
    const local = interfaceAddresses();
    if (isLoopback(peerHost) || ![httpHost, peerHost].some(isWildcard)) return { local, wasOwn, candidates: [], preferred: [] };
    const linked = others.filter(({ name }) => reachable.includes(name));
    // Host names are left out, because each look would ask the DNS.
    const hosts = linked.flatMap(({ peer }) => portAddressIn(peer)?.host ?? []).filter((host) => isIP(host) !== 0 && !isLoopback(host));
    const sources = await Promise.all(hosts.slice(0, maxRoutes).map((host) => sourceAddress(host)));
    const routed = sources.filter((source) => source !== undefined);
    // The first machine of `up` had to guess among its networks. Other nodes have the address that a person chose.
    return { local, wasOwn, candidates: [...routed, ...machineAddresses()], preferred: role === 'auto' ? routed : [] };
  }

  /** Comes before the announcement, so that the log never has an address of the node that the file lacks. */
  async #remember(addresses: readonly string[]): Promise<void> {
    if (addresses.every((address) => this.#own.includes(address))) return;
    const own = [...new Set([...addresses, ...this.#own])].slice(0, maxOwn);
    await writeDurably(join(this.#parts.dataDir, ownFile), `${own.join('\n')}\n`);
    this.#own = own;
  }

  #warnOnce(facts: Record<string, string>, message: string): void {
    if (!this.#warned.has(message)) this.#parts.logger.warn(facts, message);
    this.#warned.add(message);
  }
}
