import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { realPathOf } from './links.ts';
import { SignInRelay } from './sign-in-relay.ts';
import type { ToolNeeds, ToolShare } from './tool-home.ts';

/** The hold that one run of a tool has on the sign-in. */
export interface SignInUse {
  /** Whether the sign-in has been renewed since the run began, or is being renewed. */
  wasRenewed(): boolean;
  release(): Promise<void>;
}

/** The user's sign-in, as the sandboxed tools of one worker share it. A copy exists only while a tool runs. */
export class SharedSignIn {
  readonly #needs: ToolNeeds;
  readonly #env: Environment;
  #relay: SignInRelay | undefined;
  #uses = 0;

  constructor(needs: ToolNeeds, env: Environment) {
    this.#needs = needs;
    this.#env = env;
  }

  /** The folder of the relay and its variable, during a use. */
  get share(): ToolShare | undefined {
    const { signInStore } = this.#needs;
    const path = this.#relay?.folder;
    return signInStore && path !== undefined ? { paths: [{ path, access: 'write' }], env: { [signInStore.variable]: path } } : undefined;
  }

  use(): SignInUse {
    const { signInStore } = this.#needs;
    const relay = (this.#relay ??= signInStore && new SignInRelay(signInStore, this.#env));
    this.#uses++;
    relay?.sync();
    const atStart = this.#writtenAt();
    return {
      wasRenewed: () => {
        relay?.sync();
        return relay?.isRenewedElsewhere === true || this.#writtenAt() !== atStart;
      },
      release: async () => {
        if (--this.#uses > 0) return;
        this.#relay = undefined;
        await relay?.close();
      },
    };
  }

  /** The times at which the user's files of the sign-in were written. */
  #writtenAt(): string {
    const { folders, signInStore } = this.#needs;
    const files = signInStore
      ? [join(signInStore.pathOf(this.#env), signInStore.file)]
      : folders.flatMap(({ pathOf, signIn }) => {
          const folder = realPathOf(pathOf(this.#env));
          return folder === undefined ? [] : readdirSync(folder).flatMap((name) => (signIn?.test(name) === true ? join(folder, name) : []));
        });
    return files.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs).join();
  }
}
