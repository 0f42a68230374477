import type { LandingItem, LandingNote, LandingOrder } from '../../../contract/coding/landing.ts';
import { QuorateError } from '../../../core/errors.ts';
import { landingLimits } from '../../../core/landing.ts';
import type { NodeService } from '../../../node/service.ts';
import { isTerminal, type Task } from '../../../tasks/task.ts';
import type { ReadBounds } from '../../past/task-records.ts';
import { keptRunner } from '../../races.ts';
import { findChange, type FoundChange } from '../changes/find-change.ts';
import { type Lineage, lineageOf, wholeLineageOf } from '../changes/lineage.ts';
import { verdictOf, voteObjectionTo } from '../changes/verdict.ts';

// Where a change stands in a landing. The node alone decides what may land, from the reviews and votes.

/** A landing's terms. It has no id before it is submitted. */
export type LandingTerms = Omit<LandingOrder, 'changes'> & { readonly id?: string | undefined };

type ItemState = Pick<LandingItem, 'state' | 'detail' | 'landedAs' | 'ownBranch'>;

/** The change of a task, or the reason why it has none. */
export const changeOrWhyNot = (node: NodeService, id: string, bounds: ReadBounds): Promise<FoundChange | string> =>
  findChange(node, id, bounds).catch((error: unknown) => {
    if (error instanceof QuorateError && ['not_found', 'unknown_task', 'wrong_state'].includes(error.code)) return error.failure.detail;
    throw error;
  });

export async function landingItemOf(node: NodeService, id: string, terms: LandingTerms, bounds: ReadBounds): Promise<LandingItem> {
  const first = await changeOrWhyNot(node, id, bounds);
  if (typeof first === 'string') return { id, task: id, state: 'failed', detail: first, roundsLeft: 0, after: [], answered: [] };
  return await itemOfLineage(node, id, await wholeLineageOf(node, first, bounds), terms, bounds);
}

export async function itemOfLineage(
  node: NodeService,
  id: string,
  lineage: Lineage,
  terms: LandingTerms,
  bounds: ReadBounds,
): Promise<LandingItem> {
  const { first, newest, next } = lineage;
  const after = await unlandedBefore(node, first, terms, bounds);
  const standing = itemStateOf(node, lineage, terms);
  return {
    id,
    task: (next ?? newest.task).id,
    ...standing,
    change: newest.facts,
    hasLanded: newest.hasLanded || undefined,
    mayBePushed: (!['queued', 'checking'].includes(standing.state) && noteOn(newest, terms.onto)?.state === 'checking') || undefined,
    roundsLeft: roundsLeftOf(lineage),
    after,
    answered: lineage.versions.flatMap(({ revises }) => revises?.revision.landing?.answers ?? []),
    pullRequest: pullRequestOf(lineage, terms.onto),
  };
}

/** A revision that a person has asked for begins a new count. */
export function roundsLeftOf({ versions }: Lineage): number {
  const since = versions.slice(versions.findLastIndex(({ revises }) => revises?.revision.landing === undefined) + 1);
  return Math.max(0, landingLimits.rounds - since.reduce((sum, { facts }) => sum + (facts.resolution?.rounds ?? 1), 0));
}

export const noteOn = ({ landings }: FoundChange, target: string): LandingNote | undefined => landings.find(({ onto }) => onto === target);

export const pullRequestOf = ({ versions }: Lineage, target: string): LandingItem['pullRequest'] =>
  versions.flatMap((version) => noteOn(version, target)?.pullRequest ?? []).at(-1);

export const wasVotedOn = ({ versions }: Lineage): boolean => versions.some(({ facts }) => facts.vote !== undefined);

export function itemStateOf(node: NodeService, lineage: Lineage, terms: LandingTerms): ItemState {
  const { id, onto: _onto, ...noted } = noteOn(lineage.newest, terms.onto) ?? { state: 'queued' as const };
  if (noted.state === 'merged') return noted;
  // Another landing tries again what an earlier one has failed at.
  const isOwn = id === terms.id;
  const hasLost = isOwn && noted.state === 'failed' && lineage.newest.hasLanded;
  return (hasLost ? undefined : obstacleOf(node, lineage, terms)) ?? (isOwn ? noted : { state: 'queued' });
}

