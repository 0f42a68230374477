import { setTimeout as pause } from 'node:timers/promises';
import * as z from 'zod';
import { CiFailures } from './ci-failures.ts';
import { ForgeError, type ForgeHttp } from './forge-http.ts';

const pullSchema = z.object({
  number: z.int(),
  html_url: z.string(),
  state: z.string(),
  updated_at: z.string(),
  merged_at: z.string().nullish(),
  merge_commit_sha: z.string().nullish(),
  // Gitea keeps the name of a deleted branch only in `label`.
  head: z.object({ ref: z.string(), label: z.string().nullish(), sha: z.string(), repo: z.object({ id: z.int() }).nullish() }),
  base: z.object({ ref: z.string(), repo: z.object({ id: z.int() }).nullish() }),
});
export type Pull = z.infer<typeof pullSchema>;

/** A stranger's fork may have a branch of the same name. */
export const isPullOf = ({ head, base }: Pull, branch: string): boolean =>
  [head.ref, head.label].includes(branch) && head.repo?.id === base.repo?.id;

/** Something on a pull request that its tool should answer. */
export interface ForgeFeedback {
  /** Equal each time that it is read. */
  readonly id: string;
  readonly text: string;
}

const maybeText = z.string().nullish();
/** A comment, a review, or a review's comment on a line. */
const remarkSchema = z.object({
  id: z.int(),
  body: maybeText,
  user: z.object({ login: z.string() }).nullish(),
  state: maybeText,
  path: maybeText,
  diff_hunk: maybeText,
  comments_count: z.int().optional(),
  pull_request_review_id: z.int().nullish(),
  // Only Gitea has these two. It leaves the state of a dismissed review as it was.
  dismissed: z.boolean().optional(),
  resolver: z.object({}).nullish(),
});
type Remark = z.infer<typeof remarkSchema> & { readonly kind: string };

const isInForce = ({ state, dismissed }: Remark): boolean => state !== 'PENDING' && state !== 'DISMISSED' && dismissed !== true;

/** Times have whole seconds, so a pull request that has just changed may change again under the same time. */
const settledMs = 2000;
/** GitHub asks for this pause between two requests that create something. */
const creationMs = 1000;

/** One repository at GitHub or Gitea. Their APIs differ only in a few places. */
export class Forge {
  readonly #kind: 'github' | 'gitea';
  readonly #http: ForgeHttp;
  readonly #ci: CiFailures;
  readonly #log: (text: string) => void;
  readonly #pageSize: string;
  /** The writers' comments on each open pull request, as of its last change. */
  readonly #comments = new Map<number, { readonly at: string; readonly found: readonly ForgeFeedback[] }>();

  constructor(kind: 'github' | 'gitea', http: ForgeHttp, log: (text: string) => void) {
    this.#kind = kind;
    this.#http = http;
    this.#log = log;
    this.#pageSize = kind === 'github' ? 'per_page=100' : 'limit=50';
    this.#ci = new CiFailures(kind, http, this.#pageSize, log);
  }

  async openPulls(): Promise<Pull[]> {
    const pulls = await this.#http.list('/pulls', `state=open&${this.#pageSize}`, z.array(pullSchema));
    for (const number of this.#comments.keys()) if (pulls.every((pull) => pull.number !== number)) this.#comments.delete(number);
    return pulls;
  }

  pull(number: number): Promise<Pull> {
    return this.#http.get(`/pulls/${number}`, pullSchema);
  }

  /** The pull request of a branch, also if it is closed. Gitea has no filter for that. */
  async pullOfBranch(branch: string): Promise<Pull | undefined> {
    const filter = this.#kind === 'github' ? `&head=${encodeURIComponent(`${await this.#owner()}:${branch}`)}` : '';
    const isIt = (pull: Pull): boolean => isPullOf(pull, branch);
    return (await this.#http.list('/pulls', `state=all&${this.#pageSize}${filter}`, z.array(pullSchema), (pulls) => pulls.some(isIt))).find(
      isIt,
    );
  }

  async open(pull: Readonly<Record<'head' | 'base' | 'title' | 'body', string>>): Promise<Pull> {
    if (this.#kind === 'github') await pause(creationMs);
    return await this.#http.post('/pulls', pull, pullSchema).catch(async (error: unknown) => {
      // The request of a worker that has crashed may have come first.
      const earlier = error instanceof ForgeError && [409, 422].includes(error.status) ? await this.pullOfBranch(pull.head) : undefined;
      if (earlier === undefined) throw error;
      return earlier;
    });
  }

