import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { hasEndedUnconfirmed } from '../../../contract/coding/landing-end.ts';
import type { LandingItem, LandingOrder, LandingRequest, startedLandingAnswer } from '../../../contract/coding/landing.ts';
import { familyOf, idInFamily, isSamePlace, mayBeSame } from '../../../contract/coding/repository.ts';
import { taskBody } from '../../../contract/requests/tasks.ts';
import type { ViewOf } from '../../../contract/view.ts';
import { defined } from '../../../core/assert.ts';
import { drawnId } from '../../../core/cell.ts';
import { failure, QuorateError } from '../../../core/errors.ts';
import { taskId } from '../../../core/ids.ts';
import { landingCapabilities, landingLimits, landingType } from '../../../core/landing.ts';
import { repositoryAmong, repositoryCapability } from '../../../core/source.ts';
import { withoutBuiltIn } from '../../../core/steps.ts';
import { counted } from '../../../core/text.ts';
import type { NodeService } from '../../../node/service.ts';
import { ownNeedsOf } from '../../../tasks/passing.ts';
import { idOfRow } from '../../../tasks/rows.ts';
import { isTerminal, type Task } from '../../../tasks/task.ts';
import { batchNamed } from '../../batches/batch-view.ts';
import { readRows } from '../../batches/read-rows.ts';
import { unfinishedTask } from '../../find-task.ts';
import { parsePart, resultOf, type RouteContext } from '../../route.ts';
import { sourceOfRequest } from '../../sources.ts';
import { sha256, submissionFor } from '../../submitting.ts';
import { findChange, type FoundChange, revisionOfTask } from '../changes/find-change.ts';
import { type Lineage, mergeOf, wholeLineageOf } from '../changes/lineage.ts';
import { verdictOf, voteObjectionTo } from '../changes/verdict.ts';
import { type SubmittedOrder, unfinishedLanding } from '../landing-orders.ts';
import { changeOrWhyNot, itemOfLineage, itemStateOf, landingItemOf, rowOfChange } from './items.ts';
import { wakeLanding } from './waking.ts';

interface Chosen {
  readonly first: FoundChange;
  readonly lineage: Lineage;
  readonly row: Task;
}

/** A landing is safe to repeat, so it may outlast many workers. */
const maxAttempts = 10;

/** The time for which a repeated request waits for a worker to find the merged changes in the target. */
const confirmationMs = 10_000;

/** Submits the landing of the approved changes, unless the same is under way. */
export async function startLanding(
  node: NodeService,
  { batch, tasks, ...terms }: LandingRequest,
  context: RouteContext,
): Promise<ViewOf<typeof startedLandingAnswer>> {
  const chosen = new Map<string, Chosen>();
  const skipped: { readonly id: string; readonly why: string }[] = [];
  for (const id of tasks ?? (await idsOfBatch(node, batch ?? '', context))) {
    const found = await (tasks === undefined ? changeOrWhyNot : findChange)(node, id, context);
    const lack = unfinishedTask(node, id) === undefined ? 'no change' : 'not finished';
    const choice = typeof found === 'string' ? lack : await choose(node, found, context);
    if (typeof choice !== 'string') chosen.set(choice.row.id, choice);
    else if (tasks === undefined) skipped.push({ id, why: choice });
    else throw new QuorateError(failure('wrong_state', `the change of task ${id} is not approved (${choice})`));
  }
  const order = { changes: [...chosen.keys()], ...terms };
  const all = [...chosen.values()];
  const isRepeat = all.every(({ lineage }) => itemStateOf(node, lineage, terms).state === 'merged');
  const mayRun = all.length > 0 && (!isRepeat || hasWorker(node, order, all, context, 'up'));
  const id = mayRun ? await submitLanding(node, order, all, context) : undefined;
  // Only git knows whether the target still has them: a person may have reset it.
  const ended = isRepeat && id !== undefined ? await endOf(node, id, context) : undefined;
  const items: LandingItem[] = [];
  for (const [change, { lineage }] of chosen)
    items.push(
      await (ended === undefined
        ? itemOfLineage(node, change, lineage, { ...terms, id }, context)
        : landingItemOf(node, change, { ...terms, id }, context)),
    );
  const isUnconfirmed =
    ended === undefined ? items.some(({ state }) => state === 'merged') : hasEndedUnconfirmed(ended.state, items, ended.error);
  return { id: ended?.state === 'succeeded' ? undefined : id, isUnconfirmed: isUnconfirmed || undefined, onto: terms.onto, items, skipped };
}

async function endOf(node: NodeService, id: string, { signal }: RouteContext): Promise<Task | undefined> {
  const task = await node.waitForTask(taskId(id), confirmationMs, signal);
  return task !== undefined && isTerminal(task.state) ? task : undefined;
}

/** @throws QuorateError if it has more rows than a landing may. */
export async function idsOfBatch(node: NodeService, id: string, context: RouteContext): Promise<string[]> {
  const batch = batchNamed(node, id);
  if (batch.submitted > landingLimits.changes)
    throw new QuorateError(failure('too_large', `a landing has at most ${landingLimits.changes} changes; name the tasks in parts`));
  const ids: string[] = [];
  while (ids.length < batch.submitted) {
    const { rows, last } = await readRows(node, batch, { after: ids.length, limit: Infinity }, context);
    for (let row = ids.length + 1; row <= last; row++) ids.push(rows.get(row)?.task.id ?? idOfRow(id, row));
  }
  return ids;
}

