import { execFileSync } from 'node:child_process';
import { createWorker, type QuorateClient, type Worker, type WorkerTask } from '../../../src/client/index.ts';
import { type Change, plainSlugOf } from '../../../src/contract/coding/change.ts';
import type { Shop } from '../../support/executor/shop.ts';

/** The files that the holder of a task attaches. */
export interface HandIn {
  readonly facts: Pick<Change, 'base' | 'commit'> & Partial<Change>;
  readonly patch?: Uint8Array | undefined;
  readonly resolution?: Uint8Array | undefined;
}

export type Authoring = (task: WorkerTask) => HandIn | Promise<HandIn>;

/** A holder of tasks that needs only the scope `work`. It makes real commits in the first clone, and says of them what it likes. */
export class Author {
  /** Makes the revisions of its changes. */
  revise: Authoring = () => Promise.reject(new Error('no revision was expected'));
  readonly #shop: Shop;
  readonly #client: QuorateClient;
  readonly #type: string;
  readonly #worker: Worker;
  readonly #plans = new Map<string, Authoring>();
  #commits = 0;

  /** It takes the tasks of this type. With a landing's capability, it gets their resolutions too. */
  constructor(shop: Shop, client: QuorateClient, type = 'authored') {
    this.#shop = shop;
    this.#client = client;
    this.#type = type;
    this.#worker = createWorker({ client, agent: { id: `author-of-${type}`, capabilities: ['quorate.landing'] } });
    this.#worker.onTask(type, async (task, context) => {
      const { facts, patch, resolution } = await (this.#plans.get(task.id) ?? this.revise)(task);
      const worktree = plainSlugOf(task.id, task.createdIndex);
      this.#git(['update-ref', `refs/quorate/${facts.worktree ?? worktree}/${context.fence}`, facts.commit]);
      await context.step('base', () => facts.base);
      if (patch !== undefined) await context.attach('change.patch', patch);
      if (resolution !== undefined) await context.attach('resolution.patch', resolution);
      await context.attach('change.json', JSON.stringify({ repository: shop.remote, worktree, ...this.sizeOf(facts), ...facts }));
    });
  }

  start(): Promise<void> {
    return this.#worker.start();
  }

  async stop(): Promise<void> {
    await this.#worker.drain();
  }

  /** Submits a task, and ends it with these files. */
  async handIn(id: string, authoring: Authoring, payload: unknown = id, after?: readonly string[]): Promise<void> {
    this.#plans.set(id, authoring);
    await this.#client.tasks.submit({ id, type: this.#type, payload, after, maxAttempts: 1 });
    const { state, error } = await this.#client.tasks.result(id);
    if (state !== 'succeeded') throw new Error(`${id} is ${state}: ${error}`);
  }

  /** A commit with these files on top of its parent's. `null` deletes a file. */
  commit(parent: string, files: Readonly<Record<string, string | null>>, message: string): string {
    const data = (text: string) => `data ${Buffer.byteLength(text)}\n${text}\n`;
    const edits = Object.entries(files).map(([path, text]) => (text === null ? `D ${path}\n` : `M 644 inline ${path}\n${data(text)}`));
    const head = `commit refs/made\nmark :1\ncommitter Author <author@example.org> ${1_700_000_000 + this.#commits++} +0000\n`;
    const stream = `${head}${data(`${message}\n`)}from ${parent}\n${edits.join('')}\nget-mark :1\nreset refs/made\n`;
    return this.#git(['fast-import', '--quiet', '--force'], stream).toString().trim();
  }

  /** A copy of a commit whose `parent` line stands where git ignores it. So the copy has no parent. */
  orphanOf(commit: string): string {
    const text = this.#git(['cat-file', 'commit', commit]).toString();
    const moved = text.replace(/(parent .*\n)(author .*\ncommitter .*\n)/, '$2$1');
    return this.#git(['hash-object', '-w', '-t', 'commit', '--stdin'], moved).toString().trim();
  }

  /** What an honest worker hands in for these files. */
  honest(id: string, base: string, files: Readonly<Record<string, string | null>>, summary = 'Done.'): HandIn {
    const commit = this.commit(base, files, `${id}\n\n${summary}\n\nQuorate-Task: ${id}`);
    return { facts: { base, commit }, patch: this.#git(['diff-tree', '-r', '-M', '--patch', '--binary', base, commit]) };
  }

  sizeOf({ base, commit }: HandIn['facts']) {
    const line = this.#git(['diff-tree', '-r', '-M', '--shortstat', base, commit]).toString();
    const count = (word: string) => Number(new RegExp(`(\\d+) ${word}`).exec(line)?.[1] ?? 0);
    return { files: count('file'), added: count('insertion'), removed: count('deletion') };
  }

  #git(args: readonly string[], input = ''): Buffer {
    return execFileSync('git', args, { cwd: this.#shop.first, env: this.#shop.env, input, stdio: 'pipe' });
  }
}
