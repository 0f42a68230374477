import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { build } from 'esbuild';
import { createClient, type QuorateClient } from '../../../../src/client/index.ts';
import { putKey, servedCall, until } from '../../../support/polling.ts';
import { inProcess } from '../../../support/processes/executable.ts';
import { ProcessCluster } from '../../../support/processes/process-cluster.ts';
import { Ledger, nowUs } from './ledger.ts';
import { type Holder, type Language, Raisers, type Setup } from './raisers.ts';

/** Few are shells, because each of their raises starts four processes. */
const languages = Array.from({ length: 20 }, (_, at): Language => (at < 2 ? 'shell' : at % 2 === 0 ? 'TypeScript' : 'Python'));

/** Begins a fault of a holder, and returns the function that ends it. */
const holderFaults = {
  frozen({ process }: Holder) {
    process.kill('SIGSTOP');
    return () => void process.kill('SIGCONT');
  },
  cutOff({ cables }: Holder) {
    for (const cable of cables) cable.cut();
    return () => {
      for (const cable of cables) cable.mend();
    };
  },
};

/** Each fault lasts until another raiser has raised the counter, so no step depends on the machine's speed. */
class Faults {
  readonly #cluster: ProcessCluster;
  readonly #raisers: Raisers;
  readonly #ledger: Ledger;

  constructor(cluster: ProcessCluster, raisers: Raisers, ledger: Ledger) {
    this.#cluster = cluster;
    this.#raisers = raisers;
    this.#ledger = ledger;
  }

  /** Stops a holder between its read and its write, until its lock has passed. Returns the outcome of that write. */
  async outlive(language: Language, fault: keyof typeof holderFaults): Promise<string> {
    const holder = await this.#raisers.nextHolder(language);
    const end = holderFaults[fault](holder);
    await this.#raiseAfter(holder);
    end();
    if (language === 'shell') {
      await until('`quorate lock` to exit', () => holder.process.exitCode ?? undefined);
      return `exit ${holder.process.exitCode}`;
    }
    const raise = holder.resume();
    return await until('the late write to end', () => raise.end?.outcome);
  }

  /** Kills a holder whose write may be on its way. */
  async kill(language: Language): Promise<void> {
    const holder = await this.#raisers.nextHolder(language);
    holder.resume();
    await new Promise((resolve) => setTimeout(resolve, 1));
    holder.process.kill('SIGKILL');
    await this.#raiseAfter(holder);
  }

  /** Takes the leader away while a holder writes. */
  async loseLeader(language: Language, fault: 'killed' | 'frozen' | 'cutOff'): Promise<void> {
    const leader = await this.#cluster.leader();
    const others = [1, 2, 3].filter((node) => node !== leader);
    const [begin, end] = {
      killed: [`kill ${leader}`, `restart ${leader}`],
      frozen: [`pause ${leader}`, `resume ${leader}`],
      cutOff: [`partition ${leader}/${others.join()}`, 'heal'],
    }[fault];
    const holder = await this.#raisers.nextHolder(language);
    await this.#dev(begin);
    holder.resume();
    await this.#raiseAfter(holder);
    await this.#dev(end);
    await putKey(this.#cluster.endpoints[leader - 1], 'back', '');
  }

  async #dev(line = ''): Promise<void> {
    const { code, stderr } = await inProcess('dev', ...line.split(' '), '--dir', this.#cluster.directory);
    expect(code, stderr).to.equal(0);
  }

  async #raiseAfter({ fence }: Holder): Promise<void> {
    await until('a raise by a later holder', () => this.#ledger.acknowledged.find((raise) => raise.fence > fence));
  }
}

describe('end to end: twenty processes in three languages raise one counter under one lock', function () {
  this.timeout(300_000);
  let cluster: ProcessCluster;
  let client: QuorateClient;
  const programOf = (): string => join(cluster.directory, 'raiser.mjs');

  before(async () => {
    cluster = await ProcessCluster.up(3);
    client = createClient({ endpoints: cluster.endpoints });
    // As one file it starts much sooner.
    await build({
      entryPoints: [fileURLToPath(new URL('./raiser.js', import.meta.url))],
      outfile: programOf(),
      bundle: true,
      platform: 'node',
      format: 'esm',
      banner: { js: "const require=process.getBuiltinModule('module').createRequire(import.meta.url);" },
    });
  });

  after(async () => {
    client.close();
    await cluster.down();
  });

  /** Returns how many raises the counter lacks in the end, and the checker's verdict. */
  async function raiseDuring(mode: Setup['mode'], script: (faults: Faults) => Promise<void>) {
    const counter = `${mode}-counter`;
    const ledger = new Ledger();
    await putKey(cluster.endpoints[0], counter, '0 0');
    const raisers = new Raisers(languages, { endpoints: cluster.endpoints, counter, mode, program: programOf(), ledger });
    try {
      await until('all to stand in line', async () => {
        const { holders, waiters } = await servedCall(() => client.locks.get(counter));
        return new Set([...holders, ...waiters].map(({ owner }) => owner)).size >= languages.length - 2 || undefined;
      });
      await until('a raise in each language', () => new Set(ledger.acknowledged.map(({ language }) => language)).size === 3 || undefined);
      await script(new Faults(cluster, raisers, ledger));
    } finally {
      await raisers.end();
    }
    const invokedUs = nowUs();
    const count = ledger.noteRead((await servedCall(() => client.kv.get(counter)))?.value ?? '', invokedUs);
    expect(raisers.crashes).to.deep.equal([]);
    return { lost: ledger.acknowledged.length + ledger.proven.length - count, isLinearizable: ledger.isLinearizable };
  }

  it('loses no raise with fenced writes, while leaders and holders are killed, frozen and cut off @soak', async () => {
    const outcome = await raiseDuring('fenced', async (faults) => {
      expect(await faults.outlive('Python', 'frozen')).to.equal('refused');
      expect(await faults.outlive('TypeScript', 'cutOff')).to.equal('refused');
      expect(await faults.outlive('shell', 'frozen')).to.equal('exit 5');
      await faults.loseLeader('Python', 'killed');
      await faults.kill('TypeScript');
      await faults.loseLeader('TypeScript', 'frozen');
      await faults.kill('shell');
      await faults.loseLeader('shell', 'cutOff');
      await faults.kill('Python');
    });

    expect(outcome).to.deep.equal({ lost: 0, isLinearizable: true });
  });

  it('loses a raise without the fence, at the first of those faults', async () => {
    const { lost, isLinearizable } = await raiseDuring('unfenced', async (faults) => {
      expect(await faults.outlive('Python', 'frozen')).to.equal('written');
    });

    expect(lost).to.be.above(0);
    expect(isLinearizable).to.equal(false);
  });
});
