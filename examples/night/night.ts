import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../src/client/index.ts';
import { type Model, startModel } from '../../test/support/coding-tools/model.ts';
import type { ToolName } from '../../test/support/coding-tools/tools.ts';
import { WorkerProcess } from '../../test/support/coding-tools/worker-process.ts';
import { Shop } from '../../test/support/executor/shop.ts';
import { untilSlowly } from '../../test/support/polling.ts';
import { inProcess, type Outcome } from '../../test/support/processes/executable.ts';
import type { ProcessCluster } from '../../test/support/processes/process-cluster.ts';
import { type Fate, Plot } from './plot.ts';
import { commentOf, pathOf, projectFiles, projectFlags, promptOf, type Wish, wishes } from './project.ts';

interface Role {
  readonly id: string;
  readonly clone: 'first' | 'second';
  readonly tool: ToolName;
  readonly account: string;
  readonly fate?: Fate;
}

/** The laptop has one worker, so its change can only go on in the other clone. */
const roles: readonly Role[] = [
  { id: 'laptop', clone: 'first', tool: 'codex', account: 'own', fate: 'dies' },
  { id: 'server-1', clone: 'second', tool: 'claude', account: 'team', fate: 'restarts' },
  { id: 'server-2', clone: 'second', tool: 'claude', account: 'team', fate: 'meets-limit' },
  { id: 'server-3', clone: 'second', tool: 'gemini', account: 'spare-1' },
  { id: 'server-4', clone: 'second', tool: 'opencode', account: 'spare-2' },
];

interface Installed {
  readonly preset: ToolName;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

export interface NightOptions {
  readonly cluster: ProcessCluster;
  /** Sets up the tool, or its stand-in, for the model at this address. */
  readonly install: (tool: ToolName, url: string, shop: Shop) => Installed;
  /** The time from the account's limit to its reset. */
  readonly limitMs: number;
  readonly say: (text: string) => void;
}

interface Member extends Role, Installed {
  readonly model: Model;
  worker: WorkerProcess;
}

export const idOf = (wish: Wish): string => `night-${wishes.indexOf(wish) + 1}`;

/** Twenty changes to a real repository by five workers in two clones, with the faults of a bad night. */
export class Night {
  readonly shop = new Shop(projectFiles);
  readonly plot = new Plot();
  readonly crew: Member[] = [];
  readonly client: QuorateClient;
  readonly #options: NightOptions;
  #killedNode: number | undefined;

  constructor(options: NightOptions) {
    this.#options = options;
    this.client = createClient({ endpoints: options.cluster.endpoints });
  }

  quorate(...args: string[]): Promise<Outcome> {
    return inProcess(...args, '--endpoints', this.#options.cluster.endpoints.join());
  }

  /** Resolves once all tasks have ended. */
  async pass(): Promise<void> {
    await this.#evening();

    const [, restarted] = await Promise.all([this.#kill('dies'), this.#kill('restarts')]);
    await this.client.tasks.result(restarted);
    await this.killLeader();
    await this.#meetLimit();

    await Promise.allSettled(wishes.map((wish) => this.client.tasks.result(idOf(wish))));
  }

  async killLeader(): Promise<void> {
    const { cluster, say } = this.#options;
    const leader = (this.#killedNode = await cluster.leader());
    expect(await cluster.dev('kill', leader)).to.include({ code: 0 });
    say(`killed the leader, node ${leader}`);
    await cluster.leader();
  }

  /** Starts the node and the workers that were killed. */
  async revive(): Promise<void> {
    if (this.#killedNode !== undefined) expect(await this.#options.cluster.dev('restart', this.#killedNode)).to.include({ code: 0 });
    for (const member of this.crew) if (member.worker.child.signalCode !== null) member.worker = this.#start(member);
    await Promise.all(this.crew.map(({ worker }) => worker.says('registered')));
  }

  async end(): Promise<void> {
    await Promise.all(this.crew.map(({ worker }) => worker.stop('SIGTERM')));
    for (const { model } of this.crew) model.close();
    this.client.close();
    await this.#options.cluster.down();
    this.shop.remove();
  }

  get logs(): string {
    return this.crew.map(({ id, worker }) => `${id}:\n${worker.log}`).join('\n');
  }

  async #evening(): Promise<void> {
    const { install, say } = this.#options;
    for (const role of roles) {
      const model = await startModel(this.plot.scriptFor(role.account, role.fate));
      const member = { ...role, ...install(role.tool, model.url, this.shop), model };
      this.crew.push({ ...member, worker: this.#start(member) });
    }
    await Promise.all(this.crew.map(({ worker }) => worker.says('registered')));
    const list = join(this.shop.root, 'changes.txt');
    writeFileSync(list, wishes.map(promptOf).join('\n'));
    // The script can't repeat a command, so the leases must outlast even a slow election.
    expect(await this.quorate('task', 'submit', 'fix', '--from', list, '--id', 'night', '--lease', '1m')).to.include({ code: 0 });
    say(`${wishes.length} changes are submitted to ${roles.length} workers in two clones`);
  }

  #start({ id, clone, account, fate, preset, args, env }: Role & Installed): WorkerProcess {
    const agent = ['--id', id, '--account', account, '--preset', preset, ...(fate === 'dies' ? [] : ['--ttl', '1m'])];
    const flags = [...agent, '--worktree', '--push', 'origin', '--save-every', '2s', ...projectFlags, '--', ...args];
    return new WorkerProcess(this.#options.cluster.endpoints.join(), flags, { cwd: this.shop[clone], env: { ...env, WORKER: id } });
  }

  /** Kills a worker once the first half of its change and its tokens are saved. Returns the task's id. */
  async #kill(fate: Fate): Promise<string> {
    const member = this.crew.find((each) => each.fate === fate) ?? expect.fail(`no worker ${fate}`);
    const id = await untilSlowly(`a save of ${member.id}`, async () => {
      const wish = this.plot.struck.get(fate);
      if (wish === undefined || !(await this.#isHalfSaved(wish))) return undefined;
      const { usage } = await this.client.tasks.get(idOf(wish));
      return usage?.['tokens'] === member.model.billed(member.preset).tokens ? idOf(wish) : undefined;
    });
    await member.worker.stop('SIGKILL');
    if (fate === 'restarts') member.worker = this.#start(member);
    this.#options.say(`killed the worker ${member.id} in the middle of ${id}${fate === 'restarts' ? ', and started it again' : ''}`);
    return id;
  }

  async #isHalfSaved(wish: Wish): Promise<boolean> {
    const [, pushed] = /"pushed":"(\w+)"/.exec(JSON.stringify(await this.client.tasks.steps(idOf(wish)))) ?? [];
    return pushed !== undefined && this.shop.git(this.shop.remote, 'show', `${pushed}:${pathOf(wish)}`) === commentOf(wish).trim();
  }

  async #meetLimit(): Promise<void> {
    const { limitMs, say } = this.#options;
    this.plot.beginLimit('team', Date.now() + limitMs);
    const resting = await untilSlowly('the account to rest', async () => {
      const ids = [];
      for await (const { id, rest } of this.client.agents.list()) if (rest !== undefined) ids.push(id);
      return ids.length > 0 ? ids : undefined;
    });
    expect(resting).to.have.members(['server-1', 'server-2']);
    say(`the account team has met its usage limit: ${resting.join(' and ')} rest, and the others go on`);
  }
}
