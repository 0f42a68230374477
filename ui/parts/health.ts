import type { Reach, Status } from '../data/answers.ts';
import { listed, sentence } from '../words.ts';
import type { Tone } from './basics.tsx';

interface Health {
  readonly tone: Tone;
  readonly title: string;
  readonly detail: string;
}

/** Says why a node takes no writes, if a split is the reason. */
export function lossOfMajority({ node, state }: Reach): Omit<Health, 'tone'> | undefined {
  if (state === 'no_quorum')
    return { title: 'No side of the split has a majority.', detail: 'No node takes writes until links or nodes are back.' };
  if (state !== 'minority') return undefined;
  const detail = 'It takes no writes. If the other nodes run, they go on without it, and this page is out of date.';
  return { title: `${node} is cut off from the majority.`, detail };
}

/** The health of the cluster as this node sees it, the worst news first. */
export function healthOf(seen: Reach, { audit, disk, lost, removed, logChain, isCatchingUp, isDraining }: Status): Health {
  const { node, state, rows, raftOk } = seen;
  const own = rows.find((row) => row.node === node);
  const leads = `${own?.leader} leads term ${own?.term}.`;
  const unheard = rows.filter((row) => row.node !== node && own?.hears.includes(row.node) === false).map((row) => row.node);
  const bad = (title: string, detail: string): Health => ({ tone: 'bad', title, detail });
  const warn = (title: string, detail: string): Health => ({ tone: 'warn', title, detail });
  const doctor = 'Run quorate doctor.';
  if (removed) return bad(`${node} is no longer a member.`, 'It learns nothing new. Open the dashboard of another node.');
  const loss = lossOfMajority(seen);
  if (loss !== undefined) return { tone: 'bad', ...loss };
  if (logChain.divergence !== null) return bad('The logs of the nodes differ.', doctor);
  if ((audit?.differing.length ?? 0) > 0) return bad('The states of the nodes differ.', doctor);
  if (disk.damage !== null) return bad(`The store of ${node} is damaged.`, `${sentence(disk.damage)} ${doctor}`);
  if (disk.isHung === true) return bad(`The disk of ${node} does not answer.`, 'It refuses requests until the disk is back.');
  if (disk.isShort) return bad(`The disk of ${node} is nearly full.`, 'It refuses new data until there is room.');
  if (!raftOk) return warn(`${node} hears no majority.`, 'Writes wait until it does.');
  if (own?.leader === undefined) return warn('The nodes are electing a leader.', 'Writes wait until there is one.');
  if (lost !== null) return warn(`${node} has lost its ${lost}.`, `The other nodes repair it. ${leads}`);
  if (isDraining === true) return warn(`${node} is about to stop.`, `Open the dashboard of another node. ${leads}`);
  if (isCatchingUp === true) return warn(`${node} is catching up.`, `This page may be out of date. ${leads}`);
  if (unheard.length > 0) return warn(`${node} does not hear ${listed(unheard)}.`, `A majority is connected, so work goes on. ${leads}`);
  if (state === 'healing') return { tone: 'busy', title: 'The links are back.', detail: `The nodes are catching up. ${leads}` };
  if (rows.some((row) => row.fresh && rows.some((peer) => peer !== row && !row.hears.includes(peer.node))))
    return warn('Some nodes do not hear each other.', `Work goes on. ${leads}`);
  return {
    tone: 'good',
    title: 'The cluster is healthy.',
    detail: rows.length === 1 ? `It has one node: ${leads}` : `All ${rows.length} nodes hear each other, and ${leads}`,
  };
}