/** Undefined if the newest version may land. No note of a landing's holder has a say in this. */
export function obstacleOf(node: NodeService, lineage: Lineage, terms: LandingTerms): ItemState | undefined {
  const { newest, next } = lineage;
  if (next !== undefined)
    return isTerminal(next.state) ? failedBy(next) : { state: 'revising', detail: newest.request?.reason?.split('\n')[0]?.slice(0, 200) };
  const url = pullRequestOf(lineage, terms.onto)?.url;
  if (verdictOf(node, newest) === 'rejected') return { state: 'rejected', detail: url && `close ${url} if it is open` };
  if (newest.task.state !== 'succeeded') return failedBy(newest.task);
  const objection = voteObjectionTo(node, newest);
  if (objection !== undefined) return { state: 'failed', detail: `its vote doesn't count: ${objection}` };
  const detail = lackOfApproval(node, lineage, terms);
  return detail === undefined ? undefined : { state: 'unapproved', detail };
}

const failedBy = ({ id, state, error }: Task): ItemState => ({
  state: 'failed',
  detail: `task ${id} is ${state}${error === undefined ? '' : `: ${error}`}`.slice(0, landingLimits.detailLength),
});

function lackOfApproval(node: NodeService, lineage: Lineage, { acceptResolutions, pullRequest }: LandingTerms): string | undefined {
  const { newest, versions } = lineage;
  const { vote, resolution, files } = newest.facts;
  const verdict = verdictOf(node, newest);
  if (newest.gaps !== undefined) return 'a review may lie in a gap of the history';
  if (vote === undefined && wasVotedOn(lineage)) return 'a vote covers only its own commit, and this revision has none';
  if (verdict === 'approved') return undefined;
  if (vote !== undefined) return `the vote ${vote} has not approved it`;
  const approved = versions.findLastIndex(({ reviews }) => reviews.some((review) => review.verdict === 'approved'));
  const causes = versions.slice(approved + 1).map(({ revises }) => revises?.revision.landing?.cause);
  // The answer to a pull request's feedback is reviewed there, and so may go nowhere else.
  const isCovered = approved >= 0 && causes.every((cause) => cause !== undefined && (pullRequest || cause !== 'feedback'));
  if (!isCovered || verdict !== 'unreviewed') return `it is ${verdict.replace('_', ' ')}`;
  if (resolution === undefined) return causes.at(-1) === 'feedback' ? undefined : 'it is unreviewed';
  // A deleted or binary file has no markers, so a tool that does nothing would pass.
  if (resolution.untouched !== undefined) return 'its tool has left a conflicting file as it was, so it needs your approval';
  if (files === 0) return 'its resolution drops the whole change, so it needs your approval';
  if (resolution.dropped !== undefined) return 'its resolution drops edits of this change or of a landed one, so it needs your approval';
  return acceptResolutions ? undefined : 'its resolution is new code, and needs your approval';
}

/** A predecessor that has changed no file passes its own base on, so its predecessors stand in for it. */
async function unlandedBefore(node: NodeService, { task }: FoundChange, terms: LandingTerms, bounds: ReadBounds): Promise<string[]> {
  const ids: string[] = [];
  const predecessors = new Set((await rowOfChange(node, task, bounds)).extras?.after);
  for (const id of predecessors) {
    const found = await changeOrWhyNot(node, id, bounds);
    if (typeof found === 'string' || found.task.state !== 'succeeded') continue;
    if (found.facts.files === 0) for (const earlier of found.task.extras?.after ?? []) predecessors.add(earlier);
    else if (itemStateOf(node, await lineageOf(node, found, bounds), terms).state !== 'merged') ids.push(id);
  }
  return ids;
}

/** The task as its user has submitted it: for a runner, the race. */
export async function rowOfChange(node: NodeService, task: Task, bounds: ReadBounds): Promise<Task> {
  const parent = await keptRunner(node, task.extras?.parent?.id, bounds);
  return parent?.extras?.winner === task.id ? parent : task;
}
