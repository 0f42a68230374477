import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type LandingItem, type LandingOrder, landingOrderSchema, type LandingRequest } from '../../contract/landing.ts';
import { taskBody } from '../../contract/requests/tasks.ts';
import { defined } from '../../core/assert.ts';
import { drawnId } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { landingCapabilities, landingLimits, landingType } from '../../core/landing.ts';
import { jsonIn } from '../../core/parse-json.ts';
import { repositoryAmong, repositoryCapability } from '../../core/source.ts';
import { versionWith } from '../../core/state-rules.ts';
import { withoutBuiltIn } from '../../core/steps.ts';
import type { NodeService } from '../../node/service.ts';
import { upgradeNeeded } from '../../state/versions.ts';
import { ownNeedsOf } from '../../tasks/passing.ts';
import { idOfRow } from '../../tasks/rows.ts';
import type { Task } from '../../tasks/task.ts';
import { batchNamed } from '../batches/batch-view.ts';
import { readRows } from '../batches/read-rows.ts';
import { findChange, type FoundChange } from '../changes/find-change.ts';
import { firstVersionOf, type Lineage, lineageOf, mergeOf, revisionOfTask, verdictOf } from '../changes/lineage.ts';
import { unfinishedTask } from '../find-task.ts';
import { parsePart, resultOf, type RouteContext } from '../route.ts';
import { sourceOfRequest } from '../sources.ts';
import { sha256, submissionFor } from '../submitting.ts';
import { changeOrWhyNot, itemOfLineage, rowOfChange, itemStateOf } from './items.ts';
import { wakeLanding } from './waking.ts';

interface Chosen {
  readonly first: FoundChange;
  readonly lineage: Lineage;
  readonly row: Task;
}

/** A landing is safe to repeat, so it may outlast many workers. */
const maxAttempts = 10;

/** Submits the landing of the approved changes, unless the same is under way or all have landed. */
export async function startLanding(node: NodeService, { batch, tasks, ...terms }: LandingRequest, context: RouteContext): Promise<object> {
  const { version } = node.state();
  if (version < versionWith.landings) throw new QuorateError(upgradeNeeded('a landing', versionWith.landings, version));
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
  const isDone = [...chosen.values()].every(({ lineage }) => itemStateOf(node, lineage, terms).state === 'merged');
  const id = isDone ? undefined : await submitLanding(node, { changes: [...chosen.keys()], ...terms }, [...chosen.values()], context);
  const items: LandingItem[] = [];
  for (const [change, { lineage }] of chosen) items.push(await itemOfLineage(node, change, lineage, { ...terms, id }, context));
  return { id, onto: terms.onto, items, skipped };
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
  const first = await firstVersionOf(node, found, context);
  const lineage = await lineageOf(node, first, context);
  const { versions, newest, next } = lineage;
  if (versions.every(({ task }) => task.id !== found.task.id)) return 'set aside';
  const verdict = next === undefined ? verdictOf(node, newest) : 'being revised';
  const isReturned = (next !== undefined || newest !== first) && revisionOfTask(next ?? newest.task)?.landing !== undefined;
  const isChosen = verdict === 'approved' || mergeOf(newest) !== undefined || (isReturned && verdict !== 'rejected');
  return isChosen ? { first, lineage, row: await rowOfChange(node, first.task, context) } : verdict.replace('_', ' ');
}

async function submitLanding(node: NodeService, order: LandingOrder, chosen: readonly Chosen[], context: RouteContext): Promise<string> {
  const { queue, swarm, priority } = defined(chosen[0], 'a landing has a change').row;
  const repository = repositoryOf(chosen, context);
  const key = `land ${repository ?? '-'} ${order.onto.length <= 50 ? order.onto : sha256(order.onto).slice(0, 16)}`;
  const alike = landingsLike(node, order, { queue, extras: { key } });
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
  const requires = [...needsOf(order, chosen), ...(repository === undefined ? [] : [repositoryCapability({ repository })])];
  const [opener] = node.state().registry.query({ all: requires, any: [], none: [], swarm }, undefined);
  if (order.pullRequest && opener === undefined)
    throw new QuorateError(
      failure('wrong_state', 'no worker can open these pull requests; start one with --push origin --forge github, or --forge gitea'),
    );
  const title = `Land ${payload.changes.length} change${payload.changes.length === 1 ? '' : 's'} onto ${order.onto}`.slice(0, 100);
  const id = newLandingId(node, 'land');
  const body = { id, type: landingType, payload, title, key, queue, swarm, priority, requires, maxAttempts };
  resultOf(await context.submit(submissionFor(node, parsePart(taskBody, body, 'the landing'), undefined)));
  for (const earlier of replaced) await context.submit({ op: 'CancelTask', task: earlier.id });
  return id;
}

/** The unfinished landings with this key and the same terms. */
function landingsLike(node: NodeService, order: LandingOrder, keyed: Pick<Task, 'queue' | 'extras'>): (LandingOrder & Pick<Task, 'id'>)[] {
  return [...node.state().tasks.keys.lineOf(keyed)].flatMap(({ id, type, state, payload }) => {
    const other = type === landingType && state !== 'cancelling' ? landingOrderSchema.safeParse(jsonIn(payload)).data : undefined;
    const isAlike =
      other?.onto === order.onto && other.pullRequest === order.pullRequest && other.acceptResolutions === order.acceptResolutions;
    return isAlike ? { ...other, id } : [];
  });
}

export function newLandingId({ cells }: NodeService, verb: 'land' | 'prune'): string {
  const id = `${verb}-${randomBytes(5).toString('hex')}`;
  return cells === undefined ? id : drawnId(id, cells);
}

/** A change of release 1.1.0 names none. Then the checkout in which the command runs counts. */
function repositoryOf(chosen: readonly Chosen[], { header }: RouteContext): string | undefined {
  const named = [...new Set(chosen.flatMap(({ first }) => repositoryAmong(first.task.requires) ?? []))];
  if (named.length > 1)
    throw new QuorateError(
      failure('invalid_argument', `the changes are of several repositories (${named.join(', ')}); name the tasks of one`),
    );
  return named[0] ?? sourceOfRequest(header)?.repository;
}

/** A landing goes to a worker like those that have made its changes: with a check if they had one, and so on. */
function needsOf({ pullRequest }: LandingOrder, chosen: readonly Chosen[]): string[] {
  const [needs = [], ...others] = chosen.map(({ row }) => withoutBuiltIn(ownNeedsOf(row)));
  const { check, push, forge } = landingCapabilities;
  return [
    ...needs.filter((need) => others.every((each) => each.includes(need))),
    ...(chosen.some(({ first }) => first.facts.check !== undefined) ? [check] : []),
    ...(chosen.some(({ first }) => first.facts.pushed === true) ? [push] : []),
    ...(pullRequest ? [forge] : []),
  ];
}
