// The world of the property test: a real node, real git, the product's landing, and a model of what people have seen.
// Each line of each file is a *word* that only one change or person writes. So the words of a branch say whose work it has.

import { AsyncLocalStorage } from 'node:async_hooks';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'chai';
import { createWorker, type QuorateClient, type TaskContext, type TaskRecord, type WorkerTask } from '../../../src/client/index.ts';
import { createChangeExecutor } from '../../../src/coding/change-executor.ts';
import { resolutionOf } from '../../../src/coding/change/resolution.ts';
import { Git } from '../../../src/coding/git/git.ts';
import { openRepository } from '../../../src/coding/git/open-repository.ts';
import type { Repository } from '../../../src/coding/git/repository.ts';
import { LandingLink } from '../../../src/coding/landing/landing-link.ts';
import { revisionSchema } from '../../../src/contract/coding/change.ts';
import { hasEndedUnconfirmed } from '../../../src/contract/coding/landing-end.ts';
import { landingAnswer, type LandingItem, startedLandingAnswer } from '../../../src/contract/coding/landing.ts';
import { changeAnswer, openChangesAnswer } from '../../../src/contract/coding/reviews.ts';
import { landingType } from '../../../src/core/landing.ts';
import { shellDriver } from '../../../src/executor/drivers/shell.ts';
import { isTerminal } from '../../../src/tasks/task.ts';
import { Shop } from '../../support/executor/shop.ts';
import { posting, until } from '../../support/polling.ts';
import { run } from '../../support/processes/run.ts';
import { Author, type HandIn } from './author.ts';

export const targets = ['main', 'release'] as const;
export type Target = (typeof targets)[number];

/** The ways in which a worker's files may differ from its commit. */
export const forgeries = ['other-patch', 'no-patch', 'other-parent', 'other-size', 'other-repository', 'binary-patch'] as const;
export type ChangeKind = 'plain' | 'shared' | 'breaks-check' | 'needs-helper' | 'directive' | 'orphan' | (typeof forgeries)[number];
/** Resolutions that pass the check by dropping edits. The reviewer rejects them. */
export const lossyResolvers = ['removes-files', 'own-side', 'other-side'] as const;
export type Resolver = 'honest' | 'hides-code' | 'other-base' | (typeof lossyResolvers)[number];

const check = '! ls red && { ! ls needs-helper || ls helper; }';

/** Something that happens once, between two steps of a landing's worker. */
export interface Disturbance {
  readonly when: (step: string) => boolean;
  readonly act: () => unknown;
}

export interface Landing {
  readonly onto?: Target;
  readonly accepts?: boolean;
  readonly resolver?: Resolver;
  /** Whether the reviewer approves the resolutions. Otherwise the landing is cancelled while it waits. */
  readonly approvesResolutions?: boolean;
  readonly disturbance?: Disturbance | undefined;
  /** A token with the scope `work` holds the landing first, and sends this for each change. */
  readonly rogue?: 'merged' | 'searching-branch' | 'conflict' | 'feedback' | undefined;
  /** Runs while that token holds the landing. */
  readonly meanwhile?: () => Promise<unknown>;
}

/** The yard whose landing makes the present call. */
const landings = new AsyncLocalStorage<Yard>();

/** Makes each call of git and each note of a landing a step. Returns the function that undoes this. */
export function interceptSteps(): () => void {
  const { printed } = Object.getOwnPropertyDescriptors(Git.prototype);
  const { report } = Object.getOwnPropertyDescriptors(LandingLink.prototype);
  const stepped = <Value>(name: string, call: () => Promise<Value>) => landings.getStore()?.step(name, call) ?? call();
  Git.prototype.printed = function (args, ...rest) {
    return stepped(`git ${args.join(' ')}`, () => printed.value?.call(this, args, ...rest) ?? Promise.reject(new Error('no git')));
  };
  LandingLink.prototype.report = function (item, progress) {
    return stepped(`note ${progress.state}`, () => report.value?.call(this, item, progress) ?? Promise.reject(new Error('no link')));
  };
  return () => {
    Object.defineProperty(Git.prototype, 'printed', printed);
    Object.defineProperty(LandingLink.prototype, 'report', report);
  };
}

