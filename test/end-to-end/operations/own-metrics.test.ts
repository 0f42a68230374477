import { spawn } from 'node:child_process';
import { expect } from 'chai';
import { createClient } from '../../../src/client/index.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';
import { root, textOf } from './monitoring-files.ts';

describe("end to end: a handler's own metrics", () => {
  it("are served as the manual's program says, and count a step once although its task runs twice", async () => {
    const [, program = ''] = /^## A handler's own metrics$[^]*?^```js\n([^]*?)^```$/m.exec(textOf('docs/observability.md')) ?? [];
    const port = await freePorts(1);
    const cluster = await ProcessCluster.up(1);
    const env = { QUORATE_ENDPOINTS: cluster.endpoints.join() };
    const worker = spawn(process.execPath, ['--input-type=module', '-e', program.replace('9464', String(port))], { cwd: root, env });
    try {
      await using client = createClient({ endpoints: cluster.endpoints });

      for (const payload of ['to be', 'or not to be']) await client.tasks.result((await client.tasks.submit({ type: 'read', payload })).id);

      const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      expect(metrics).to.match(/^texts_total\{queue="default".*\} 2$/m);
      expect(metrics).to.match(/^text_words_sum\S* 6$/m);
    } finally {
      worker.kill('SIGKILL');
      await cluster.down();
    }
  });
});
