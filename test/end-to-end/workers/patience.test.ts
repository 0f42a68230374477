import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/index.ts';
import { startOf } from '../../../src/process/process-list.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { WorkerProcess } from '../../support/coding-tools/worker-process.ts';
import { Shop } from '../../support/executor/shop.ts';
import { until } from '../../support/polling.ts';
import { Cable } from '../../support/processes/cable.ts';
import { run } from '../../support/processes/run.ts';

const begin = 'echo ran >> "$ROOT/$QUORATE_TASK_ID"';
const awaitFile = (name: string): string => `until [ -e "$ROOT/${name}" ]; do sleep 0.2; done`;
const finish = `${begin}; ${awaitFile('cut')}; echo late >&2; echo kept > "$QUORATE_FILES_DIR/note"; echo 2 | tee price.txt`;

const python = `
import os, sys, time, quorate
worker = quorate.Worker(sys.argv[1], name="python", concurrency=2, patience=1)
def work(task):
    with open(task.id, "a") as file: file.write("ran\\n")
    while not os.path.exists("cut"): time.sleep(0.1)
    return 2
worker.on("python-result")(lambda task, ctx: [work(task), ctx.output("late\\n")][0])
worker.on("python-step")(lambda task, ctx: ctx.step("one", lambda: work(task)))
worker.run()`;

describe('end to end: patient workers, whose link loses all packets for longer than a lease', () => {
  let node: LocalNode;
  let client: QuorateClient;
  let shop: Shop;
  let cable: Cable;
  let pythonWorker: ChildProcess;
  const workers: WorkerProcess[] = [];
  const during = { explanation: '', laterFence: -1, ownLease: '' };

  function start(url: string, id: string, exec: string, ...flags: string[]): WorkerProcess {
    const cwd = flags.includes('--worktree') ? shop.first : shop.root;
    const worker = new WorkerProcess(url, ['--id', id, '--types', id, '--exec', exec, ...flags], { cwd, env: shop.env });
    workers.push(worker);
    return worker;
  }
  const begun = (id: string, more = {}) => client.tasks.submit({ id, type: id, maxAttempts: 1, ...more }).then(() => shop.written(id));
  const explain = async (id: string) => (await run('explain', 'task', id, '--endpoints', node.base)).out;

  before(async () => {
    node = await localNode();
    shop = new Shop();
    client = createClient({ endpoints: [node.base] });
    cable = new Cable(node.base);
    const url = await cable.open();
    const brief = ['--patience', '1s'];
    start(url, 'running', `${begin}; ${awaitFile('mended')}; echo 2`);
    start(url, 'finished', finish, ...brief);
    start(url, 'change', finish, ...brief, '--worktree', '--check', 'true');
    const stopped = start(url, 'step', `quorate step run one -- sh -c '${begin}; ${awaitFile('cut')}; echo 2'`, ...brief);
    const env = { ...shop.env, PYTHONPATH: fileURLToPath(new URL('../../../../sdk', import.meta.url)) };
    pythonWorker = spawn(process.env['PYTHON'] ?? 'python3', ['-B', '-c', python, url], { cwd: shop.root, env, stdio: 'ignore' });
    await Promise.all(['running', 'finished', 'change', 'step', 'python-result', 'python-step'].map((id) => begun(id)));
    await begun('own-lease', { type: 'running', leaseMs: 5000 });

    cable.cut();
    writeFileSync(join(shop.root, 'cut'), '');
    const silence = (ms: number) =>
      until('the silence', async () => Number((await client.agents.get('running')).lastSeenMs) > ms || undefined);
    await until('the suspicion', async () => (await client.agents.get('running')).status === 'suspect' || undefined);
    await client.tasks.submit({ id: 'later', type: 'running' });
    await stopped.says('is stopped');
    await silence(14_000);
    during.explanation = await explain('running');
    during.laterFence = (await client.tasks.get('later')).fence ?? 0;
    during.ownLease = (await client.tasks.result('own-lease')).state;
    cable.mend();
    writeFileSync(join(shop.root, 'mended'), '');
  });
  after(async () => {
    pythonWorker.kill('SIGKILL');
    await Promise.all(workers.map((worker) => worker.stop('SIGTERM')));
    client.close();
    cable.close();
    await node.stop();
    shop.remove();
  });

  for (const id of ['running', 'finished', 'change', 'step', 'python-result', 'python-step'])
    it(`does the work of the task "${id}" once, in its first attempt`, async () => {
      expect(await client.tasks.result(id)).to.include({ state: 'succeeded', attempt: 1 });
      expect(await shop.written(id)).to.equal('ran');
    });

  it('keeps the output and the files that were made meanwhile', async () => {
    for (const id of ['finished', 'change', 'python-result']) expect((await client.tasks.output(id)).text).to.contain('late\n');
    for (const id of ['finished', 'change']) expect(Buffer.from(await client.tasks.file(id, 'note')).toString()).to.equal('kept\n');
  });

  it("says when a task moves, obeys a task's own lease, and assigns nothing to a silent agent", () => {
    expect(during.explanation).to.match(/running is patient and has been silent for .*: in about .* s, the task moves/);
    expect(during).to.include({ ownLease: 'dead', laterFence: 0 });
  });

  it('moves the task of a killed worker once its command has ended', async () => {
    const killed = start(node.base, 'crash', 'echo $$ > "$ROOT/crash"; exec sleep 100');
    const pid = Number(await begun('crash', { maxAttempts: 2 }));

    await killed.stop('SIGKILL');

    await until('the return', async () => (await client.tasks.get('crash')).state === 'pending' || undefined);
    expect(startOf(pid)).to.equal(undefined);
    expect(await client.agents.get('crash')).to.include({ status: 'down' });
  });
});