  /** The failed statuses and check runs of a commit, as one item. */
  async failuresOf(commit: string): Promise<ForgeFeedback[]> {
    const text = await this.#ci.textOf(commit);
    return text === '' ? [] : [{ id: `ci-${commit.slice(0, 12)}`, text }];
  }

  /**
   * The comments of people who may write to the repository. It costs no request while the pull request is unchanged.
   */
  async commentsOn({ number, updated_at: at }: Pull): Promise<readonly ForgeFeedback[]> {
    const known = this.#comments.get(number);
    if (known?.at === at) return known.found;
    const isSettled = this.#http.dateMs - Date.parse(at) >= settledMs;
    const found: ForgeFeedback[] = [];
    const rights: Map<string, boolean> = new Map();
    for (const { kind, id, body, user, path, diff_hunk: hunk } of await this.#remarksOn(number)) {
      // A page doesn't show these, so a writer who quotes a stranger hasn't read them.
      const said = body?.replaceAll(/<!--.*?(-->|$)/gs, '').trim();
      if (!user || !said) continue;
      if (!rights.has(user.login)) rights.set(user.login, await this.#mayWrite(user.login));
      const place = path ? ` on ${path}, at \`${hunk?.trimEnd().split('\n').at(-1) ?? ''}\`` : '';
      if (rights.get(user.login) === true) found.push({ id: `${kind}-${id}`, text: `${user.login} comments${place}:\n${said}` });
    }
    if (isSettled) this.#comments.set(number, { at, found });
    return found;
  }

  async #remarksOn(number: number): Promise<Remark[]> {
    const list = async (kind: string, path: string): Promise<Remark[]> =>
      (await this.#http.list(path, this.#pageSize, z.array(remarkSchema))).map((remark) => ({ ...remark, kind }));
    const all = await list('review', `/pulls/${number}/reviews`);
    const reviews = all.filter(isInForce);
    const voided = new Set<unknown>(all.filter((review) => !isInForce(review)).map(({ id }) => id));
    const ofLines =
      this.#kind === 'github' ? ['comments'] : reviews.flatMap(({ id, comments_count: count }) => (count ? `reviews/${id}/comments` : []));
    const remarks = [...(await list('comment', `/issues/${number}/comments`)), ...reviews.filter(({ state }) => state !== 'APPROVED')];
    for (const path of ofLines) remarks.push(...(await list('line', `/pulls/${number}/${path}`)));
    return remarks.filter(({ pull_request_review_id: review, resolver }) => !voided.has(review) && !resolver);
  }

  /** After a transfer, GitHub's URL of the repository has only its id. */
  async #owner(): Promise<string> {
    const named = /\/repos\/([^/]+)\/[^/]+$/.exec(this.#http.url)?.[1];
    return named ?? (await this.#http.get('', z.object({ owner: z.object({ login: z.string() }) }))).owner.login;
  }

  async #mayWrite(login: string): Promise<boolean> {
    if (login.toLowerCase() === (await this.#owner()).toLowerCase()) return true;
    try {
      const { permission } = await this.#http.get(
        `/collaborators/${encodeURIComponent(login)}/permission`,
        z.object({ permission: z.string() }),
      );
      return ['write', 'admin', 'owner'].includes(permission);
    } catch (error) {
      if (!(error instanceof ForgeError) || (error.status !== 403 && error.status !== 404)) throw error;
      if (error.status === 403)
        this.#log(`warning: the comments of ${login} are ignored, because the token may not read that user's rights`);
      return false;
    }
  }
}
