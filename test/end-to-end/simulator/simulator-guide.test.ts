import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { untilSlowly } from '../../support/polling.ts';
import { inProcess } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const guide = readFileSync(fileURLToPath(new URL('../../../../docs/guide/simulator.md', import.meta.url)), 'utf8');

describe('end to end: the real split of the guide to the simulator @soak', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster | undefined;
  after(() => cluster?.down());

  it('runs, and each command comes to print what its comment says', async () => {
    const [up = '', ...lines] = /^```sh\n([^`]*)\n```/m.exec(guide)?.[1]?.split('\n') ?? [];
    cluster = await ProcessCluster.up(Number(/^quorate dev up --nodes (\d) --detach$/.exec(up)?.[1]));
    const { directory, endpoints } = cluster;
    expect(lines.join()).to.match(/dev partition.*dev heal.*partition history/);

    for (const line of lines.map((each) => each.replaceAll('real.svg', join(directory, 'real.svg')))) {
      const [command = '', comment = ''] = line.split(/ +# /);
      const where = command.includes(' dev ') ? ['--dir', directory] : ['--endpoints', endpoints.join()];
      await untilSlowly(line, async () => {
        const { code, stdout } = await inProcess(...command.split(' ').slice(1), ...where);
        return code === 0 && stdout.includes(comment) ? true : undefined;
      });
    }
  });
});
