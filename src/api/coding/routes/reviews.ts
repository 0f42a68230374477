import { type OpenChange, openChangesAnswer } from '../../../contract/coding/reviews.ts';
import { readQuery } from '../../../contract/requests/general.ts';
import { QuorateError } from '../../../core/errors.ts';
import { taskArgument } from '../../../core/ids.ts';
import { counted } from '../../../core/text.ts';
import type { WaitingItem } from '../../../node/work/waiting.ts';
import { gapsView } from '../../history-views.ts';
import { route, type Route } from '../../route.ts';
import type { FurtherWaiting } from '../../routes/waiting.ts';
import type { OpenChanges } from '../review-queue/open-changes.ts';

/** The list of the changes that are neither merged nor rejected. */
export const openChangesRoute = (changes: OpenChanges): Route =>
  route({
    method: 'GET',
    path: '/v1/changes',
    cell: 'listWaiting',
    needs: 'read',
    summary: 'The changes that have passed, and are neither merged nor rejected; of each only its newest revision',
    query: readQuery,
    answers: { 200: openChangesAnswer },
    handle: async (request) => {
      await request.read(request.query.consistency);
      const { gaps, ...list } = await changes.list(request);
      return { body: { ...list, gaps: gapsView(gaps) } };
    },
  });

/** The reviews and red targets that wait for a person. */
export function waitingReviews(changes: OpenChanges): FurtherWaiting {
  return async (request) => {
    // A node that has yet to copy the history still lists all else.
    const { items, isCut } = await changes.list(request).catch((error: unknown) => {
      if (!(error instanceof QuorateError)) throw error;
      return { items: [], isCut: true };
    });
    return { items: [...redTargetsOf(items), ...items.flatMap(reviewOf)], isCut };
  };
}

function reviewOf({ id, stage, queue, title, prompt, resolution, ...whole }: OpenChange): WaitingItem[] {
  if (stage !== 'unreviewed') return [];
  const { files, added, removed } = resolution ?? whole;
  const size = `${counted(files, 'file')}, +${added} -${removed}`;
  const detail = `${resolution === undefined ? 'its change' : `the resolution of ${resolution.of}`} waits for a review (${size})`;
  const next = `quorate task diff ${taskArgument(id)}`;
  const or = `quorate task review ${taskArgument(id)} --approve`;
  return [{ gate: 'review', task: id, queue, title, prompt, detail, next, or }];
}

/** One item stands for all changes of a landing. */
function redTargetsOf(changes: readonly OpenChange[]): Iterable<WaitingItem> {
  const items = new Map<string, WaitingItem>();
  for (const { stage, queue, landing } of changes) {
    if (stage !== 'landing' || landing?.state !== 'blocked') continue;
    const { id, onto, detail = `${onto} is red` } = landing;
    items.set(id, { gate: 'landing', task: id, queue, title: `Landing onto ${onto}`, detail });
  }
  return items.values();
}
