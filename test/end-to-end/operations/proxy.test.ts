import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createAuthority, issueCertificate } from '../../../daemon/node/certificates.ts';
import { until } from '../../support/polling.ts';
import { makeDirectory, removeDirectory } from '../../support/processes/daemon-logs.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

describe('end to end: a node whose only way out is a proxy', () => {
  it('sends summaries, notifications and traces through it, and shows it none of them', async () => {
    const folder = makeDirectory();
    const port = await freePorts(2);
    const authority = await createAuthority(Date.now());
    const { cert, key } = await issueCertificate(authority, ['far.invalid'], Date.now());
    const paths = new Set<string | undefined>();
    let seen = '';
    const receiver = createSecureServer({ cert, key }, ({ url }, response) => response.end('{}', () => paths.add(url)));
    const proxy = createServer().on('connect', ({ url }: IncomingMessage, socket: Socket) => {
      seen += `CONNECT ${url}\n`;
      socket.on('error', () => {}).on('data', (bytes) => (seen += bytes.toString('latin1')));
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      socket.pipe(connect((receiver.address() as AddressInfo).port, '127.0.0.1').on('error', () => {})).pipe(socket);
    });
    await Promise.all([receiver, proxy].map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
    writeFileSync(join(folder, 'ca.pem'), authority.cert);
    const env = {
      HOME: folder,
      HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      NODE_EXTRA_CA_CERTS: join(folder, 'ca.pem'),
      OTEL_EXPORTER_OTLP_ENDPOINT: 'https://far.invalid',
    };
    const quorate = (line: string) => promisify(execFile)(process.execPath, [executable, ...line.split(' ')], { cwd: folder, env });

    try {
      const sending = '--trace-sample task=1 --notify-url https://far.invalid/waiting';
      await quorate(`dev up --nodes 1 --http-port ${port} --peer-port ${port + 1} ${sending} --detach`);
      await quorate('task submit deploy --id gated --approval person');
      await until('the notification', () => paths.has('/waiting') || undefined);
      await quorate('task cancel gated');
      await quorate('notify set slack https://far.invalid/summary --test');
      await until('the trace and the summary', () => (paths.has('/v1/traces') && paths.has('/summary')) || undefined);

      expect(seen).to.contain('CONNECT far.invalid:443').and.not.to.contain('POST');
    } finally {
      await quorate('dev down');
      for (const server of [receiver, proxy]) server.close().closeAllConnections();
      removeDirectory(folder);
    }
  });
});