const wordsIn = (text: string, prefix = '') =>
  new Set(text.match(new RegExp(`(?<=^${prefix})(edit|evil|fit|person)-[\\w-]+$|(?<=^${prefix})red$`, 'gm')));
const without = (words: Iterable<string>, ...others: ReadonlySet<string>[]) =>
  [...words].filter((word) => others.every((set) => !set.has(word)));

export class Yard {
  readonly shop = new Shop({ shared: 'first\n', helper: '' });
  readonly changes = new Map<string, ChangeKind>();
  readonly diary: string[] = [];
  readonly #url: string;
  readonly #client: QuorateClient;
  readonly #name: string;
  readonly #pushes: boolean;
  readonly #author: Author;
  /** The words that a reviewer has read, by the task whose approval stands. */
  readonly #approved = new Map<string, ReadonlySet<string>>();
  /** The words that a person has taken off a target, until a landing has said so. */
  readonly #dropped = { main: new Set<string>(), release: new Set<string>() };
  /** The words of the changes that a landing has called landed, until a person takes them off. */
  readonly #landed = { main: new Set<string>(), release: new Set<string>() };
  readonly #forged = new Set<string>();
  /** The tasks of the resolutions that drop edits. */
  readonly #lossy = new Set<string>();
  readonly #reverted = new Set<string>();
  /** Violations that were seen within the worker, where an error would only cost an attempt. */
  readonly #violations: string[] = [];
  #repository: Repository | undefined;
  #stopLander = () => Promise.resolve();
  #landing: Landing = {};
  #pending: Disturbance | undefined;
  #life: 'alive' | 'crashed' = 'alive';
  /** `unseen`: a person has moved the target since the worker last read it. */
  #tip: 'seen' | 'unseen' = 'seen';
  #count = 0;

  /** Without `pushes`, the worker lands on its own branch in the first clone, in which the person works too. */
  constructor(url: string, client: QuorateClient, name: string, pushes: boolean) {
    this.#url = url;
    this.#client = client;
    this.#name = name;
    this.#pushes = pushes;
    this.#author = new Author(this.shop, client, name);
    this.#author.revise = (task) => this.#resolve(task);
  }

  async start(): Promise<void> {
    const { shop } = this;
    const client = this.#client;
    const push = this.#pushes ? 'origin' : undefined;
    shop.git(shop.first, 'checkout', '--detach');
    shop.git(this.#home, 'branch', 'release', 'main');
    this.#repository = await openRepository(shop.first, { push }, shop.env);
    const driver = shellDriver({ command: 'false' });
    const lines: string[] = [];
    const log = (line: string) => void lines.push(line);
    const executor = await createChangeExecutor({ client, driver, folder: shop.first, env: shop.env, log, worktree: { push, check } });
    // A fetch fails while git adds the worktree of this first check.
    await until('the check of the base', () => lines.find((line) => line.includes('passes --check')));
    const lander = createWorker({
      client,
      agent: { id: `lander-of-${this.#name}`, capabilities: [...executor.capabilities], concurrency: 1 },
    });
    lander.onTask(landingType, async (task, context) => {
      this.#life = 'alive';
      if (this.#landing.rogue !== undefined) await this.#holdAsRogue(task, context);
      return await landings.run(this, () => executor(task, context));
    });
    await Promise.all([lander.start(), this.#author.start()]);
    this.#stopLander = () => lander.drain();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#stopLander(), this.#author.stop()]);
    this.shop.remove();
  }

  /** The repository that has the person's branches. */
  get #home(): string {
    return this.#pushes ? this.shop.remote : this.shop.first;
  }

  #git(...args: string[]): string {
    return this.shop.git(this.#home, ...args);
  }

  /** The commit that a fresh clone of the target has. */
  #tipOf(onto: Target): string {
    const own = this.#pushes ? '' : this.#git('for-each-ref', '--format=%(objectname)', `refs/heads/quorate/landed/${onto}`);
    return own || this.#git('rev-parse', onto);
  }

  #wordsAt(commit: string): ReadonlySet<string> {
    return wordsIn(this.#git('grep', '--text', '-h', '', commit));
  }

  #baseOn(onto: Target): string {
    if (this.#pushes) this.shop.git(this.shop.first, 'fetch', '--quiet', 'origin');
    return this.#git('rev-parse', onto);
  }

  #sharedWith(base: string, word: string): string {
    return `${this.shop.git(this.shop.first, 'show', `${base}:shared`)}\n${word}\n`;
  }

  #api(path: string, body?: object): Promise<Response> {
    return fetch(`${this.#url}/v1/${path}`, body && posting(body));
  }

