import { createIdentity, GossipHost, type GossipSettings, type Logger } from '../../src/index.ts';
import { pause } from '../cli/http.ts';
import { setFixedFlags } from '../node/optimiser.ts';
import { sharedMs } from './shared-clock.ts';

// A child process of `bench gossip` with some of the hosts. It takes orders from the parent over the IPC channel.

type Member = GossipHost['member'];

export type Order =
  | { readonly type: 'start'; readonly nodes: number; readonly settings: GossipSettings; readonly loss: number }
  /** Connects these hosts. */
  | { readonly type: 'meet'; readonly members: readonly Member[] }
  | { readonly type: 'write'; readonly host: number; readonly key: string; readonly valueBytes: number }
  /** Reports when a key arrived at each host, once `count` hosts have it or the time is over. */
  | { readonly type: 'arrivals'; readonly key: string; readonly count: number; readonly timeoutMs: number }
  /** Makes the first hosts of this process write at the given rate each. */
  | { readonly type: 'load'; readonly writers: number; readonly rate: number; readonly seconds: number; readonly valueBytes: number };

export interface Load {
  readonly written: number;
  readonly taken: number;
  readonly batches: number;
  readonly cpuSeconds: number;
  readonly seconds: number;
}

/** Answers to orders. Times are in milliseconds of a clock that all processes of the machine share. */
export interface Answers {
  readonly start: readonly Member[];
  readonly meet: undefined;
  readonly write: number;
  readonly arrivals: readonly number[];
  readonly load: Load;
}

export interface Numbered {
  readonly id: number;
  readonly order: Order;
}

/** Prefix of the keys of the load. Only the latency of other keys is measured. */
const loadPrefix = 'load-';
const linkTimeoutMs = 60_000;
const silent: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const hosts: GossipHost[] = [];

interface Arrivals {
  readonly times: number[];
  onArrival: () => void;
}

const arrivals = new Map<string, Arrivals>();

/** An update may arrive before the order to wait for it. */
function onChanged(keys: ReadonlySet<string>): void {
  for (const key of keys) {
    if (key.startsWith(loadPrefix)) continue;
    const arrived = arrivalsOf(key);
    arrived.times.push(sharedMs());
    arrived.onArrival();
  }
}

function arrivalsOf(key: string): Arrivals {
  return arrivals.getOrInsertComputed(key, () => ({ times: [], onArrival: () => {} }));
}

async function carryOut(order: Order): Promise<Answers[Order['type']]> {
  switch (order.type) {
    case 'start': {
      for (let i = 0; i < order.nodes; i++) {
        const { privateKeyBytes: privateKey } = await createIdentity();
        const { settings, loss: lossPercent } = order;
        hosts.push(await GossipHost.start({ clusterId: 'bench', privateKey, settings, logger: silent, lossPercent, onChanged }));
      }
      return hosts.map(({ member }) => member);
    }
    case 'meet':
      return await meet(order.members);
    case 'write':
      return write(order.host, order.key, order.valueBytes);
    case 'arrivals':
      return await waitFor(order);
    case 'load':
      return await load(order);
  }
}

async function meet(members: readonly Member[]): Promise<undefined> {
  const here = hosts.filter(({ id }) => members.some(({ nodeId }) => nodeId === id));
  // Daemons start at different times, and then share the connection that the later one dials.
  for (const host of here) host.meet(members.map((member) => ({ ...member, listenOnly: member.nodeId > host.id })));
  const endMs = sharedMs() + linkTimeoutMs;
  while (here.some(({ links }) => links < members.length - 1)) {
    if (sharedMs() > endMs) throw new Error(`the links of ${members.length} hosts did not come up in a minute`);
    await pause(5);
  }
  return undefined;
}

function write(host: number, key: string, valueBytes: number): number {
  const atMs = sharedMs();
  hosts[host]?.driver.write(key, new Uint8Array(valueBytes), { generation: 1, role: 'owner' });
  return atMs;
}

function waitFor({ key, count, timeoutMs }: Extract<Order, { readonly type: 'arrivals' }>): Promise<readonly number[]> {
  const arrived = arrivalsOf(key);
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      arrivals.delete(key);
      resolve(arrived.times);
    };
    const timer = setTimeout(end, timeoutMs);
    arrived.onArrival = () => {
      if (arrived.times.length >= count) end();
    };
    arrived.onArrival();
  });
}

async function load({ writers, rate, seconds, valueBytes }: Extract<Order, { readonly type: 'load' }>): Promise<Load> {
  const before = sums();
  const cpu = process.cpuUsage();
  const beganMs = sharedMs();
  let written = 0;
  for (let elapsedMs = 0; elapsedMs < seconds * 1000; elapsedMs = sharedMs() - beganMs) {
    const due = Math.floor((elapsedMs * rate) / 1000) * writers;
    for (; written < due; written++) write(written % writers, `${loadPrefix}${process.pid}-${written % (1000 * writers)}`, valueBytes);
    await pause(5);
  }
  const { user, system } = process.cpuUsage(cpu);
  const { updates, batches } = sums();
  return {
    written,
    taken: updates - before.updates,
    batches: batches - before.batches,
    cpuSeconds: (user + system) / 1e6,
    seconds: (sharedMs() - beganMs) / 1000,
  };
}

function sums(): { readonly updates: number; readonly batches: number } {
  let updates = 0;
  let batches = 0;
  for (const { driver } of hosts) {
    updates += driver.counters.updatesTaken + driver.counters.repaired;
    batches += driver.counters.batchesTaken;
  }
  return { updates, batches };
}

/** The parent may have ended meanwhile. */
const reply = (message: object): void => void process.send?.(message, () => {});

// The hosts run their code as a node would.
setFixedFlags();
process.on('message', ({ id, order }: Numbered) => {
  carryOut(order).then(
    (answer) => reply({ id, answer }),
    (error: unknown) => reply({ id, error: String(error) }),
  );
});
// Ends with the parent.
process.on('disconnect', () => process.exit());
