import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect } from 'chai';
import { type BatchRecord, createClient, createWorker, FatalTaskError } from '../../../../src/client/index.ts';
import { cellOf } from '../../../../src/core/cell.ts';
import { until } from '../../../support/polling.ts';
import { Stage, type User } from './stage.ts';

// Each feature meets each circumstance, through the commands that a user types. `handler.sh` has the features' work.

interface Feature {
  readonly name: string;
  readonly flags?: string;
  /** Checks what only this feature promises of a task that has succeeded. */
  readonly check: (job: Job, task: string) => Promise<unknown>;
}

const features: readonly Feature[] = [
  {
    name: 'batches',
    check: async ({ user }, task) => expect(await user.type(`task output ${task}`)).to.contain('some output'),
  },
  {
    name: 'steps',
    async check(job, task) {
      expect(await job.user.type(`task steps ${task}`)).to.contain('first');
      expect(
        job.lines('steps').filter((key) => key.startsWith(`${task}/`)),
        'runs of the step',
      ).to.have.length(1);
    },
  },
  {
    name: 'questions',
    async check({ user, answered }, task) {
      expect(await user.type(`task get ${task}`)).to.contain('blue');
      expect(
        answered.filter((parent) => parent === task),
        'answers',
      ).to.have.length(1);
    },
  },
  {
    name: 'races',
    flags: '--race left,right',
    check: async ({ user }, task) => expect(await user.type(`task get ${task}`)).to.contain(`winner  ${task}.`),
  },
  {
    name: 'changes',
    async check({ user }, task) {
      expect(await user.type(`task diff ${task}`)).to.contain('+++ b/made.txt');
      await user.type(`task review ${task} --approve`);
    },
  },
];

let stage: Stage;

function isAlive(pid: string): boolean {
  try {
    return process.kill(Number(pid), 0);
  } catch {
    return false;
  }
}

/** A batch whose rows use one feature. */
class Job {
  user: User;
  readonly id: string;
  /** The tasks whose questions the user has answered. */
  readonly answered: string[] = [];
  readonly #feature: Feature;

  constructor(user: User, feature: Feature, prefix: string) {
    this.user = user;
    this.#feature = feature;
    this.id = `${prefix}-${feature.name}`;
  }

  async submit(flags = '', rows = 1): Promise<void> {
    const { name, flags: own = '' } = this.#feature;
    await this.user.type(`task submit ${name} --from - --format text --id ${this.id} ${own} ${flags}`, `${this.id}\n`.repeat(rows));
  }

  /** Has the handler hang or fail after its work, or else succeed. */
  steer(way?: 'hold' | 'fail'): void {
    if (way !== undefined) writeFileSync(stage.path(`${this.id}.${way}`), '');
    else for (const each of ['hold', 'fail']) rmSync(stage.path(`${this.id}.${each}`), { force: true });
  }

  lines(kind: 'runs' | 'steps'): readonly string[] {
    const path = stage.path(`${this.id}.${kind}`);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').filter(Boolean) : [];
  }

