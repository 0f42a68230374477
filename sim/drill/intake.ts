import { Budgets } from '../../src/intake/budgets.ts';
import { FairQueue, FairTokens, type Waiting } from '../../src/intake/fair-queue.ts';
import { SharedCapacity, CapacityShare } from '../../src/intake/shared-capacity.ts';
import { hold } from '../violation.ts';
import type { StateDriver } from './state-driver.ts';

type Draws = Pick<StateDriver, 'below' | 'oneIn' | 'pick' | 'one'>;
type Item = Waiting<string> & { readonly token: string };

const steps = 500;
const senders = ['a', 'b', 'c'];
/** Sender `a` floods. */
const drawSender = (draws: Draws): string => (draws.oneIn(2) ? 'a' : draws.pick(senders));

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Floods the parts that give each sender a share. The floods of a world are too small to fill them. */
export function drillIntake(draws: Draws): void {
  drillRoom(draws);
  drillBudgets(draws);
  drillQueue(draws, new FairQueue(Infinity, Infinity), (token) => token);
  drillQueue(draws, new FairTokens(), (token) => (token === 'a' ? `a${draws.below(20)}` : token));
}

/** A sender may hold as much as is still free, over all its connections. Each may hold `minBytes` besides. */
function drillRoom(draws: Draws): void {
  const maxItems = 4 + draws.below(30);
  const maxBytes = 100 + draws.below(1000);
  const minBytes = draws.pick([0, 20]);
  const room = new SharedCapacity<string>(maxItems, maxBytes);
  const connect = (sender: string) => ({ sender, share: new CapacityShare(room, sender, minBytes), held: new Array<number>() });
  const connections = [...senders, 'a', 'a'].map(connect);
  for (let step = 0; step < steps; step++) {
    const connection = draws.pick(connections);
    const { sender, share, held } = connection;
    if (draws.oneIn(3)) {
      const leaves = draws.oneIn(8);
      if (leaves) connections.splice(connections.indexOf(connection), 1, connect(sender));
      if (leaves) share.leave();
      for (const bytes of held.splice(0, 1)) share.free(bytes);
      continue;
    }
    const counted = [...connections, ...connections.filter((each) => each.sender === sender)];
    const itemsLeft = maxItems - sum(counted.map((each) => each.held.length));
    const bytesLeft = maxBytes - sum(counted.map((each) => Math.max(0, sum(each.held) - minBytes)));
    const bytes = draws.below(60);
    const fits = sum(held) + bytes < minBytes || (itemsLeft > 0 && bytes <= bytesLeft);
    hold(share.take(bytes) === fits, 'rooms-are-shared', () => `${sender} ${fits ? 'is refused within' : 'gets more than'} its share`);
    if (fits) held.push(bytes);
  }
}

/**
 * A sender is served while it has spent less than a second's worth ahead of time, and is never more than two ahead.
 * Here a price is the milliseconds that it takes to earn.
 */
function drillBudgets(draws: Draws): void {
  let nowMs = 0;
  const budgets = new Budgets<string>({ monotonicMs: () => nowMs }, 1000);
  const paidOffMs = new Map<string, number>();
  for (let step = 0; step < steps; step++) {
    nowMs += draws.below(draws.oneIn(40) ? 5000 : 50);
    // Strangers make the node forget idle senders.
    if (draws.oneIn(200)) for (let at = 0; at < 1100; at++) budgets.admits(`${step} ${at}`);
    const sender = drawSender(draws);
    const price = draws.below(100);
    const later = draws.below(draws.oneIn(10) ? 3000 : 100);
    const aheadMs = Math.max(0, (paidOffMs.get(sender) ?? 0) - nowMs);
    const isServed = budgets.serve(sender, price, () => budgets.charge(later));
    hold(isServed === aheadMs < 1000, 'budgets-hold', () => `${sender} is ${aheadMs} ms ahead, and ${isServed ? 'served' : 'refused'}`);
    if (isServed) paidOffMs.set(sender, nowMs + Math.min(2000, aheadMs + price + later));
    // No sender pays for the node's own work.
    budgets.charge(later);
  }
}

/** Items leave once, in their sender's order. Tokens that wait get as many bytes, within two turns and two items. */
function drillQueue(
  draws: Draws,
  queue: Pick<FairTokens<string, Item>, 'add' | 'delete' | 'take'>,
  senderOf: (token: string) => string,
): void {
  const name = 'senders-take-turns';
  const largest = draws.pick([100, 40_000]);
  const bytesPerItem = 1024;
  const bytesPerTurn = 16 * 1024;
  const waiting = new Set<Item>();
  const pairs = senders.flatMap((a) => senders.filter((b) => b !== a).map((b) => ({ a, b, lead: 0 })));
  for (let step = 0; step < steps || waiting.size > 0; step++) {
    if (step < steps && !draws.oneIn(3)) {
      const token = drawSender(draws);
      const item = { token, from: senderOf(token), bytes: { length: draws.below(token === 'c' ? 100 : largest) } };
      waiting.add(item);
      queue.add(item);
      continue;
    }
    const withdrawn = draws.oneIn(10) ? draws.one(waiting) : undefined;
    if (withdrawn !== undefined && waiting.delete(withdrawn)) queue.delete(withdrawn);
    const all = [...waiting];
    const item = queue.take();
    const due = all.find(({ from }) => from === item?.from) ?? all[0];
    hold(item === due, name, () => `an item of ${(item ?? due)?.from} is lost, repeated or out of order`);
    if (item === undefined) continue;
    waiting.delete(item);
    const tokens = new Set(all.filter((each) => each !== item).map(({ token }) => token));
    for (const pair of pairs) {
      const { a, b } = pair;
      const gain = (Number(item.token === a) - Number(item.token === b)) * (bytesPerItem + item.bytes.length);
      pair.lead = tokens.has(a) && tokens.has(b) ? Math.max(0, pair.lead + gain) : 0;
      hold(pair.lead <= 2 * (bytesPerTurn + bytesPerItem + largest), name, () => `${a} is ${pair.lead} bytes ahead of ${b}`);
    }
  }
}
