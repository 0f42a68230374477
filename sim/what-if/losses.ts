/** The fields of a node's record of a split that an import uses. Times are Unix milliseconds. */
export interface SeenSplit {
  readonly startMs: number;
  readonly endMs: number | null;
  readonly class: string;
  readonly sides: readonly (readonly string[])[];
  readonly happenings: readonly {
    readonly kind: string;
    readonly atMs: number;
    readonly node?: string | undefined;
    readonly peer?: string | undefined;
    readonly heard?: boolean | undefined;
    readonly silenceMs?: number | undefined;
    readonly closed?: boolean | undefined;
    readonly leader?: string | null | undefined;
    readonly term?: number | undefined;
  }[];
}

export interface Witness {
  readonly name: string;
  /** The start of its process, before which it remembers nothing. Infinity if its record is missing. */
  readonly sinceMs: number;
  readonly splits: readonly SeenSplit[];
}

/** A time in which frames of `from` didn't reach `to`. */
interface Loss {
  readonly from: string;
  readonly to: string;
  readonly fromMs: number;
  /** When `to` declared the link lost. */
  readonly noticedMs: number;
  toMs: number;
  readonly closed: boolean;
  readonly split: SeenSplit;
}

/** A fault that explains some losses. The groups are those of the scenario's step. */
export interface Fault {
  readonly kind: 'kill' | 'crash' | 'pause' | 'split' | 'cut';
  readonly groups: readonly (readonly string[])[];
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Explains the links that the nodes lost. A node that all others lost, and that noticed nothing itself, was down.
 * Other losses are cuts. Those that begin and end within `nearMs` of each other are one fault.
 *
 * @param endMs the end of the record, and of the losses that last.
 */
export function faultsIn(nodes: readonly Witness[], endMs: number, nearMs: number): readonly Fault[] {
  const byName = new Map(nodes.map((node) => [node.name, node]));
  const seen = nodes
    .flatMap((node) => lossesOf(node, endMs))
    .filter(({ from, to }) => byName.has(from) && from !== to)
    .toSorted((a, b) => a.noticedMs - b.noticedMs);
  const remembers = (name: string, atMs: number): boolean => (byName.get(name)?.sinceMs ?? Infinity) <= atMs;
  const downs: Fault[] = [];
  const isExplained = ({ from, fromMs }: Loss): boolean =>
    downs.some((down) => down.groups[0]?.[0] === from && fromMs > down.fromMs - nearMs && fromMs < down.toMs);
  for (const loss of seen) {
    const found = isExplained(loss) ? undefined : downOf(loss, seen, nodes);
    if (found !== undefined) downs.push(found);
  }
  const cuts = seen.filter((loss) => !isExplained(loss));
  // Links without a record are taken from the sides: all of one side have lost the others, and were lost by them.
  const unrecorded = cuts.flatMap((loss) => {
    const near = loss.split.sides.find((side) => side.includes(loss.to)) ?? [];
    const pairs = near.includes(loss.from) ? [] : near.flatMap((own) => [[loss.from, own] as const, [own, loss.from] as const]);
    return pairs
      .filter(([from, to]) => byName.has(from) && byName.has(to) && !remembers(to, loss.fromMs))
      .map(([from, to]) => ({ ...loss, from, to }));
  });
  return [...downs, ...together([...cuts, ...unrecorded], nearMs).flatMap(cutsOf)].toSorted((a, b) => a.fromMs - b.fromMs);
}

/** The links that a node lost itself. It learns of the others' links late, and not of all. */
function lossesOf({ name, splits }: Witness, endMs: number): readonly Loss[] {
  return splits.flatMap((split) => {
    const losses: Loss[] = [];
    const open = new Map<string, Loss>();
    for (const { kind, atMs, node, peer, heard, silenceMs = 0, closed = false } of split.happenings) {
      if (peer === undefined || (kind !== 'lost' && (kind !== 'edge' || node !== name))) continue;
      const known = open.get(peer);
      if (heard === true && known !== undefined) {
        known.toMs = atMs;
        open.delete(peer);
      } else if (heard !== true && known === undefined) {
        const loss = { from: peer, to: name, fromMs: atMs - silenceMs, noticedMs: atMs, toMs: split.endMs ?? endMs, closed, split };
        losses.push(loss);
        open.set(peer, loss);
      }
    }
    return losses;
  });
}

/** The fault of the lost node itself, if with this loss all others have lost it. */
function downOf({ from, fromMs, noticedMs, split }: Loss, all: readonly Loss[], nodes: readonly Witness[]): Fault | undefined {
  const current = all.filter((loss) => loss.noticedMs <= noticedMs && loss.toMs > noticedMs);
  const own = current.filter((loss) => loss.from === from);
  const toMs = Math.min(...own.map((loss) => loss.toMs));
  // Only the first half counts, because a node notices things when it returns.
  const isSilent = ({ name, splits }: Witness): boolean =>
    current.some((loss) => loss.from === name) &&
    !splits.some(({ happenings }) =>
      happenings.some(({ atMs }) => atMs > fromMs + (noticedMs - fromMs) / 2 && atMs < (noticedMs + toMs) / 2),
    );
  const lost = nodes.find(({ name }) => name === from);
  if (lost === undefined || !isSilent(lost)) return undefined;
  const witnesses = nodes.filter((node) => node.sinceMs <= fromMs && !isSilent(node));
  if (!witnesses.every(({ name }) => own.some(({ to }) => to === name))) return undefined;
  const isClosed = own.some(({ closed }) => closed);
  // A single witness can't speak for the others, but their rows have told it the kind of split.
  const isSingle = split.class === 'node-loss' && split.sides.some((side) => side.length === 1 && side.includes(from));
  if (nodes.filter(({ sinceMs }) => sinceMs < Infinity).length === 1 && !isClosed && !isSingle) return undefined;
  return { kind: lost.sinceMs <= fromMs ? 'pause' : isClosed ? 'kill' : 'crash', groups: [[from]], fromMs, toMs };
}

function together(losses: readonly Loss[], nearMs: number): readonly (readonly Loss[])[] {
  const groups: [Loss, ...Loss[]][] = [];
  for (const loss of losses.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const group = groups.findLast(
      ([{ fromMs, toMs }]) => loss.fromMs < Math.min(toMs, fromMs + nearMs) && Math.abs(loss.toMs - toMs) < nearMs,
    );
    if (group === undefined) groups.push([loss]);
    else group.push(loss);
  }
  return groups;
}

/** One cut for all nodes that lost the same receivers. Two opposite cuts are a split. */
function cutsOf(losses: readonly Loss[]): readonly Fault[] {
  const times = { fromMs: Math.min(...losses.map(({ fromMs }) => fromMs)), toMs: Math.min(...losses.map(({ toMs }) => toMs)) };
  const cuts = new Map<string, { readonly from: string[]; readonly to: readonly string[] }>();
  for (const from of new Set(losses.map((loss) => loss.from).toSorted())) {
    const to = [...new Set(losses.filter((loss) => loss.from === from).map((loss) => loss.to))].toSorted();
    cuts.set(to.join(), { from: [...(cuts.get(to.join())?.from ?? []), from], to });
  }
  return [...cuts.values()].flatMap(({ from, to }): Fault[] => {
    const isSplit = cuts.get(from.join())?.from.join() === to.join();
    return isSplit && from.join() > to.join() ? [] : [{ kind: isSplit ? 'split' : 'cut', groups: [from, to], ...times }];
  });
}