/** A change stays chosen while a landing has it revised. Otherwise this returns the verdict that keeps it out. */
async function choose(node: NodeService, found: FoundChange, context: RouteContext): Promise<Chosen | string> {
  const lineage = await wholeLineageOf(node, found, context);
  const { first, versions, newest, next } = lineage;
  if (versions.every(({ task }) => task.id !== found.task.id)) return 'set aside';
  const verdict = next === undefined ? verdictOf(node, newest) : 'being revised';
  const isReturned = (next === undefined ? newest.revises?.revision : revisionOfTask(next))?.landing !== undefined;
  if (verdict === 'approved' || mergeOf(newest) !== undefined || (isReturned && verdict !== 'rejected'))
    return { first, lineage, row: await rowOfChange(node, first.task, context) };
  const objection = next === undefined ? voteObjectionTo(node, newest) : undefined;
  return objection === undefined ? verdict.replace('_', ' ') : `its vote doesn't count: ${objection}`;
}

function hasWorker(node: NodeService, order: LandingOrder, chosen: readonly Chosen[], context: RouteContext, state?: 'up'): boolean {
  const all = needsOf(order, chosen, repositoryOf(node, chosen, context));
  const agents = node.state().registry.query({ all, any: [], none: [], swarm: chosen[0]?.row.swarm }, undefined);
  return [...agents].some((agent) => agent.state === (state ?? agent.state));
}

async function submitLanding(node: NodeService, order: LandingOrder, chosen: readonly Chosen[], context: RouteContext): Promise<string> {
  const { queue, swarm, priority } = defined(chosen[0], 'a landing has a change').row;
  const repository = repositoryOf(node, chosen, context);
  const key = `land ${familyOf(repository ?? '-')} ${order.onto.length <= 50 ? order.onto : sha256(order.onto).slice(0, 16)}`;
  const alike = landingsLike(node, order, { queue, extras: { key } }, repository);
  const same = alike.find(({ changes }) =>
    order.pullRequest ? order.changes.every((id) => changes.includes(id)) : isDeepStrictEqual(changes, order.changes),
  );
  if (same !== undefined) {
    await wakeLanding(node, same.id);
    return same.id;
  }
  // One landing follows all pull requests of a target, so that the forge is polled once.
  const joined = [...new Set([...alike.flatMap(({ changes }) => changes), ...order.changes])];
  const replaced = order.pullRequest && joined.length <= landingLimits.changes ? alike : [];
  const payload = replaced.length === 0 ? order : { ...order, changes: joined };
  const requires = needsOf(order, chosen, repository);
  if (order.pullRequest && !hasWorker(node, order, chosen, context))
    throw new QuorateError(
      failure('wrong_state', 'no worker can open these pull requests; start one with --push origin --forge github, or --forge gitea'),
    );
  const title = `Land ${counted(payload.changes.length, 'change')} onto ${order.onto}`.slice(0, 100);
  const id = newLandingId(node, 'land');
  const body = { id, type: landingType, payload, title, key, queue, swarm, priority, requires, maxAttempts };
  resultOf(await context.submit(submissionFor(node, parsePart(taskBody, body, 'the landing'), undefined)));
  for (const earlier of replaced) await context.submit({ op: 'CancelTask', task: taskId(earlier.id) });
  return id;
}

/** The unfinished landings of this repository, with this key and the same terms. */
function landingsLike(node: NodeService, order: LandingOrder, keyed: Pick<Task, 'queue' | 'extras'>, repository = ''): SubmittedOrder[] {
  return [...node.state().tasks.keys.lineOf(keyed)].flatMap(({ id, requires }) => {
    const other = mayBeSame(repositoryAmong(requires) ?? '', repository) ? unfinishedLanding(node, id) : undefined;
    const isAlike =
      other?.onto === order.onto && other.pullRequest === order.pullRequest && other.acceptResolutions === order.acceptResolutions;
    return isAlike ? other : [];
  });
}

export function newLandingId({ cells }: NodeService, verb: 'land' | 'prune'): string {
  const id = `${verb}-${randomBytes(5).toString('hex')}`;
  return cells === undefined ? id : drawnId(id, cells);
}

/** The id of the repository whose workers land the changes. @throws QuorateError if they are of several. */
function repositoryOf(node: NodeService, chosen: readonly Chosen[], { header }: RouteContext): string | undefined {
  const names = [...new Set(chosen.map(({ first }) => first.facts.repository))];
  if (names.some((one) => names.some((other) => !isSamePlace(one, other))))
    throw new QuorateError(
      failure('invalid_argument', `the changes are of several repositories (${names.join(', ')}); name the tasks of one`),
    );
  // A change of release 1.1.0 names none. Then the checkout in which the command runs counts.
  const [bound = sourceOfRequest(header)?.repository] = chosen.flatMap(({ first }) => repositoryAmong(first.task.requires) ?? []);
  if (bound === undefined) return undefined;
  const exact = idInFamily(bound, names[0] ?? '');
  const isServed = (repository: string): boolean =>
    [...node.state().registry.query({ all: [repositoryCapability({ repository })], any: [], none: [], swarm: undefined }, undefined)]
      .length > 0;
  // A worker of release 1.2.0 has only the id of the family.
  return exact !== familyOf(exact) && isServed(exact) ? exact : bound;
}

/** A landing goes to a worker like those that have made its changes: with a check if they had one, and so on. */
function needsOf({ pullRequest }: LandingOrder, chosen: readonly Chosen[], repository: string | undefined): string[] {
  const [needs = [], ...others] = chosen.map(({ row }) => withoutBuiltIn(ownNeedsOf(row)));
  const { check, push, forge } = landingCapabilities;
  return [
    ...needs.filter((need) => others.every((each) => each.includes(need))),
    ...(chosen.some(({ first }) => first.facts.check !== undefined) ? [check] : []),
    ...(chosen.some(({ first }) => first.facts.pushed === true) ? [push] : []),
    ...(pullRequest ? [forge] : []),
    ...(repository === undefined ? [] : [repositoryCapability({ repository })]),
  ];
}
