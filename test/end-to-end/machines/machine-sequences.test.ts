import { expect } from 'chai';
import { SeededRandom } from '../../../src/core/random.ts';
import { type Host, Lan } from '../../support/processes/hosts.ts';
import { firstSeed } from '../../support/seeds.ts';

/** A machine as the test knows it, from the commands that it has run. */
interface Machine {
  readonly name: string;
  readonly host: Host;
  readonly url: string;
  place: 'outside' | 'member' | 'revoked';
  runs: boolean;
  isAdmin: boolean;
}

type Outcome = Awaited<ReturnType<Host['run']>>;

/** Up to five machines with nodes, and one with a worker. It checks each command's words against what it has done. */
class Household {
  readonly story: string[] = [];
  readonly #random: SeededRandom;
  readonly #machines: Machine[] = [];
  #box!: Host;
  /** `advised`: its last `up` has failed, and has said what to do. */
  #worker: 'working' | 'down' | 'advised' = 'working';
  /** As the cluster has named them after the last change. */
  #voters: readonly string[] = ['m1'];

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  async begin(lan: Lan): Promise<void> {
    for (const number of [1, 2, 3, 4, 5]) {
      const name = `m${number}`;
      const address = `10.77.0.${number}`;
      const isFirst = number === 1;
      const host = await lan.add(name, address);
      this.#machines.push({
        name,
        host,
        url: `https://${address}:7400`,
        place: isFirst ? 'member' : 'outside',
        runs: isFirst,
        isAdmin: isFirst,
      });
    }
    this.#box = await lan.add('box', '10.77.0.9');
    const { host } = this.#pick(this.#running);
    await host.must('quorate up');
    await this.#box.must(await host.must('quorate invite --worker'));
    await this.#box.must(`quorate agent run --detach --id w --exec 'echo done'`);
  }

  async step(): Promise<void> {
    const where = (place: Machine['place']) => this.#machines.filter((each) => each.place === place);
    const members = where('member');
    const isServing = this.#spare >= 0;
    const on = (machines: readonly Machine[], act: (machine: Machine) => Promise<void>) =>
      machines.length === 0 ? [] : [() => act(this.#pick(machines))];
    const joins = on(isServing ? where('outside') : [], (machine) => this.#join(machine));
    const ups = on([...members.filter(({ runs }) => !runs), ...where('revoked')], (machine) => this.#up(machine));
    await this.#pick([
      ...joins,
      ...joins,
      ...ups,
      ...ups,
      ...on(this.#running, (machine) => this.#down(machine)),
      ...on(members.length > 1 ? members : [], (machine) => this.#leave(machine)),
      ...on(isServing && members.length > 1 ? this.#running : [], (machine) => this.#revokeBy(machine)),
      () => (this.#worker === 'down' ? this.#workerUp() : this.#workerDown()),
    ])();
    await this.#checkWorker();
  }

  /** Brings all back, after which the worker must work. */
  async end(): Promise<void> {
    for (const machine of this.#machines) if (machine.place === 'member' && !machine.runs) await this.#up(machine);
    if (this.#worker === 'down') await this.#workerUp();
    expect(this.#spare).to.be.at.least(0);
    await this.#checkWorker();
  }

  get #running(): readonly Machine[] {
    return this.#machines.filter(({ place, runs }) => place === 'member' && runs);
  }

  /** The running voters beyond a majority. */
  get #spare(): number {
    return this.#running.filter(({ name }) => this.#voters.includes(name)).length - (Math.floor(this.#voters.length / 2) + 1);
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)] as T;
  }

  async #run(host: Host, who: string, line: string): Promise<Outcome> {
    const outcome = await host.run(line);
    this.story.push(`${who}$ ${line.slice(0, 50)} -> ${outcome.code}\n${outcome.out}\n${outcome.err}`);
    return outcome;
  }

  /** The voters that a command's last sentence rests on must be those of the cluster, and the sentence must follow. */
  async #checkTolerance({ err }: Outcome): Promise<void> {
    const [witness] = this.#running;
    if (witness !== undefined) {
      const listed = await witness.host.must('quorate machine list --consistency local');
      this.#voters = [...listed.matchAll(/^(\w+) +voter/gm)].map(([, name = '']) => name);
    }
    const sentences = ['tolerates no failure', 'tolerates the loss of any one machine', 'tolerates the loss of any 2 machines'];
    expect(err).to.contain(sentences[this.#spare] ?? 'The cluster is stopped');
  }

  async #admin(machine = this.#running.find(({ isAdmin }) => isAdmin)): Promise<Machine> {
    if (machine?.isAdmin === true) return machine;
    const voter =
      this.#running.find(({ isAdmin }) => isAdmin) ?? this.#pick(this.#running.filter(({ name }) => this.#voters.includes(name)));
    if (!voter.isAdmin) expect((await this.#run(voter.host, voter.name, 'quorate up --admin')).code).to.equal(0);
    voter.isAdmin = true;
    return voter;
  }

  async #join(machine: Machine): Promise<void> {
    const outcome = await this.#run(machine.host, machine.name, await (await this.#admin()).host.must('quorate invite'));
    expect(outcome.code).to.equal(0);
    Object.assign(machine, { place: 'member', runs: true, isAdmin: false });
    await this.#checkTolerance(outcome);
  }

  async #up(machine: Machine): Promise<void> {
    let outcome = await this.#run(machine.host, machine.name, 'quorate up');
    if (machine.place === 'revoked') {
      expect(outcome.code).not.to.equal(0);
      await machine.host.must('quorate leave --force');
      machine.place = 'outside';
      return;
    }
    const other = this.#running.find(({ name }) => this.#voters.includes(name));
    machine.runs = true;
    if (this.#spare < 0) return void expect(outcome.code).not.to.equal(0);
    if (outcome.code !== 0 && outcome.err.includes('--endpoints'))
      outcome = await this.#run(machine.host, machine.name, `quorate up --endpoints ${other?.url}`);
    expect(outcome.code).to.equal(0);
    await this.#checkTolerance(outcome);
  }

  async #down(machine: Machine): Promise<void> {
    const wasServing = this.#spare >= 0;
    const outcome = await this.#run(machine.host, machine.name, 'quorate down');
    machine.runs = false;
    expect(outcome.code).to.equal(0);
    await this.#checkTolerance(outcome);
    expect(outcome.err.includes('the cluster stops')).to.equal(wasServing && this.#spare < 0);
  }

  async #leave(machine: Machine): Promise<void> {
    const isOnlyAdmin = machine.isAdmin && this.#machines.every((each) => each === machine || each.place !== 'member' || !each.isAdmin);
    const outcome = await this.#run(machine.host, machine.name, 'quorate leave');
    // A machine that the cluster can't spare stays, and its node runs.
    if (outcome.code !== 0) {
      machine.runs = true;
      expect(this.#machines.some(({ place, runs }) => place === 'member' && !runs) || outcome.err.includes('--endpoints')).to.equal(true);
      return;
    }
    Object.assign(machine, { place: 'outside', runs: false, isAdmin: false });
    await this.#checkTolerance(outcome);
    expect(outcome.err.includes('only machine of an administrator')).to.equal(isOnlyAdmin);
  }

  async #revokeBy(chosen: Machine): Promise<void> {
    const admin = await this.#admin(chosen);
    const machine = this.#pick(this.#machines.filter((each) => each.place === 'member' && each !== admin));
    // The cluster would keep the node of a voter that it can't spare, in a state that this test doesn't follow.
    if (machine.runs && this.#voters.includes(machine.name) && this.#spare === 0 && this.#voters.length > 1) return;
    const outcome = await this.#run(admin.host, admin.name, `quorate machine revoke ${machine.name}`);
    expect(outcome.code).to.equal(0);
    Object.assign(machine, { place: 'revoked', isAdmin: false });
    await this.#checkTolerance(outcome);
  }

  async #workerDown(): Promise<void> {
    expect((await this.#run(this.#box, 'box', 'quorate down')).code).to.equal(0);
    this.#worker = 'down';
  }

  async #workerUp(): Promise<void> {
    const outcome = await this.#run(this.#box, 'box', 'quorate up');
    this.#worker = outcome.code === 0 ? 'working' : 'advised';
    if (outcome.code === 0) await this.#checkTolerance(outcome);
    else expect(outcome.err).to.contain('`quorate up` on the machines of the voters').and.contain('quorate up --endpoints');
  }

  async #checkWorker(): Promise<void> {
    if (this.#worker === 'down' || this.#spare < 0) return;
    const { host, url } = this.#pick(this.#running);
    if (this.#worker === 'advised') expect((await this.#run(this.#box, 'box', `quorate up --endpoints ${url}`)).code).to.equal(0);
    this.#worker = 'working';
    expect(await host.must('quorate task submit job --wait --timeout 60s')).to.contain('done');
  }
}

async function play(seed: number, steps: number): Promise<void> {
  const lan = new Lan();
  const household = new Household(seed);
  await lan.start();
  try {
    await household.begin(lan);
    for (let step = 0; step < steps; step++) await household.step();
    await household.end();
  } catch (error) {
    throw new Error(`seed ${seed}: ${String(error)}\n${household.story.join('\n')}`, { cause: error });
  } finally {
    await lan.end();
  }
}

describe('end to end: drawn sequences of join, leave, revoke, down and up', function () {
  this.timeout(1_800_000);

  before(function () {
    if (process.getuid?.() !== 0) this.skip();
  });

  it('say what is true, and strand no worker @soak', () => play(firstSeed, 6));

  for (let seed = firstSeed + 1; seed <= firstSeed + Number(process.env['SEEDS'] ?? 3); seed++)
    it(`do so for the 20 commands of seed ${seed} @soak`, () => play(seed, 20));
});
