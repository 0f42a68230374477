import type { LandingItem, LandingOrder } from '../../contract/landing.ts';
import { QuorateError } from '../../core/errors.ts';
import { landingLimits } from '../../core/landing.ts';
import type { NodeService } from '../../node/service.ts';
import { isTerminal, type Task } from '../../tasks/task.ts';
import { findChange, type FoundChange } from '../changes/find-change.ts';
import { type Lineage, lineageOf, revisionOfTask, verdictOf } from '../changes/lineage.ts';
import { keptRunner } from '../races.ts';
import type { ReadBounds } from '../past/task-records.ts';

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
  return await itemOfLineage(node, id, await lineageOf(node, first, bounds), terms, bounds);
}

export async function itemOfLineage(
  node: NodeService,
  id: string,
  lineage: Lineage,
  terms: LandingTerms,
  bounds: ReadBounds,
): Promise<LandingItem> {
  const { newest, next } = lineage;
  const [first = newest] = lineage.versions;
  const after = await unlandedBefore(node, first, terms, bounds);
  return {
    id,
    task: (next ?? newest.task).id,
    ...itemStateOf(node, lineage, terms),
    change: newest.facts,
    roundsLeft: roundsLeftOf(lineage),
    after,
    answered: lineage.versions.flatMap(({ task }) => revisionOfTask(task)?.landing?.answers ?? []),
    pullRequest: pullRequestOf(lineage, terms.onto),
  };
}

/** A revision that a person has asked for begins a new count. */
export function roundsLeftOf({ versions }: Lineage): number {
  const since = versions.slice(versions.findLastIndex(({ task }) => revisionOfTask(task)?.landing === undefined) + 1);
  return Math.max(0, landingLimits.rounds - since.reduce((sum, { facts }) => sum + (facts.resolution?.rounds ?? 1), 0));
}

export const pullRequestOf = ({ versions }: Lineage, target: string): LandingItem['pullRequest'] =>
  versions.flatMap(({ landings }) => landings.find(({ onto }) => onto === target)?.pullRequest ?? []).at(-1);

export const wasVotedOn = ({ versions }: Lineage): boolean => versions.some(({ facts }) => facts.vote !== undefined);

export function itemStateOf(node: NodeService, lineage: Lineage, terms: LandingTerms): ItemState {
  const { newest, next } = lineage;
  const { id, onto: _onto, ...noted } = newest.landings.find(({ onto }) => onto === terms.onto) ?? { state: 'queued' as const };
  if (noted.state === 'merged') return noted;
  if (next !== undefined)
    return isTerminal(next.state) ? failedBy(next) : { state: 'revising', detail: newest.request?.reason?.split('\n')[0]?.slice(0, 200) };
  const url = pullRequestOf(lineage, terms.onto)?.url;
  if (verdictOf(node, newest) === 'rejected') return { state: 'rejected', detail: url && `close ${url} if it is open` };
  if (newest.task.state !== 'succeeded') return failedBy(newest.task);
  const detail = lackOfApproval(node, lineage, terms);
  if (detail !== undefined) return { state: 'unapproved', detail };
  // Another landing tries again what an earlier one has failed at.
  return id === terms.id ? noted : { state: 'queued' };
}

const failedBy = ({ id, state, error }: Task): ItemState => ({
  state: 'failed',
  detail: `task ${id} is ${state}${error === undefined ? '' : `: ${error}`}`.slice(0, landingLimits.detailLength),
});

/** Undefined if the newest version may land. */
function lackOfApproval(node: NodeService, lineage: Lineage, { acceptResolutions, pullRequest }: LandingTerms): string | undefined {
  const { newest, versions } = lineage;
  const { vote, resolution, files } = newest.facts;
  const verdict = verdictOf(node, newest);
  if (newest.gaps !== undefined) return 'a review may lie in a gap of the history';
  if (vote === undefined && wasVotedOn(lineage)) return 'a vote covers only its own commit, and this revision has none';
  if (verdict === 'approved') return undefined;
  if (vote !== undefined) return `the vote ${vote} has not approved it`;
  const approved = versions.findLastIndex(({ reviews }) => reviews.some((review) => review.verdict === 'approved'));
  const causes = versions.slice(approved + 1).map(({ task }) => revisionOfTask(task)?.landing?.cause);
  // The answer to a pull request's feedback is reviewed there, and so may go nowhere else.
  const isCovered = approved >= 0 && causes.every((cause) => cause !== undefined && (pullRequest || cause !== 'feedback'));
  if (!isCovered || verdict !== 'unreviewed') return `it is ${verdict.replace('_', ' ')}`;
  if (resolution === undefined) return pullRequest ? undefined : 'it is unreviewed';
  // A deleted or binary file has no markers, so a tool that does nothing would pass.
  if (resolution.untouched !== undefined) return 'its tool has left a conflicting file as it was, so it needs your approval';
  if (files === 0) return 'its resolution drops the whole change, so it needs your approval';
  return acceptResolutions ? undefined : 'its resolution is new code, and needs your approval';
}

async function unlandedBefore(node: NodeService, { task }: FoundChange, terms: LandingTerms, bounds: ReadBounds): Promise<string[]> {
  const ids: string[] = [];
  for (const id of (await rowOfChange(node, task, bounds)).extras?.after ?? []) {
    const found = await changeOrWhyNot(node, id, bounds);
    if (typeof found === 'string' || found.facts.files === 0 || found.task.state !== 'succeeded') continue;
    if (itemStateOf(node, await lineageOf(node, found, bounds), terms).state !== 'merged') ids.push(id);
  }
  return ids;
}

/** The task as its user has submitted it: for a runner, the race. */
export async function rowOfChange(node: NodeService, task: Task, bounds: ReadBounds): Promise<Task> {
  const parent = await keptRunner(node, task.extras?.parent?.id, bounds);
  return parent?.extras?.winner === task.id ? parent : task;
}
