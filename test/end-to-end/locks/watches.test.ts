import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { createClient } from '../../../src/client/client.ts';
import { staleAfterMs } from '../../../src/core/proofs.ts';
import { runWith } from '../../support/processes/run.ts';
import { untilSlowly } from '../../support/polling.ts';
import { servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

/** Every kind of watch of one session, at the same endpoints. Each has a log of the values and the states it has told. */
class Watches {
  readonly logs = new Map<string, string[]>();
  hasAgentEvents = false;
  readonly #end = new AbortController();
  readonly #running: Promise<unknown>[] = [];

  constructor(endpoints: readonly string[]) {
    const { signal } = this.#end;
    const at = ['--endpoints', endpoints.join(), '--no-learn-voters'];
    for (const command of ['kv watch sessions/', 'session watch s', 'agent watch']) {
      const tell = this.#log(command);
      const out = command === 'agent watch' ? () => void (this.hasAgentEvents = true) : tell;
      this.#running.push(runWith({ interrupt: signal, out, err: tell }, ...command.split(' '), ...at));
    }
    const client = createClient({ endpoints, learnVoters: false });
    signal.addEventListener('abort', () => client.close());
    for (const prefix of [true, false]) {
      const tell = this.#log(`library, prefix ${prefix}`);
      const options = { onStale: () => tell('is stale'), onCurrent: () => tell('is current again') };
      const changes = prefix ? client.kv.watch('sessions/', { ...options, prefix }) : client.sessions.watch('s', options);
      this.#running.push(
        (async () => {
          for await (const change of changes) tell(JSON.stringify(change));
        })(),
      );
    }
  }

  #log(name: string): (text: string) => void {
    const log: string[] = [];
    this.logs.set(name, log);
    return (text) => void log.push(/is (stale|current)|(value-\d)/.exec(text)?.slice(1).join('') ?? text);
  }

  /** Waits until each watch has told as many things, expects just these, and forgets them. */
  async expect(...told: readonly string[]): Promise<void> {
    for (const [name, log] of this.logs) {
      const wanted = told.filter((text) => name !== 'agent watch' || !text.startsWith('value'));
      await untilSlowly(`${name} to tell ${wanted.join()}`, async () => (log.length >= wanted.length ? true : undefined));
      expect(log.splice(0), name).to.deep.equal(wanted);
    }
  }

  async end(): Promise<void> {
    this.#end.abort();
    await Promise.all(this.#running);
  }
}

describe('end to end: watches that lose the cluster @soak', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  /** At the first node alone, and at all nodes, beginning with that one. */
  let pinned: Watches;
  let free: Watches;

  const put = (value: string) =>
    servedCommand('--endpoints', cluster.endpoints.slice(1).join(), 'session', 'put', 's', `"${value}"`, '--ttl', '1h');
  const expectOfAll = async (...told: readonly string[]): Promise<void> => {
    await pinned.expect(...told);
    await free.expect(...told);
  };
  const atNodes = async (command: string, ...nodes: readonly number[]): Promise<void> => {
    for (const node of nodes) expect((await cluster.dev(command, node)).code).to.equal(0);
  };

  before(async () => {
    cluster = await ProcessCluster.up(3);
    await put('value-1');
    pinned = new Watches(cluster.endpoints.slice(0, 1));
    free = new Watches(cluster.endpoints);
    await expectOfAll('value-1');
    await untilSlowly('the watches of agents to begin', async () => {
      await servedCommand('--endpoints', cluster.endpoints.join(), 'agent', 'register', 'a');
      return pinned.hasAgentEvents && free.hasAgentEvents ? true : undefined;
    });
  });

  after(async () => {
    await Promise.all([pinned.end(), free.end()]);
    await cluster.down();
  });

  it('say nothing on a quiet cluster whose leader is killed', async () => {
    const leader = await cluster.leader();
    await atNodes('kill', leader);
    await atNodes('restart', leader);
    await pause(staleAfterMs + 2000);

    await expectOfAll();
  });

  it('are stale at a frozen node, unless they can go to another one', async () => {
    process.kill(cluster.pid(1), 'SIGSTOP');
    try {
      await put('value-2');
      await pinned.expect('stale');
    } finally {
      process.kill(cluster.pid(1), 'SIGCONT');
    }

    await pinned.expect('value-2', 'current');
    await free.expect('value-2');
  });

  for (const [what, nodes] of [
    ['without a majority', [2, 3]],
    ['while all nodes are down', [1, 2, 3]],
  ] as const)
    it(`are stale ${what}, and go on afterwards`, async () => {
      await atNodes('kill', ...nodes);
      await expectOfAll('stale');
      await atNodes('restart', ...nodes);
      await expectOfAll('current');
      await put('value-3');

      await expectOfAll('value-3');
    });
});
