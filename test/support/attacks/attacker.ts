import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Lie, VotingLiar } from '../../../sim/attacks/liar.ts';
import { raftFrame } from '../../../sim/attacks/lies.ts';
import { StatusLies } from '../../../sim/attacks/status-lies.ts';
import { Authenticator } from '../../../src/byzantine/channel/authenticator.ts';
import { encodeRecord, type FrameRecord, packRecords } from '../../../src/byzantine/channel/records.ts';
import { genesisConfiguration } from '../../../src/byzantine/configuration.ts';
import type { EpochConfiguration } from '../../../src/byzantine/epoch.ts';
import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import { createAgreementKey, nodeHashes, verifySignature } from '../../../src/crypto/node.ts';
import { clusterTag, type Genesis } from '../../../src/node/members/genesis.ts';
import { joinRequest, readJoinToken } from '../../../src/node/members/join-token.ts';
import type { Position, RaftMessage } from '../../../src/raft/messages.ts';
import { type NodeKeys, nodeKeys } from '../../../src/replica/audit/log-head.ts';
import { createIdentity, type Identity, loadIdentity } from '../../../src/transport/identity.ts';
import { type PeerTransport, startLibp2pTransport } from '../../../src/transport/libp2p-transport.ts';
import { Flaw } from '../../../src/state/field.ts';
import { isVoteFrame } from '../../../src/voting/vote-links.ts';
import { decodeEntry } from '../../../src/wire/commands.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import { isGossipFrame } from '../../../src/wire/gossip.ts';
import { isPartitionFrame } from '../../../src/wire/partition.ts';
import { json, post, until } from '../polling.ts';
import { servedCommand } from '../processes/executable.ts';
import { freePorts } from '../processes/ports.ts';
import type { ProcessCluster } from '../processes/process-cluster.ts';

type Nodes = Pick<ProcessCluster, 'directory' | 'endpoints'>;

interface Seat {
  readonly identity: Identity;
  readonly port: number;
  readonly genesis: Genesis;
  readonly members: readonly { readonly nodeId: string; readonly peer: string }[];
}

/** A member's key in the wrong hands. It speaks to real nodes over their own links, and says whatever it is told to. */
export class Attacker implements VotingLiar {
  readonly identity: Identity;
  readonly id: NodeId;
  readonly clusterId: string;
  readonly clusterTag: number;
  /** The other members. */
  readonly others: readonly NodeId[];
  /** The voters at the founding, as votes have them. */
  readonly voters: EpochConfiguration;
  readonly keys: NodeKeys;
  readonly random = new SeededRandom(process.pid);
  readonly most = Infinity;
  leader: NodeId | undefined;
  /** Another attacker, whose lies this one doesn't believe. */
  accomplice: NodeId | undefined;
  /** While set, it answers frames of gossip and adverts with lies that it makes of them. */
  isTwisting = false;
  /** Number of these lies. */
  twisted = 0;
  /** The newest term and the end of the log, as far as leaders have told it. */
  term = 0;
  end: Position = { index: 0, term: 0 };
  /** Sessions of clients that it has read in the log, the newest ones. */
  readonly sessions = new Set<number>();
  /** To all members together. */
  sentBytes = 0;
  #transport: PeerTransport | undefined;
  #pings: NodeJS.Timeout | undefined;
  readonly #authenticator: Authenticator | undefined;
  readonly #status: StatusLies;

