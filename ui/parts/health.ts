import type { Reach, Status } from '../data/answers.ts';
import { listed, sentence } from '../words.ts';
import type { Tone } from './basics.tsx';

interface Health {
  readonly tone: Tone;
  readonly title: string;
  readonly detail: string;
}

/** The health of the cluster as this node sees it, the worst news first. */
export function healthOf({ node, state, rows }: Reach, { audit, disk, lost, removed }: Status): Health {
  const own = rows.find((row) => row.node === node);
  const leads = `${own?.leader} leads term ${own?.term}.`;
  const unheard = rows.filter((row) => row.node !== node && own?.hears.includes(row.node) === false).map((row) => row.node);
  const bad = (title: string, detail: string): Health => ({ tone: 'bad', title, detail });
  const warn = (title: string, detail: string): Health => ({ tone: 'warn', title, detail });
  const doctor = 'Run quorate doctor.';
  if (removed) return bad(`${node} is no longer a member.`, 'It learns nothing new. Open the dashboard of another node.');
  if (state === 'minority' || state === 'no_quorum')
    return bad(`${node} is cut off from the majority.`, 'It takes no writes, and this page may be out of date until the links are back.');
  if ((audit?.differing.length ?? 0) > 0) return bad('The states of the nodes differ.', doctor);
  if (disk.damage !== null) return bad(`The store of ${node} is damaged.`, `${sentence(disk.damage)} ${doctor}`);
  if (disk.isShort) return bad(`The disk of ${node} is nearly full.`, 'It refuses new data until there is room.');
  if (own?.leader === undefined) return warn('The nodes are electing a leader.', 'Writes wait until there is one.');
  if (lost !== null) return warn(`${node} has lost its ${lost}.`, `The other nodes repair it. ${leads}`);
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
