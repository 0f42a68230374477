import { hash } from 'node:crypto';
import * as z from 'zod';
import { failedWith } from '../../client/answers.ts';
import { FatalTaskError } from '../../client/index.ts';
import { isFinal, shortfallOf } from '../../contract/coding/landing-end.ts';
import { type LandingItem, type LandingOrder, landingOrderSchema, pruneOrderSchema } from '../../contract/coding/landing.ts';
import type { Environment } from '../../core/environment.ts';
import { messageOf } from '../../core/errors.ts';
import { cloneCapability, landingCapabilities, wakeSignal } from '../../core/landing.ts';
import { stepLimits } from '../../core/steps.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { thisMachine } from '../../process/machine.ts';
import { changeEnv } from '../change/flag-command.ts';
import type { ChangeParts } from '../change/options.ts';
import { withPort } from '../change/ports.ts';
import { errorOfAttempt, unlessPaused } from '../change/run-step.ts';
import { LandingGate } from './gate.ts';
import { LandingLink } from './landing-link.ts';
import { MergeQueue } from './merge-queue.ts';
import { NoteReconciler } from './note-reconciler.ts';
import { OwnTarget } from './own-target.ts';
import { pruneChanges } from './prune.ts';
import { PullRequests } from './pull-requests.ts';
import { repeatedCheck } from './repeated-check.ts';
import { type LandingTarget, remoteTarget } from './target.ts';
import type { LandingWay } from './way.ts';

// `quorate land` (docs/guide/landing.md). A landing makes passes over its changes, and waits between them without a
// slot, because their resolutions may need the same worker.

export function landingCapabilitiesOf({ options, repository }: ChangeParts, env: Environment): string[] {
  const flags = (['check', 'push', 'forge'] as const).filter((flag) => options[flag] !== undefined);
  const clone = hash('sha256', JSON.stringify([thisMachine(env), repository.gitFolder])).slice(0, 12);
  return [landingCapabilities.any, cloneCapability(clone), ...flags.map((flag) => landingCapabilities[flag])];
}

/** Returns the task's result. */
export async function runLandingTask(parts: ChangeParts, execution: Execution): Promise<unknown> {
  const { payload } = execution.task;
  // No tool runs, so the task must not cost its queue's reserve.
  execution.task.usage({});
  try {
    const pruning = pruneOrderSchema.safeParse(payload).data;
    if (pruning !== undefined) return { pruned: await pruneChanges(parts.repository, execution, pruning) };
    const { data: order, error } = landingOrderSchema.safeParse(payload);
    if (order === undefined) throw new FatalTaskError(`the payload is no landing: ${z.prettifyError(error)}`);
    return await withPort((port) => land(order, parts, { ...execution, env: changeEnv(execution.env, port) }));
  } catch (error) {
    throw failedWith(error, 'forbidden')
      ? new FatalTaskError(`this worker can't land: ${messageOf(error)}`)
      : errorOfAttempt(execution, error);
  }
}

/** The checkpoint of a landing. Losing it costs only time. */
const memorySchema = z.object({
  waits: z.int().default(0),
  /** The states of the changes after the last pass, and since when they are so. */
  states: z.string().optional(),
  sinceMs: z.number().default(0),
  /** The number of merged changes at the last pruning. */
  pruned: z.int().default(0),
  ofWay: z.unknown().optional(),
});

/** The pause between two passes is a fifth of the time in which nothing has changed, within these bounds. */
const pauseMs = { least: 1000, whileRevising: 30_000, most: 300_000 };

async function land(order: LandingOrder, parts: ChangeParts, execution: Execution): Promise<unknown> {
  const { context } = execution;
  const { repository } = parts;
  const link = new LandingLink(execution);
  const target: LandingTarget =
    repository.target === undefined
      ? new OwnTarget(repository, order.onto, (commit, base) => repeatedCheck(parts, execution, commit, base))
      : remoteTarget(repository, repository.target, order.onto);
  const reconciler = new NoteReconciler(execution.task.id, repository, link, target);
  const run = { parts, execution, order, link, target, reconciler, gate: new LandingGate(repository, execution, link) };
  const way: LandingWay = order.pullRequest ? new PullRequests(run) : new MergeQueue(run);
  let memory = memorySchema.parse(context.saved ?? {});
  for (;;) {
    const before = await reconciler.run(await link.items());
    const { memory: ofWay, restMs = pauseMs.least } = await way.pass(before, memory.ofWay);
    const items = await reconciler.run(await link.items());
    if (target.refusal !== undefined) throw new FatalTaskError(target.refusal);
    const merged = items.filter(({ state }) => state === 'merged');
    if (merged.length > memory.pruned) await pruneMerged(merged, parts, execution, link);
    if (merged.length === items.length)
      return { onto: order.onto, merged: Object.fromEntries(merged.map(({ id, landedAs }) => [id, landedAs])) };
    if (items.every((item) => isFinal(item))) throw new FatalTaskError(shortfallOf(items));
    if (memory.waits >= stepLimits.steps) throw new FatalTaskError('the landing has waited for too long; repeat `quorate land` to go on');
    const states = hash('sha256', items.map(({ task, state }) => `${task} ${state}`).join());
    const sinceMs = states === memory.states ? memory.sinceMs : Date.now();
    memory = { waits: memory.waits + 1, states, sinceMs, pruned: merged.length, ofWay };
    await unlessPaused(execution, () => context.save(memory));
    const mostMs = items.some(({ state }) => state === 'revising') ? pauseMs.whileRevising : pauseMs.most;
    const timeout = Math.round(Math.max(restMs, Math.min(mostMs, (Date.now() - sinceMs) / 5)));
    await unlessPaused(execution, () => context.waitFor(`pause-${memory.waits}`, wakeSignal, { timeout }));
  }
}

/** The changes have landed even if this fails. */
async function pruneMerged(
  merged: readonly LandingItem[],
  { repository }: ChangeParts,
  execution: Execution,
  link: LandingLink,
): Promise<void> {
  const noteFailure = (error: unknown): void => execution.note(`some refs stay until \`quorate land --prune\`: ${messageOf(error)}`);
  await pruneChanges(repository, execution, { prune: 'merged', changes: merged.map(({ id }) => id) }).catch(noteFailure);
  await link.pruneOtherClones().catch(noteFailure);
}