  async questions(): Promise<readonly { readonly id: string; readonly parent: string }[]> {
    if (this.#feature.name !== 'questions') return [];
    const { items } = await this.user.json<{ items: { gate: string; task: string }[] }>('waiting');
    const asked = items.filter(({ gate }) => gate === 'agent');
    const tasks = await Promise.all(asked.map(({ task }) => this.user.json<{ id: string; parent: string }>(`task get ${task}`)));
    return tasks.filter(({ parent }) => parent.startsWith(this.id));
  }

  /** Submits a row, and waits until it hangs or has asked its question. */
  async begin(): Promise<void> {
    this.steer('hold');
    await this.submit();
    await until(`${this.id} to begin`, async () => this.lines('runs')[0] ?? (await this.questions())[0]);
  }

  /** Answers its questions until the batch has ended, or waits for the person to type this command. */
  settle(next?: string): Promise<BatchRecord> {
    return until(`${this.id} to settle`, async () => {
      for (const { id, parent } of await this.questions()) {
        await this.user.type(`answer ${id} blue`);
        this.answered.push(parent);
      }
      const isStuck = next !== undefined && (await this.user.type('waiting')).includes(`quorate ${next}`);
      const batch = await this.user.json<BatchRecord>(`batch get ${this.id}`);
      return batch.state === 'ended' || (isStuck && batch.counts.running === 0) ? batch : undefined;
    });
  }

  async die(flags = ''): Promise<void> {
    this.steer('fail');
    await this.submit(`--max-attempts 1 ${flags}`);
    expect((await this.settle()).counts).to.include({ dead: 1 });
    expect(await this.user.type(`task results --batch ${this.id} -o csv`)).to.contain('invalid key');
    this.steer();
  }

  async succeed(): Promise<void> {
    const { counts, total } = await this.settle();
    expect(counts.succeeded, await this.user.type(`task results --batch ${this.id} -o csv`)).to.equal(total);
    for (let row = 1; row <= total; row++) await this.#feature.check(this, `${this.id}-${row}`);
    // The loser of a race may still report its cost.
    await until('the costs of the rows to add up', async () => {
      const { items } = await this.user.json<{ items: { cost: number }[] }>(`task results --batch ${this.id}`);
      const { usage } = await this.user.json<BatchRecord>(`batch get ${this.id}`);
      return items.reduce((sum, { cost }) => sum + cost, 0) === usage['usd'] || undefined;
    });
  }
}

function withEachFeature(title: string, test: (feature: Feature) => Promise<void>): void {
  for (const feature of features) it(`${feature.name} ${title}`, () => test(feature));
}

describe('end to end: pairs of features', function () {
  this.timeout(120_000);
  let admin: User;

  before(async () => {
    stage = new Stage();
    admin = await stage.cluster('main', 1);
    await admin.type('queue set forgetful --dead-keep 0');
    await stage.hire(admin);
  });
  after(() => stage.down());

  withEachFeature('are retried from the history', async (feature) => {
    const job = new Job(admin, feature, 'retry');
    await job.die('--queue forgetful');

    await admin.type(`task retry ${job.id}-1`);

    await job.succeed();
  });

  withEachFeature('stop at a cancel, and go on after a retry', async (feature) => {
    const job = new Job(admin, feature, 'cancel');
    await job.begin();

    await admin.type(`task cancel --batch ${job.id}`);
    await until(
      'its commands and questions to end',
      async () => (await job.questions()).length + job.lines('runs').filter(isAlive).length === 0 || undefined,
    );
    expect((await job.settle()).counts).to.include({ cancelled: 1 });
    job.steer();
    await admin.type(`task retry --batch ${job.id} --state cancelled`);

    await job.succeed();
  });

  withEachFeature("wait at their batch's budget", async (feature) => {
    const job = new Job(admin, feature, 'capped');

    await job.submit('--batch-budget usd=1', 2);

    expect((await job.settle(`batch budget ${job.id}`)).counts.waiting).to.be.at.least(1);
    expect(job.lines('runs').length).to.be.within(1, feature.name === 'races' ? 2 : 1);
    await admin.type(`batch budget ${job.id} usd=10`);
    await job.succeed();
  });

  withEachFeature('get no new budget by a retry', async (feature) => {
    const job = new Job(admin, feature, 'budget');
    job.steer('fail');
    await job.submit(`--max-attempts 1 --queue forgetful --budget usd=${feature.name === 'races' ? 2 : 1}`);
    // A change saves its files after the tool's turn, and so meets its budget before it can die.
    await job.settle(`task budget ${job.id}-1`);
    job.steer();

    await admin.type(`task retry --batch ${job.id}`);

    expect((await job.settle(`task budget ${job.id}-1`)).counts).to.include({ waiting: 1 });
    await admin.type(`task budget ${job.id}-1 usd=10`);
    await job.succeed();
  });

  it('1,500 dead rows are all retried with their steps, and their costs include their children', async () => {
    await using client = createClient({ endpoints: [admin.env['QUORATE_ENDPOINTS'] ?? ''], token: admin.env['QUORATE_TOKEN'] ?? '' });
    let steps = 0;
    let isMended = false;
    const worker = createWorker({ client, agent: { id: 'library', capabilities: [], concurrency: 200 } });
    worker.onTask('child', async (task) => task.usage({ usd: 2 }));
    worker.onTask('many', async ({ id }, ctx) => {
      await ctx.step('first', ({ spend }) => [steps++, spend({ usd: 0.01 })]);
      if (!isMended) throw new FatalTaskError('not yet');
      if (id !== 'many-1') return;
      await ctx.spawn('kids', [{ type: 'child', payload: 0 }]);
      await ctx.join('joined', 'kids');
    });
    await worker.start();
    const { err } = await admin.try('task submit many --from - --id many --budget usd=5 --wait', 'row\n'.repeat(1500));

    isMended = true;
    const said = [await admin.try('task retry --batch many'), await admin.try('batch wait many')].map(({ out }) => out);
    await worker.drain();

    expect(err).to.contain('--budget usd=5 is for each row, so 1500 rows may spend usd=7500');
    expect([steps, ...said]).to.deep.equal([1500, 'requeued 1500 failed tasks\n', 'batch many: 1500 succeeded; cost usd=17\n']);
    expect(await admin.json('task results --batch many')).to.nested.include({ 'items[0].cost': 2.01, 'items[1].cost': 0.01 });
  });

  it('503 rows with a wrong key show their error before any is dead', async () => {
    writeFileSync(stage.path('key.fail'), '');
    const waiting = admin.try('task submit batches --from - --id key --backoff 1m --wait', 'key\n'.repeat(503));

    const shown = await until('a failure', async () => /^[^]*failed attempt.*/.exec((await admin.try('batch get key')).out)?.[0]);
    await admin.type('task cancel --batch key');

    for (const text of [shown, (await waiting).err]) expect(text).to.match(/failed attempts?, most often as in key-\d+: .*invalid key/);
    expect(shown).to.not.contain('dead');
  });

  describe('with the tokens of a swarm', () => {
    let owner: User;
    let stranger: User;

    before(async () => {
      await admin.type('queue set red --swarm red --dead-keep 0');
      owner = await admin.withToken('--can submit,read,approve,work --swarm red');
      stranger = await admin.withToken('--can submit,read,approve --swarm blue');
      await stage.hire(await admin.withToken('--can work,submit --swarm red'), '--swarms', 'red');
    });

    withEachFeature('obey only their owner', async (feature) => {
      const job = new Job(owner, feature, 'token');
      await job.die('--swarm red --queue red');

      for (const line of [`task retry --batch ${job.id}`, `task cancel --batch ${job.id}`, `batch budget ${job.id} usd=0`])
        expect(await stranger.try(line), line).to.include({ code: 7 });
      await owner.type(`task retry --batch ${job.id}`);

      await job.succeed();
    });
  });

  describe('after a backup and its restore', () => {
    const jobs = new Map<Feature, readonly [ended: Job, begun: Job]>();

    before(async () => {
      await stage.hire(admin);
      for (const feature of features) jobs.set(feature, [new Job(admin, feature, 'ended'), new Job(admin, feature, 'begun')]);
      await Promise.all([...jobs.values()].flatMap(([ended, begun]) => [ended.submit().then(() => ended.settle()), begun.begin()]));
      await stage.dismiss();
      await admin.type(`snapshot save ${stage.path('whole.snap')}`);
      const user = await stage.restored(stage.path('whole.snap'));
      for (const job of [...jobs.values()].flat()) Object.assign(job, { user }).steer();
      await stage.hire(user);
    });

    withEachFeature('have all of their ended work, and finish the rest', async (feature) => {
      for (const job of jobs.get(feature) ?? expect.fail('it has no jobs')) await job.succeed();
    });

    it('a backup without the history says all that it leaves out', async () => {
      const { out } = await admin.try(`snapshot save ${stage.path('bare.snap')} --no-history`);

      expect(out).to.match(/left out +secrets, history .*diffs, transcripts, files.*\nnot restored +tokens/);
      const inspected = await admin.try(`snapshot inspect ${stage.path('bare.snap')} -o json`);
      expect(JSON.parse(inspected.out)).to.deep.include({ leftOut: ['secrets'], historyLeftOut: true });
    });
  });

  describe('with two cells', () => {
    let user: User;

    before(async () => {
      user = await stage.cluster('cells', 2);
      await stage.hire(user);
    });

    withEachFeature('run and are retried in the cell that the user does not ask', async (feature) => {
      const job = new Job(user, feature, ['{night}', '{day}', '{noon}'].find((part) => cellOf(part, 2) === 1) ?? '');
      await job.die();

      await user.type(`task retry --batch ${job.id}`);

      await job.succeed();
    });

    it('a backup needs the name of its cell', async () => {
      const save = `snapshot save ${stage.path('cell.snap')}`;

      expect((await user.try(save)).err).to.contain('the cluster has 2 cells, and a backup holds one');
      await user.type(`${save} --cell 1`);
    });
  });
});
