import { waitingAnswer } from '../../contract/answers/waiting.ts';
import { readQuery } from '../../contract/requests/general.ts';
import type { NodeService } from '../../node/service.ts';
import { stalledTasksOf } from '../../node/work/stalled-tasks.ts';
import { waitingIn, type WaitingItem } from '../../node/work/waiting.ts';
import { route, type Route, type RouteContext } from '../route.ts';

/** Lists what waits for a person in a product on top of the tasks. */
export type FurtherWaiting = (request: RouteContext) => Promise<{ readonly items: readonly WaitingItem[]; readonly isCut: boolean }>;

/** The list of all that waits for a person. */
export const waitingRoute = (node: NodeService, listFurther: FurtherWaiting): Route =>
  route({
    method: 'GET',
    path: '/v1/waiting',
    cell: 'listWaiting',
    needs: 'read',
    summary:
      'What waits for a person: pauses, empty budgets, outages, rests, stalled commands, approvals, questions, answers without agreement, failed predecessors, reviews and red targets',
    query: readQuery,
    answers: { 200: waitingAnswer },
    handle: async (request) => {
      await request.read(request.query.consistency);
      const further = await listFurther(request);
      const { items, isCut } = waitingIn(node.state(), node.logTs());
      const stalls = stalledTasksOf(node).map(({ item }) => item);
      return { body: { items: [...items, ...stalls, ...further.items], isCut: isCut || further.isCut } };
    },
  });