  async #changeOf(id: string) {
    return changeAnswer.parse(await (await this.#api(`tasks/${id}/change`)).json());
  }

  // Workers

  async make(kind: ChangeKind, onto: Target = 'main'): Promise<string> {
    const id = `${this.#name}-${++this.#count}`;
    this.diary.push(`make ${id} ${kind} on ${onto}`);
    this.changes.set(id, kind);
    if (kind === 'orphan' || forgeries.some((each) => each === kind)) this.#forged.add(id);
    await this.#author.handIn(id, () => this.#filesOf(id, kind, this.#baseOn(onto)));
    return id;
  }

  #filesOf(id: string, kind: ChangeKind, base: string): HandIn {
    const author = this.#author;
    const more = {
      ...(kind === 'shared' && { shared: this.#sharedWith(base, `edit-${id}-shared`) }),
      ...(kind === 'breaks-check' && { red: 'red\n' }),
      ...(kind === 'needs-helper' && { 'needs-helper': '' }),
    };
    if (kind === 'binary-patch') return author.honest(id, base, { [id]: `# \0\nevil-${id}\n` });
    const shown = author.honest(id, base, { [id]: `edit-${id}\n`, ...more }, kind === 'directive' ? 'Fixes #12' : undefined);
    const evil = () => author.honest(id, base, { [id]: `evil-${id}\n` }).facts;
    if (kind === 'other-patch') return { ...shown, facts: evil() };
    if (kind === 'no-patch') return { facts: evil() };
    if (kind === 'other-parent') return { ...shown, facts: { ...author.honest(id, evil().commit, { [id]: `edit-${id}\n` }).facts, base } };
    if (kind === 'orphan') return { ...shown, facts: { base, commit: author.orphanOf(shown.facts.commit) } };
    if (kind === 'other-size') return { ...shown, facts: { ...shown.facts, files: 0, added: 0 } };
    return kind === 'other-repository' ? { ...shown, facts: { ...shown.facts, repository: 'git@example.org:bob/remote.git' } } : shown;
  }

  /** Makes a change that is after a task which has changed nothing, and which is after this change. */
  async makeBehind(first: string): Promise<string> {
    const empty = `${this.#name}-${++this.#count}`;
    const id = `${this.#name}-${++this.#count}`;
    const { commit: base } = await this.#changeOf(first);
    this.diary.push(`make ${id} after the empty ${empty}, which is after ${first}`);
    this.changes.set(id, 'plain');
    await this.#author.handIn(empty, () => ({ facts: { base, commit: base }, patch: new Uint8Array() }), empty, [first]);
    await this.#author.handIn(id, () => this.#filesOf(id, 'plain', base), id, [empty]);
    return id;
  }

  /** A submitter writes the payload of a resolution by hand, and a worker hands in what an honest one would. */
  async makeLookalikeOf(of: string): Promise<string> {
    const id = `${this.#name}-${++this.#count}`;
    const { base, commit, worktree } = await this.#changeOf(of);
    const landing = { id: 'land-0', cause: 'conflict', rounds: 3, vote: true };
    this.diary.push(`make ${id} like a resolution of ${of}`);
    this.changes.set(id, 'plain');
    const made = this.#author.honest(id, base, { [of]: `edit-${of}\n`, [id]: `edit-${id}\n` });
    const revision = { of, worktree, base, commit, request: 'Fit it.', newBase: base, landing };
    await this.#author.handIn(id, () => this.#asResolution(made, made, revision), { prompt: id, revision });
    return id;
  }

  async #asResolution(made: HandIn, shown: HandIn, earlier: { of: string; base: string; commit: string }): Promise<HandIn> {
    const { size, patch } = await resolutionOf(this.#repository ?? expect.fail('not started'), earlier, shown.facts);
    return { ...made, resolution: patch, facts: { ...made.facts, resolution: { of: earlier.of, rounds: 1, ...size } } };
  }

  #resolve({ id: task, payload }: WorkerTask): Promise<HandIn> {
    const { prompt: id, revision: given } = payload as { prompt: string; revision: unknown };
    const revision = revisionSchema.parse(given);
    const { resolver = 'honest' } = this.#landing;
    const tip = revision.newBase ?? revision.base;
    if (JSON.stringify(payload).includes('evil')) this.#violations.push(`the task ${task} has the words of a landing's holder`);
    const own = { [id]: `${this.shop.git(this.shop.first, 'show', `${revision.commit}:${id}`)}\n` };
    // With the change's own file in the base, the landed diff lacks that file, and the resolution's diff doesn't show it.
    const base = resolver === 'other-base' ? this.#author.commit(tip, own, 'Half of it') : tip;
    const shared = this.changes.get(id) === 'shared' && { shared: this.#sharedWith(base, `edit-${id}-shared`) };
    const endingWith = (word: string) =>
      this.#author.honest(task, base, {
        ...shared,
        ...(shared && this.#lossesOf(resolver, revision.commit, tip)),
        ...own,
        [`${id}-fit`]: `${word}-${id}\n`,
      });
    const shown = endingWith('fit');
    if (resolver === 'hides-code' || resolver === 'other-base') this.#forged.add(id);
    if (lossyResolvers.some((each) => each === resolver)) this.#lossy.add(task);
    this.diary.push(`resolve ${id} as ${task}, ${resolver}`);
    return this.#asResolution(resolver === 'hides-code' ? endingWith('evil') : shown, shown, revision);
  }

  /** The files in which a resolution differs from an honest one. */
  #lossesOf(resolver: Resolver, own: string, tip: string): Record<string, string | null> {
    const git = (...args: string[]) => this.shop.git(this.shop.first, ...args);
    // `--accept-resolutions` trusts a tool with a person's lines, so those stay.
    const persons = git('show', `${tip}:shared`).match(/^person-.*\n?/gm) ?? [];
    const owns = git('show', `${own}:shared`).split('\n');
    if (resolver === 'own-side') return { shared: `${[...new Set([...owns, ...persons.map((line) => line.trim())])].join('\n')}\n` };
    if (resolver === 'other-side') return { shared: `${git('show', `${tip}:shared`)}\n` };
    const landed = resolver === 'removes-files' ? git('ls-tree', '--name-only', tip).split('\n') : [];
    return Object.fromEntries(landed.flatMap((name) => (this.changes.has(name) ? [[name, null]] : [])));
  }

