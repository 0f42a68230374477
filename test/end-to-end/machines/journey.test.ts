import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { until } from '../../support/polling.ts';
import { type Host, Lan } from '../../support/processes/hosts.ts';

const rows = ['1', '2', '3', '4', '5', '6'];

/** Notes its start, and ends once a file with the number of its row is there. */
const command = 'n=$(cat); echo $n >> started; until [ -e go-$n ]; do sleep 0.5; done; echo done-$n';

async function shows(host: Host, line: string, wanted: RegExp): Promise<void> {
  let last = { out: '', err: '' };
  await until(`${line} to show ${wanted}`, async () => {
    last = await host.run(line);
    return wanted.test(last.out) ? true : await pause(500, undefined);
  }).catch((error: unknown) => expect.fail(`${String(error)}, but it shows:\n${last.out}\n${last.err}`));
}

describe('end to end: one pasted line for each machine @soak', function () {
  this.timeout(240_000);
  let [lan, laptop, box, desk, attic] = [] as unknown as [Lan, Host, Host, Host, Host];
  const started = async () => (await box.must('sort started')).split('\n');

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    lan = new Lan();
    await lan.start();
    laptop = await lan.add('laptop', '10.77.0.1');
    box = await lan.add('box', '10.77.0.2');
    desk = await lan.add('desk', '10.77.0.3');
    attic = await lan.add('attic', '10.77.0.4');
  });

  after(() => (process.getuid?.() === 0 ? lan.end() : undefined));

  it('begins with one node on loopback, and a batch from any folder', async () => {
    expect(await laptop.must('quorate up')).to.contain('laptop is up');
    await laptop.must(
      'mkdir work; cd work; cat > rows.txt; quorate task submit row --from rows.txt --id night --max-attempts 1',
      rows.join('\n'),
    );

    expect((await laptop.must('ss -Hltn')).match(/\S+:\d+/g)).to.have.members(['127.0.0.1:7400', '127.0.0.1:7500']);
  });

  it('adds a worker', async () => {
    await box.must(await laptop.must('quorate invite --worker'));
    await box.must(`quorate agent run --detach --concurrency 2 --stdin text --exec '${command}'`);

    await shows(box, 'sort started', /^1\n2$/);
  });

  it('adds two nodes, which vote once both are there', async () => {
    const second = await laptop.must('quorate invite');
    const third = await laptop.must('quorate invite');

    expect(await desk.must(second)).to.contain('a learner at https://10.77.0.3:7400');
    await attic.must('quorate join -', `${third}\r\n`);

    await shows(desk, 'quorate machine list', /laptop +voter.*\nbox +worker.*\ndesk +voter.*\nattic +voter/);
    // The worker learns the voters by itself: no other client runs on its machine.
    await shows(box, 'cat .config/quorate/voters/home.json', /10\.77\.0\.4/);
  });

  it("starts no command again when the worker's link drops for 60 s", async () => {
    box.setLink(false);
    await box.must('touch go-1');
    await pause(60_000);
    box.setLink(true);

    await shows(box, 'cat started', /3/);
    expect(await started()).to.deep.equal(['1', '2', '3']);
  });

  it('ends the batch whole when the first machine is cut off for good', async () => {
    laptop.setLink(false);
    await box.must(`touch ${rows.map((row) => `go-${row}`).join(' ')}`);

    await shows(box, 'quorate task results --batch night -o csv', new RegExp(rows.map((row) => `done-${row}`).join('.*\\s+.*')));
    expect(await started()).to.deep.equal(rows);
    await laptop.powerOff();
  });

  it('takes back a host that returns with a new address', async () => {
    // As after a power cut, the other machine gets no reset for its connections.
    attic.setLink(false);
    await attic.powerOff();
    await attic.boot('10.77.0.44');
    await attic.must('quorate up');

    await shows(desk, 'quorate machine list', /attic +voter +https:\/\/10\.77\.0\.44:7400/);
  });

  it('lets the user of a voter take over, and revoke the lost machine', async () => {
    expect(await desk.refused('quorate machine revoke laptop')).to.contain('admin');
    await desk.must('quorate up --admin');
    await desk.must('quorate machine revoke laptop');

    await shows(desk, 'quorate machine list', /^NAME.*\nbox .*\ndesk .*admin.*\nattic .*$/);
    await shows(box, 'quorate doctor', /endpoints +all \d answer/);
  });
});
