import type * as z from 'zod';
import { gapsText } from '../../src/client/calls/pages.ts';
import { historySettingsAnswer } from '../../src/contract/history.ts';
import { lenient } from '../../src/contract/lenient.ts';
import { durationText } from '../cli/arguments.ts';
import { isInterruption } from '../cli/errors.ts';
import { type Session, wayTo } from '../cli/session.ts';
import type { Check } from './cluster-checks.ts';
import type { MemberView } from './member-view.ts';

export const historySettingsSchema = lenient(historySettingsAnswer);
type NodeHistory = z.infer<typeof historySettingsSchema>;

const patienceMs = 3000;

/** Asks a member about its history; undefined if it doesn't say. */
export async function historyAt(member: Pick<MemberView, 'http' | 'voter'>, session: Session): Promise<NodeHistory | undefined> {
  try {
    const http = wayTo(member, session).at(member.http, patienceMs);
    return historySettingsSchema.parse(await http.request('GET', '/v1/history/settings', { query: { consistency: 'local' } }));
  } catch (error) {
    if (isInterruption(error)) throw error;
    return undefined;
  }
}

/** The reason why a node keeps less than it should, and the remedy. */
export function lossAt({ keepMs, status }: NodeHistory): { readonly detail: string; readonly next: string } | undefined {
  const { node, trouble, cutAt, largestQueue } = status;
  if (trouble !== undefined) return { detail: `${node} can't write its history: ${trouble}`, next: 'check its disk and its log' };
  if (cutAt === undefined) return undefined;
  const writer = largestQueue === undefined ? '' : `; queue ${largestQueue} writes most`;
  return {
    detail: `${node} has no room for ${durationText(keepMs)} of history, and has deleted it up to ${cutAt}${writer}`,
    next: 'raise its history-bytes, lower `quorate history set --keep`, or keep less with `quorate queue set NAME --history failures`',
  };
}

/** Says that a node has replaced a damaged history, until a person deletes that. */
export function damageAt({ status: { node, movedAside = [], gaps } }: NodeHistory): ReturnType<typeof lossAt> {
  if (movedAside.length === 0) return undefined;
  const outcome = gaps.length === 0 ? 'no record is missing' : gapsText(gaps);
  return {
    detail: `${node} has found its history damaged, and has kept the old files as ${movedAside.join(', ')}; ${outcome}`,
    next: 'check its disk, then move those files out of its data directory (docs/operations.md#the-history)',
  };
}

/**
 * Gaps are named, but fail no check: a node copies what another has, and nothing brings back the rest. Damage fails it,
 * unless other nodes have made up for it.
 */
export async function historyChecks(views: readonly MemberView[], session: Session): Promise<readonly Check[]> {
  const asked = await Promise.all(views.filter(({ status }) => status !== undefined).map((view) => historyAt(view, session)));
  const nodes = asked.filter((node) => node !== undefined);
  const [first] = nodes;
  if (first === undefined) return [];
  const [loss] = nodes.flatMap(
    (node) => lossAt(node) ?? (nodes.length === 1 || node.status.gaps.length > 0 ? damageAt(node) : undefined) ?? [],
  );
  const gaps = nodes.flatMap(({ status }) => (status.gaps.length === 0 ? [] : `at ${status.node}, ${gapsText(status.gaps)}`));
  const detail = [
    `ended tasks are kept for ${durationText(first.keepMs)}`,
    ...gaps,
    ...nodes.flatMap((node) => damageAt(node)?.detail ?? []),
  ].join('; ');
  return [{ name: 'history', ok: loss === undefined, detail, next: 'see `quorate history status`', ...loss }];
}