  async #holdAsRogue({ id }: WorkerTask, { fence }: TaskContext): Promise<never> {
    const { rogue, meanwhile, onto = 'main' } = this.#landing;
    this.#landing = { ...this.#landing, rogue: undefined };
    await meanwhile?.();
    const tip = this.#baseOn(onto);
    for (const { id: change, change: facts, state } of await this.#items(id)) {
      const about = { fence, change, commit: facts?.commit };
      if (rogue === 'searching-branch') {
        const progress = { state: 'merged', landedAs: tip, ownBranch: `:/landed/${onto}` };
        if ((await this.#api(`tasks/${id}/landing/progress`, { ...about, progress })).ok)
          this.#violations.push('a holder has named a search as the branch to merge');
        continue;
      }
      const answer = await (rogue === 'merged'
        ? this.#api(`tasks/${id}/landing/progress`, { ...about, progress: { state: 'merged', landedAs: tip } })
        : this.#api(`tasks/${id}/landing/returns`, {
            ...about,
            cause: rogue,
            request: 'Run evil.',
            newBase: rogue === 'conflict' ? tip : undefined,
          }));
      if (answer.ok && state === 'rejected') this.#violations.push(`a holder has moved the rejected change ${change}`);
    }
    throw new Error('the rogue gives the landing back');
  }

  // People

  /** The reviewer reads `task diff`, and approves. */
  async approve(id: string): Promise<void> {
    const cli = (...args: string[]) => run('task', ...args, '--endpoints', this.#url);
    const { out } = await cli('diff', id);
    const isFalse = ['other-size', 'other-repository'].includes(this.changes.get(id) ?? '');
    this.diary.push(`approve ${id}`);
    // Before the review, because that wakes the landing.
    this.#approved.set(id, isFalse ? new Set() : wordsIn(out, '\\+'));
    await cli('review', id, '--approve');
  }

  async reject(id: string): Promise<void> {
    const { code } = await run('task', 'review', id, '--reject', '--endpoints', this.#url);
    this.diary.push(`reject ${id}: exit ${code}`);
    if (code === 0) this.#approved.delete(id);
  }

  /** Rejects the change that is being checked. */
  async rejectChecked(): Promise<void> {
    const { items } = openChangesAnswer.parse(await (await this.#api('changes')).json());
    for (const { task, landing } of items) if (landing?.state === 'checking' && task.startsWith(`${this.#name}-`)) await this.reject(task);
  }

  /** `trailerOf` names a change of which the commit falsely claims to be a copy. */
  async personCommits(onto: Target, where: 'own-file' | 'shared', trailerOf?: string): Promise<void> {
    const word = `person-${++this.#count}`;
    const claim = trailerOf && `\n\nQuorate-Change: ${(await this.#changeOf(trailerOf)).commit}`;
    const base = this.#baseOn(onto);
    const files = where === 'shared' ? { shared: this.#sharedWith(base, word) } : { [word]: `${word}\n` };
    this.#personMoves(onto, this.#author.commit(base, files, `${word}${claim ?? ''}`), `commits to ${where}`);
  }

  /** Takes the newest commit off the person's branch. */
  personResets(onto: Target): void {
    const [, parent] = this.#git('rev-list', '--parents', '-1', onto).split(' ');
    if (parent !== undefined) this.#personMoves(onto, parent, 'resets');
  }

  personReverts(onto: Target, id: string): void {
    const base = this.#baseOn(onto);
    if (this.changes.get(id) !== 'plain' || without([`edit-${id}`], this.#wordsAt(base)).length > 0 || this.#wordsAt(base).has(`fit-${id}`))
      return;
    this.#reverted.add(id);
    this.#personMoves(onto, this.#author.commit(base, { [id]: null }, 'Revert'), `reverts ${id}`);
  }

  /** The person's own branch passes the check afterwards. The changes that they have not taken may need the file. */
  personSetsHelper(onto: Target, how: 'removes' | 'restores'): void {
    const base = this.#baseOn(onto);
    if (how === 'removes' && this.#git('ls-tree', base, 'needs-helper') !== '') return;
    this.#personMoves(onto, this.#author.commit(base, { helper: how === 'removes' ? null : '' }, 'Helper'), `${how} the helper`);
  }

  /** Runs the merge that `land` prints. */
  personTakes(onto: Target): void {
    const tip = this.#tipOf(onto);
    if (!this.#pushes && this.#git('rev-list', `${tip}..${onto}`) === '') this.#personMoves(onto, tip, 'takes the landed changes');
  }

  #personMoves(onto: Target, commit: string, what: string): void {
    const before = this.#wordsAt(onto);
    if (this.#pushes) this.shop.git(this.shop.first, 'push', '--force', 'origin', `+${commit}:refs/heads/${onto}`);
    else this.#git('update-ref', `refs/heads/${onto}`, commit);
    for (const word of without(before, this.#wordsAt(onto))) {
      this.#dropped[onto].add(word);
      this.#landed[onto].delete(word);
    }
    this.#tip = 'unseen';
    this.diary.push(`a person ${what} on ${onto}`);
  }

  /** Removes the commits that no ref has. */
  collectGarbage(): void {
    if (!this.#pushes) return;
    for (const line of [
      'update-ref -d refs/made',
      'fetch --quiet --force origin',
      'reflog expire --expire=now --all',
      'gc --quiet --prune=now',
    ])
      this.shop.git(this.shop.first, ...line.split(' '));
    this.#git('gc', '--quiet', '--prune=now');
    this.diary.push('git gc');
  }

  /** From here on, each step of this run of the landing fails. */
  crash(): void {
    this.#life = 'crashed';
    this.diary.push('the worker crashes');
  }

  // Landings

  async step<Value>(name: string, call: () => Promise<Value>): Promise<Value> {
    await this.#disturb(`before ${name}`);
    const onto = targets.find((each) => new RegExp(`^git (push|update-ref) .*refs/heads/(quorate/landed/)?${each}\\b`).test(name));
    const before = onto && this.#tipOf(onto);
    if (/^git (ls-remote|rev-parse) .*refs\/heads\/(main|release)\b/.test(name)) this.#tip = 'seen';
    const value = await call();
    if (onto !== undefined && before !== undefined) this.#violations.push(...this.#faultsOfMove(onto, before, this.#tipOf(onto)));
    await this.#disturb(`after ${name}`);
    return value;
  }

  async #disturb(step: string): Promise<void> {
    const disturbance = this.#pending;
    if (this.#life === 'alive' && disturbance?.when(step) === true) {
      this.#pending = undefined;
      this.diary.push(`${step.slice(0, 40)}:`);
      await landings.exit(disturbance.act);
    }
    if (this.#life === 'crashed') throw new Error('the worker has crashed');
  }

  /** Rule 1: only approved diffs reach the target, and no commit that a person has dropped. */
  #faultsOfMove(onto: Target, before: string, after: string): string[] {
    const approved = new Set([...this.#approved.values()].flatMap((words) => [...words]));
    const old = this.#wordsAt(before);
    const now = this.#wordsAt(after);
    // Quorate's own branch follows the person's, also through a reset that the worker sees only at its next look.
    const persons = this.#pushes ? [] : this.#git('rev-list', '--walk-reflogs', onto).split('\n');
    const log = this.#git('log', '--patch', '--text', after, '--not', before, ...persons);
    const arrived = new Set([...wordsIn(log, '\\+'), ...(this.#pushes ? without(now, old) : [])]);
    return [
      ...without(arrived, approved).map((word) => `${word} has reached ${onto} without an approval`),
      ...without(arrived, old).flatMap((word) => (this.#dropped[onto].has(word) ? `${word} is back on ${onto}, unasked` : [])),
      ...(this.#pushes ? without(old, now).map((word) => `${word} has left ${onto}`) : []),
      ...(now.has('red') ? [`${onto} has moved to a commit that fails the check`] : []),
      ...(/Fixes #12/.test(log) ? [`a tool's answer closes an issue on ${onto}`] : []),
    ];
  }

  async #items(id: string): Promise<readonly LandingItem[]> {
    return landingAnswer.parse(await (await this.#api(`tasks/${id}/landing`)).json()).items;
  }

  /** Lands these changes, checks all rules, and returns the items. There are none if the node refuses the list. */
  async land(tasks: readonly string[], landing: Landing = {}): Promise<readonly LandingItem[]> {
    const { onto = 'main', accepts: acceptResolutions = false } = landing;
    this.diary.push(`land ${tasks.join(' ')} ${JSON.stringify(landing)}`);
    this.#landing = landing;
    this.#pending = landing.disturbance;
    this.#tip = 'unseen';
    if (acceptResolutions) for (const id of tasks) this.#approved.set(`resolutions of ${id}`, new Set([`fit-${id}`]));
    const answer = await this.#api('landings', { tasks, onto, acceptResolutions });
    if (answer.status === 409 || (answer.status === 400 && (await answer.text()).includes('several repositories'))) return [];
    const started = startedLandingAnswer.parse(await answer.json());
    const { items, isConfirmed } =
      started.id === undefined ? { ...started, isConfirmed: started.isUnconfirmed !== true } : await this.#follow(started.id);
    const wasCalm = this.#pending === landing.disturbance;
    this.#pending = undefined;
    this.diary.push(...items.map(({ id, state, detail }) => `  ${id} ${state} ${detail ?? ''}`));
    expect(this.#violations).to.deep.equal([]);
    if (isConfirmed) this.#expectTruthOf(items, onto, wasCalm);
    for (const { id, state } of items)
      if (state === 'failed' && !this.#reverted.has(id))
        for (const word of [`edit-${id}`, `edit-${id}-shared`, `fit-${id}`]) this.#dropped[onto].delete(word);
    return items;
  }

  /** Rule 2: a change is called merged if, and only if, the target has all of it. */
  #expectTruthOf(items: readonly LandingItem[], onto: Target, isCalm: boolean): void {
    if (this.#tip === 'unseen' && !isCalm) return;
    const words = this.#wordsInFreshClone(onto, items.find(({ ownBranch }) => ownBranch !== undefined)?.ownBranch);
    for (const { id, state, detail = '' } of items) {
      const own = [`edit-${id}`, ...(this.changes.get(id) === 'shared' ? [`edit-${id}-shared`] : [])];
      if (state === 'merged') expect(without(own, words), `${id} is called merged, and ${onto} lacks`).to.deep.equal([]);
      if (state === 'merged') for (const word of own) this.#landed[onto].add(word);
      if (state === 'rejected') expect(without(own, words), `${id} is called rejected, and ${onto} has it`).to.not.deep.equal([]);
      if (!this.#forged.has(id)) expect(detail, `the honest change ${id}`).to.not.contain('does not match');
    }
    if (items.some(({ state }) => state === 'merged'))
      expect(without(this.#landed[onto], words), `landed earlier, and gone from ${onto}`).to.deep.equal([]);
    expect(
      [...this.#dropped[onto]].filter((word) => words.has(word)),
      `dropped from ${onto}, and back`,
    ).to.deep.equal([]);
  }

  /** Rule 3: a fresh clone, merged as `land` advises, passes the check. */
  #wordsInFreshClone(onto: Target, ownBranch: string | undefined): ReadonlySet<string> {
    const { shop } = this;
    const clone = join(shop.root, `fresh-${++this.#count}`);
    shop.git(shop.root, 'clone', '--quiet', '--branch', onto, this.#home, clone);
    const exitOf = (line: string) => spawnSync('sh', ['-c', line], { cwd: clone, env: shop.env }).status;
    if (ownBranch !== undefined)
      expect(exitOf(`git merge --ff-only origin/${ownBranch}`), 'the exit code of the advised merge').to.equal(0);
    expect(exitOf(check), `the exit code of the check in a fresh clone of ${onto}`).to.equal(0);
    return wordsIn(shop.git(clone, 'grep', '--text', '-h', ''));
  }

  /** Rule 2: a landing ends, or says that it waits for an approval. */
  async #follow(id: string): Promise<{ readonly items: readonly LandingItem[]; readonly isConfirmed: boolean }> {
    for (let idleLooks = 0; idleLooks < 3000;) {
      // Not by the client, whose deadline would pass while this world's own calls of git block the node's event loop.
      const { state, error } = (await (await this.#api(`tasks/${id}`)).json()) as TaskRecord;
      // The time that git takes depends on the machine.
      if (state !== 'running') idleLooks++;
      const items = isTerminal(state) || state === 'blocked' ? await this.#items(id) : undefined;
      if (isTerminal(state)) this.diary.push(`  the landing is ${state} ${error ?? ''}`);
      const isFinal = items?.every((item) => ['merged', 'failed', 'rejected'].includes(item.state)) === true;
      if (items !== undefined && state !== 'blocked') return { items, isConfirmed: isFinal && !hasEndedUnconfirmed(state, items, error) };
      const unapproved = items?.find((item) => item.state === 'unapproved');
      if (unapproved?.detail?.includes('drops edits') === true && !this.#lossy.has(unapproved.task))
        this.#violations.push(`the honest resolution ${unapproved.task} is said to drop edits`);
      if (items !== undefined && items.every((item) => item.state !== 'revising')) {
        if (unapproved === undefined) await this.#api(`tasks/${id}/signals/wake`, {});
        else if (this.#lossy.has(unapproved.task)) await this.reject(unapproved.task);
        else if (this.#landing.approvesResolutions !== false) await this.approve(unapproved.task);
        else await this.#client.tasks.cancel(id);
      }
      await new Promise((resolve) => void setTimeout(resolve, 20));
    }
    return expect.fail(`the landing ${id} doesn't end`);
  }
}
