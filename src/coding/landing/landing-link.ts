import { isDeepStrictEqual } from 'node:util';
import { failedWith } from '../../client/answers.ts';
import type { TaskRecord, WorkerTask } from '../../client/index.ts';
import { shortenedText } from '../../client/worker/outcome.ts';
import {
  fateAnswer,
  landingAnswer,
  type LandingItem,
  type LandingProgress,
  mayLand,
  type ReadyItem,
  type ReturnRequest,
} from '../../contract/coding/landing.ts';
import { type ChangeAnswer, changeAnswer } from '../../contract/coding/reviews.ts';
import { renderTemplate } from '../../contract/template.ts';
import { messageOf } from '../../core/errors.ts';
import { landingLimits } from '../../core/landing.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { maxReviewLength } from '../../state/bounds.ts';

/** The calls of a landing's holder to the cluster. */
export class LandingLink {
  readonly #execution: Execution;

  constructor(execution: Execution) {
    this.#execution = execution;
  }

  /** In the order in which they land. */
  async items(change?: string): Promise<readonly LandingItem[]> {
    const { host, task, ended } = this.#execution;
    return landingAnswer.parse(await host.client.landings.read(task.id, 'landing', { change }, ended)).items;
  }

  /** The item as it is now, if the same commit may still land. A person may reject it at any time. */
  async confirmed({ id, change }: ReadyItem): Promise<ReadyItem | undefined> {
    return (await this.items(id)).filter(mayLand).find((item) => item.change.commit === change.commit);
  }

  /** The change of a task, as reviewers get it. */
  async change(task: string): Promise<ChangeAnswer> {
    const { host, ended } = this.#execution;
    return changeAnswer.parse(await host.client.landings.read(task, 'change', {}, ended));
  }

  /** The commits of a change and of its revisions. */
  async versions(task: string): Promise<readonly string[]> {
    const { host, ended } = this.#execution;
    return fateAnswer.parse(await host.client.landings.read(task, 'change/fate', {}, ended)).commits;
  }

  /** Undefined if its bytes don't have the hash that its uploader has named. Reviewers can't read it either then. */
  file(task: string, name: string): Promise<Uint8Array | undefined> {
    const { host, ended: signal } = this.#execution;
    return host.client.tasks.file(task, name, { signal }).catch((error: unknown) => {
      if (!failedWith(error, 'not_found')) throw error;
      return undefined;
    });
  }

  task(id: string): Promise<TaskRecord> {
    const { host, ended: signal } = this.#execution;
    return host.client.tasks.get(id, { signal });
  }

  /** The words of a task's submitter, as the task's tool has got them. */
  async submitted(id: string): Promise<Pick<WorkerTask, 'type' | 'payload' | 'prompt'>> {
    const { type, payload, prompt } = await this.task(id);
    return { type, payload, ...(prompt !== undefined && { prompt: renderTemplate(prompt, payload) }) };
  }

  /** Records the progress, unless the item has it already. */
  async report(item: ReadyItem, { detail: whole, ...progress }: LandingProgress): Promise<void> {
    const detail = whole && shortenedText(whole, landingLimits.detailLength);
    if (
      item.state === progress.state &&
      item.detail === detail &&
      isDeepStrictEqual(progress.pullRequest ?? item.pullRequest, item.pullRequest)
    )
      return;
    await this.#send('progress', { change: item.id, commit: item.change.commit, progress: { ...progress, detail } });
    this.#execution.note(`${item.id}: ${progress.state}${detail === undefined ? '' : `: ${detail}`}`);
  }

  /** Submits a revision of the change. If its tool has no round left, the change has failed. */
  async giveBack(item: ReadyItem, { request, ...why }: Pick<ReturnRequest, 'cause' | 'request' | 'newBase' | 'answers'>): Promise<void> {
    const { id, change, roundsLeft } = item;
    if (roundsLeft === 0)
      return await this.report(item, { state: 'failed', detail: `its tool has used all ${landingLimits.rounds} rounds. ${request}` });
    const [cause] = request.split('\n');
    const body = { change: id, commit: change.commit, ...why, request: shortenedText(request, maxReviewLength) };
    const refusal = (await this.#send('returns', body)) ?? 'the cluster has not taken its revision';
    // Another target may have the change, or a submitter may have taken the revision's id first.
    const still = await this.confirmed(item);
    if (still !== undefined)
      return await this.report(still, { state: 'failed', detail: `${cause} It can't go back to its tool: ${refusal}` });
    return this.#execution.note(`${id} goes back to its tool. ${cause}`);
  }

  async pruneOtherClones(): Promise<void> {
    await this.#send('prune', {});
  }

  /** Returns the node's reason if the change's state doesn't allow the request. */
  async #send(what: 'progress' | 'returns' | 'prune', body: object): Promise<string | undefined> {
    const { host, task, context, ended } = this.#execution;
    try {
      await host.client.landings.send(task.id, what, { fence: context.fence, ...body }, ended);
      return undefined;
    } catch (error) {
      // The change has moved on, perhaps by an earlier copy of this request. The next pass sees how.
      if (!failedWith(error, 'wrong_state')) throw error;
      return messageOf(error);
    }
  }
}
