import { readQuery } from '../../contract/requests/general.ts';
import { taskParams } from '../../contract/requests/tasks.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { Timers } from '../../core/time.ts';
import { SharedCapacity, CapacityShare } from '../../intake/shared-capacity.ts';
import type { NodeService } from '../../node/service.ts';
import { firstIndexOf, type Task } from '../../tasks/task.ts';
import { findTask } from '../find-task.ts';
import { newestEnd } from '../follow/family.ts';
import { Follower } from '../follow/follower.ts';
import { endId, FollowPosition } from '../follow/position.ts';
import { type ReadBounds, TaskRecords } from '../past/task-records.ts';
import { route, type Route } from '../route.ts';

/** Limit of followers. Each makes up to five rounds a second while its tasks run. One token may have half. */
const maxFollowers = 2048;
/** Limit of the output that waits for all followers together, and what each may have besides. */
const maxUnsentBytes = 256 * 1024 * 1024;
const minUnsentBytes = 16 * 1024;

const overloaded = failure('overloaded', 'this node has too many followers of tasks; use another node, or retry later');
const contentType = 'text/event-stream';

export function followRoute(node: NodeService, timers: Pick<Timers, 'after'>): Route {
  const followers = new SharedCapacity<string | undefined>(maxFollowers, Infinity);
  const unsent = new SharedCapacity<string | undefined>(Infinity, maxUnsentBytes);
  return route({
    method: 'GET',
    path: '/v1/tasks/:id/follow',
    cell: 'byName',
    needs: 'read',
    summary: 'Server-sent events with the states, progress and output of a task and its descendants, until it ends',
    isStream: true,
    params: taskParams,
    query: readQuery,
    answers: { 200: contentType, 204: contentType },
    handle: async ({ params: { id }, query: { consistency }, header, by, check, read, signal, turn }) => {
      const lastId = header('last-event-id') ?? '';
      // This status keeps a browser's `EventSource` from connecting again.
      if (lastId === endId) return { status: 204, contentType, body: '' };
      const position = lastId === '' ? undefined : FollowPosition.parse(lastId);
      const bounds = { signal, by, turn };
      const catchUp = async (): Promise<void> => {
        await read(consistency);
        check();
      };
      await catchUp();
      const root = await rootOf(node, id, position, bounds);
      const share = new CapacityShare(unsent, by, minUnsentBytes);
      const hold = (bytes: number): (() => void) => {
        if (!share.take(bytes)) throw new QuorateError(overloaded);
        return () => share.free(bytes);
      };
      if (!followers.fits(by, 0)) throw new QuorateError(overloaded);
      const follower = new Follower({ node, timers, bounds, catchUp, hold }, root, position ?? new FollowPosition(firstIndexOf(root)));
      followers.add(by, 0);
      const onEnded = (): void => {
        follower.close();
        followers.free(by, 0);
        share.leave();
      };
      await follower.plan().catch((error: unknown) => {
        onEnded();
        throw error;
      });
      // The second header keeps nginx from holding events back.
      return { contentType, headers: { connection: 'close', 'x-accel-buffering': 'no' }, body: bytesOf(follower.events()), onEnded };
    },
  });
}

/** A follower that resumes goes on with its task, even if a later one has that id now. @throws QuorateError */
async function rootOf(node: NodeService, id: string, position: FollowPosition | undefined, bounds: ReadBounds): Promise<Task> {
  const { task } = await findTask(node, id, bounds);
  const isFollowed = (each: Task): boolean => position === undefined || firstIndexOf(each) === position.root;
  const root = isFollowed(task) ? task : await newestEnd(new TaskRecords(node, bounds), id, isFollowed);
  if (root === undefined) throw new QuorateError(failure('unknown_task', `the followed task ${id} is gone; another one has its id now`));
  return root;
}

/** A failure ends the stream. The follower resumes, and gets the failure as an answer if it lasts. */
async function* bytesOf(events: AsyncIterable<string>): AsyncGenerator<Uint8Array> {
  try {
    for await (const text of events) yield Buffer.from(text);
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
  }
}
