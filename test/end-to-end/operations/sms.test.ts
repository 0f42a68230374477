import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { parse } from 'yaml';
import { posting, until } from '../../support/polling.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { textOf } from './monitoring-files.ts';

describe('end to end: the receiver for SMS of deploy/prometheus', () => {
  it('has the real Alertmanager publish one short text to the phone number, at a mock of Amazon SNS', async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'quorate-sms-'));
    const port = await freePorts(2);
    const published: URLSearchParams[] = [];
    await using sns = createServer((request, response) => {
      void text(request).then((body) => published.push(new URLSearchParams(body)));
      response.end('<PublishResponse><PublishResult><MessageId>1</MessageId></PublishResult></PublishResponse>');
    });
    await once(sns.listen(port, '127.0.0.1'), 'listening');
    // Only this receiver is kept, because the others name hosts outside.
    const receiver = parse(textOf('deploy/prometheus/alertmanager.yml')).receivers.find(({ name }: { name: string }) => name === 'sms');
    receiver.sns_configs[0].api_url = `http://127.0.0.1:${port}`;
    const route = { receiver: 'sms', group_by: ['cluster', 'alertname'], group_wait: '0s' };
    writeFileSync(join(folder.path, 'alertmanager.yml'), JSON.stringify({ route, receivers: [receiver] }));
    const env = { PATH: process.env['PATH'], AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key', AWS_EC2_METADATA_DISABLED: 'true' };
    const flags = [
      '--config.file=alertmanager.yml',
      '--storage.path=.',
      '--cluster.listen-address=',
      `--web.listen-address=127.0.0.1:${port + 1}`,
    ];
    const alertmanager = spawn('prometheus-alertmanager', flags, { cwd: folder.path, env, stdio: 'ignore' });
    const alert = { labels: { alertname: 'NoLeader', cluster: 'prod' }, annotations: { summary: 'The cluster has no leader' } };

    try {
      await until('Alertmanager', () => fetch(`http://127.0.0.1:${port + 1}/api/v2/alerts`, posting([alert])).catch(() => undefined));
      const message = Object.fromEntries(await until('the message', () => published[0]));

      expect(message).to.include({
        Action: 'Publish',
        PhoneNumber: '+12025550100',
        Message: 'NoLeader in prod: The cluster has no leader',
      });
    } finally {
      alertmanager.kill('SIGKILL');
      await once(alertmanager, 'exit');
    }
  });
});
