import { randomUUID } from 'node:crypto';
import {
  existsSync,
  type FSWatcher,
  lstatSync,
  lutimesSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { codeOf } from '../../core/errors.ts';
import { temporaryPrefix } from '../../process/temporary-files.ts';
import { readUntrusted, removeFolder } from '../../process/untrusted-files.ts';
import { realPathOf } from './links.ts';

/** How a tool stores a sign-in that it renews by replacing the file. A mount of that file would keep the old tokens. */
export interface SignInStore {
  /** The variable that tells the tool the folder of its sign-in, apart from its settings. */
  readonly variable: string;
  /** That folder for this user. */
  readonly pathOf: (env: Environment) => string;
  readonly file: string;
  /** The folder that the tool creates beside the file, and keeps touching while it renews the sign-in. */
  readonly lock: string;
  /** The time at which the tokens in this text expire: 0 without tokens, and undefined if the text is no sign-in. */
  readonly expiryOf: (text: string) => number | undefined;
}

/** A lock that is untouched for so long belongs to a process that has died. */
const staleLockMs = 60_000;
/** A watch reports no touch of a lock on some file systems, and nothing of a file behind a link. */
const pollMs = 500;
const maxSignInBytes = 1_048_576;

/** One of the two folders of a relay. */
class SignInFolder {
  readonly path: string;
  readonly #store: SignInStore;
  /** The time of the lock that the relay holds here. A tool's lock has another time. */
  #heldAtMs: number | undefined;

  constructor(path: string, store: SignInStore) {
    this.path = path;
    this.#store = store;
  }

  /** The time of a tool's live lock. */
  get renewingAtMs(): number | undefined {
    const atMs = this.#lockedAtMs;
    return atMs === undefined || atMs === this.#heldAtMs || Date.now() - atMs > staleLockMs ? undefined : atMs;
  }

  /** Holds the lock with this time unless a tool has it, or releases the lock. */
  mirrorLock(atMs: number | undefined): void {
    const lock = join(this.path, this.#store.lock);
    const lockedAtMs = this.#lockedAtMs;
    if (lockedAtMs !== this.#heldAtMs) this.#heldAtMs = undefined;
    if (atMs === undefined) {
      if (this.#heldAtMs !== undefined) rmdirSync(lock);
      this.#heldAtMs = undefined;
      return;
    }
    // The relay takes over a stale lock, as a tool would.
    const isStale = lockedAtMs !== undefined && this.#heldAtMs === undefined && Date.now() - lockedAtMs > staleLockMs;
    if (isStale) rmdirSync(lock);
    if (lockedAtMs === undefined || isStale) mkdirSync(lock);
    else if (this.#heldAtMs === undefined) return;
    const seconds = Math.floor(atMs / 1000) - 1;
    if (this.#heldAtMs === 1000 * seconds) return;
    lutimesSync(lock, seconds, seconds);
    this.#heldAtMs = this.#lockedAtMs;
  }

  get #lockedAtMs(): number | undefined {
    return lstatSync(join(this.path, this.#store.lock), { throwIfNoEntry: false })?.mtimeMs;
  }
}

/**
 * Gives the sandboxed tools of a worker one folder that has nothing but the sign-in, and keeps it equal to the user's.
 * A provider may accept a refresh token only once. So the tools share one lock in that folder, and while either side
 * renews, the relay holds the lock of the other side. If both have changed, the later expiry wins.
 * A tool never erases the user's tokens.
 */
export class SignInRelay {
  readonly #store: SignInStore;
  readonly #users: SignInFolder;
  readonly #tools: SignInFolder;
  readonly #watchers: FSWatcher[] = [];
  readonly #timer: NodeJS.Timeout;
  /** The text that both sides had last. */
  #common: string | undefined;

  constructor(store: SignInStore, env: Environment) {
    this.#store = store;
    this.#users = new SignInFolder(store.pathOf(env), store);
    this.#tools = new SignInFolder(mkdtempSync(join(realpathSync(tmpdir()), temporaryPrefix('signin'))), store);
    for (const { path } of [this.#users, this.#tools])
      try {
        this.#watchers.push(watch(path, { persistent: false }, () => this.sync()).on('error', () => {}));
      } catch {
        // The user has no such folder yet, or no watches left. The timer remains.
      }
    this.#timer = setInterval(() => this.sync(), pollMs).unref();
    this.sync();
  }

  /** The folder for the sandboxed tools. They can write there. */
  get folder(): string {
    return this.#tools.path;
  }

  /** True while one of the user's own sessions, or a tool of another worker, renews the sign-in. */
  get isRenewedElsewhere(): boolean {
    return this.#users.renewingAtMs !== undefined;
  }

  sync(): void {
    try {
      // The locks first: a side that has released its lock has written its file.
      const usersLock = this.#users.renewingAtMs;
      const toolsLock = this.#tools.renewingAtMs;
      this.#copy(toolsLock !== undefined);
      this.#tools.mirrorLock(usersLock);
      this.#users.mirrorLock(toolsLock);
    } catch {
      // A tool has taken a lock meanwhile, or a disk is full. The next call tries again.
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    for (const watcher of this.#watchers) watcher.close();
    // A tool that was killed has left its lock.
    await removeFolder(join(this.folder, this.#store.lock));
    this.sync();
    await removeFolder(this.folder);
  }

  #copy(isToolRenewing: boolean): void {
    const { file, expiryOf } = this.#store;
    const usersFile = realPathOf(join(this.#users.path, file)) ?? join(this.#users.path, file);
    const users = textOf(usersFile);
    const tools = textOf(join(this.folder, file));
    // The user has signed out.
    if (!existsSync(usersFile)) rmSync(join(this.folder, file), { force: true });
    // Or the file is half written.
    if (users === undefined || expiryOf(users) === undefined) return;
    const usersExpiry = expiryOf(users) ?? 0;
    // If both sides renew at once, the loser may erase its tokens. That must not reach the winner before it has saved.
    if (usersExpiry === 0 && isToolRenewing) return;
    const toolsExpiry = expiryOf(tools ?? '') ?? -1;
    const isBetter = users === this.#common ? toolsExpiry > 0 || toolsExpiry === usersExpiry : toolsExpiry > usersExpiry;
    const isToolsNewer = tools !== undefined && tools !== this.#common && isBetter;
    if (isToolsNewer) replaceOrOverwrite(usersFile, tools);
    else if (tools !== users) replace(join(this.folder, file), users);
    this.#common = isToolsNewer ? tools : users;
  }
}

function textOf(path: string): string | undefined {
  try {
    return readUntrusted(dirname(path), basename(path), maxSignInBytes).toString();
  } catch {
    return undefined;
  }
}

/** Follows no link, and shows no reader half a file. */
function replace(path: string, text: string): void {
  const draft = `${path}.${randomUUID()}`;
  writeFileSync(draft, text, { flag: 'wx', mode: 0o600, flush: true });
  try {
    renameSync(draft, path);
  } finally {
    rmSync(draft, { force: true });
  }
}

function replaceOrOverwrite(path: string, text: string): void {
  try {
    replace(path, text);
  } catch (error) {
    // The file is a mount, as in a container.
    if (codeOf(error) !== 'EBUSY') throw error;
    writeFileSync(path, text);
  }
}