  private constructor({ identity, genesis, members }: Seat) {
    const { nodeId: self, privateKey } = identity;
    this.identity = identity;
    this.id = self;
    this.keys = nodeKeys(privateKey.raw.slice(0, 32));
    this.clusterId = genesis.clusterId;
    this.clusterTag = clusterTag(genesis.clusterId);
    this.others = members.flatMap((member) => (member.nodeId === self ? [] : nodeId(member.nodeId)));
    this.#status = new StatusLies(this);
    const founders = genesis.members.map((member) => member.nodeId);
    this.voters = genesisConfiguration(genesis.clusterId, founders);
    // Above all numbers that the honest process had.
    const generation = Math.floor(Date.now() / 1000) + 3600;
    if (founders.includes(self))
      this.#authenticator = new Authenticator({
        hashes: nodeHashes,
        verify: verifySignature,
        sign: this.keys.sign,
        configuration: this.voters,
        self: this.voters.members.findIndex((member) => member.nodeId === self),
        ownKey: { key: createAgreementKey(), generation },
        boot: generation,
      });
  }

  /** Stops a node, and goes on with its key and at its address. */
  static async corrupt(cluster: ProcessCluster, node: number): Promise<Attacker> {
    await cluster.dev('kill', node);
    return Attacker.inPlaceOf(cluster, node);
  }

  static async inPlaceOf(cluster: Nodes, node: number): Promise<Attacker> {
    const { genesis, members } = await membership(cluster, node);
    const key = readFileSync(join(cluster.directory, `node-${node}`, 'key'), 'utf8');
    const identity = loadIdentity(Buffer.from(key, 'base64'));
    const port = Number(
      members
        .find((member) => member.nodeId === identity.nodeId)
        ?.peer.split(':')
        .at(-1),
    );
    return Attacker.#start({ identity, port, genesis, members });
  }

  /** Joins as a learner, for which it needs a token and nobody's vote. */
  static async join(cluster: ProcessCluster, name: string): Promise<Attacker> {
    const [member = ''] = cluster.endpoints;
    const token = readJoinToken((await servedCommand('--endpoints', member, 'member', 'token')).stdout.trim());
    if (token === undefined) throw new Error('there is no token');
    const identity = loadIdentity((await createIdentity()).privateKeyBytes);
    const port = await freePorts(2);
    const where = { name, http: `http://127.0.0.1:${port + 1}`, peer: `127.0.0.1:${port}`, role: 'learner' };
    await until('the attacker to join', async () => {
      const answer = await post(`${member}/v1/members/join`, joinRequest(token, identity, where));
      return answer?.['genesis'] === undefined ? undefined : true;
    });
    return Attacker.#start({ identity, port, ...(await membership(cluster, 1)) });
  }

  static async #start(seat: Seat): Promise<Attacker> {
    const attacker = new Attacker(seat);
    const { identity, port, genesis, members } = seat;
    const transport = await startLibp2pTransport({
      privateKey: identity.privateKey,
      listen: { host: '127.0.0.1', port },
      clusterId: genesis.clusterId,
      members: members.map((member) => {
        const [host = '', peerPort] = member.peer.split(':');
        return { nodeId: nodeId(member.nodeId), host, port: Number(peerPort) };
      }),
      handlers: { onFrame: (from, frame) => attacker.#hear(from, frame), onLink: () => {} },
      logger: silentLogger,
    });
    attacker.#transport = transport;
    // A member that is silent would be dialled again and again.
    attacker.#pings = setInterval(() => attacker.send(encodeFrame(attacker.clusterTag, { kind: 'ping' })), 100);
    await until('links to all nodes', () => ([...transport.links().values()].every(Boolean) ? true : undefined));
    return attacker;
  }

  get unixMs(): number {
    return Date.now();
  }

  tell(lie: Lie<VotingLiar>, round = 0): void {
    for (const frame of lie(this, round)) this.send(frame);
  }

  /** Sends a frame to all members, or to one. */
  send(frame: Uint8Array, to: readonly NodeId[] = this.others): void {
    for (const node of to) this.#transport?.send(node, frame);
    this.sentBytes += frame.length * to.length;
  }

  raft(...messages: readonly RaftMessage[]): void {
    this.send(raftFrame(this, messages));
  }

  /** Speaks in votes, with valid MACs. Only a voter can; a learner stays silent. */
  vote(...records: readonly FrameRecord[]): void {
    const authenticator = this.#authenticator;
    if (authenticator === undefined) return;
    this.send(authenticator.announcement());
    for (const payload of packRecords(records.map(encodeRecord)))
      for (const [member, { nodeId: to }] of this.voters.members.entries()) {
        const frame = to === this.identity.nodeId ? undefined : authenticator.seal(member, payload);
        if (frame !== undefined) this.send(frame, [to]);
      }
  }

  /** Connects again. The frames that it has sent, and that the others have not read yet, are lost. */
  reconnect(): void {
    for (const node of this.others) this.#transport?.dropLink(node);
  }

  async stop(): Promise<void> {
    clearInterval(this.#pings);
    await this.#transport?.stop();
  }

  #hear(from: NodeId, bytes: Uint8Array): void {
    if (from === this.accomplice) return;
    if (isVoteFrame(bytes)) {
      this.#authenticator?.learn(bytes, performance.now());
      return;
    }
    if (this.isTwisting) this.#twist(bytes);
    const frame = decodeFrame(this.clusterTag, bytes);
    if (typeof frame === 'string' || frame.kind !== 'raft') return;
    for (const message of frame.messages) {
      this.term = Math.max(this.term, message.term);
      if (message.type !== 'AppendEntries') continue;
      this.leader = from;
      this.end = message.entries.at(-1) ?? { index: message.prevLogIndex, term: message.prevLogTerm };
      for (const { kind, data } of message.entries) if (kind === 'command') this.#learnSessions(data);
    }
  }

  #twist(bytes: Uint8Array): void {
    const members = [this.id, ...this.others];
    const lies = isGossipFrame(bytes)
      ? this.#status.aboutGossip(members, bytes)
      : isPartitionFrame(bytes)
        ? this.#status.aboutAdverts(members, bytes, false)
        : [];
    for (const lie of lies) this.send(lie);
    this.twisted += lies.length;
  }

  #learnSessions(entry: Uint8Array): void {
    for (const command of decodeEntry(entry)?.commands ?? []) {
      if (command instanceof Flaw || command.session === 0) continue;
      this.sessions.delete(command.session);
      this.sessions.add(command.session);
    }
    for (const session of this.sessions) if (this.sessions.size > 100) this.sessions.delete(session);
  }
}

/** Genesis and members of a running cluster, by another member than this node. */
async function membership(cluster: Nodes, node: number): Promise<Pick<Seat, 'genesis' | 'members'>> {
  const genesis = JSON.parse(readFileSync(join(cluster.directory, 'genesis.json'), 'utf8')) as Genesis;
  const members = await until('the members', async () => {
    const status = await json(`${cluster.endpoints[node % cluster.endpoints.length]}/v1/status`);
    return status?.['members'] as Seat['members'] | undefined;
  });
  return { genesis, members };
}
