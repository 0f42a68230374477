import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { expect } from 'chai';
import type * as Outbound from '../../src/executor/outbound-fetch.ts';
import type * as Choice from '../../src/network/proxy-choice.ts';
import { expectStated, judged } from './judged.ts';

const { outboundFetch } = await judged<typeof Outbound>('src/executor/outbound-fetch');
const { proxyFor } = await judged<typeof Choice>('src/network/proxy-choice');

type Variables = Readonly<Record<string, string>>;

// Only the two servers of this file get connections. The names in URLs are never resolved.
describe('references: proxies, beside curl', () => {
  let seen = '';
  const proxy = createServer((socket) =>
    socket
      .on('error', () => {})
      .once('data', (request) => {
        const credentials = /^proxy-authorization: Basic (\S+)/im.exec(request.toString())?.[1] ?? '';
        seen = `the proxy, as ${JSON.stringify(Buffer.from(credentials, 'base64').toString('latin1'))}`;
        socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
      }),
  );
  const origin = createServer((socket) => {
    seen = 'direct';
    socket.destroy();
  });
  const addressOf = (server: Server): string => `127.0.0.1:${Object(server.address()).port}`;
  before(() => Promise.all([proxy, origin].map((server) => once(server.listen(0, '127.0.0.1'), 'listening'))));
  after(() => [proxy, origin].map((server) => server.close()));

  async function curlsWay(url: string, env: Variables): Promise<string> {
    seen = 'refused';
    const args = ['-q', '--connect-to', `::${addressOf(origin)}`, url];
    await once(spawn('curl', args, { env: { ...env, PATH: process.env['PATH'] }, stdio: 'ignore' }), 'close');
    return seen;
  }

  async function ourWay(url: string, env: Variables): Promise<string> {
    const host = proxyFor(new URL(url), env)?.host;
    if (host !== addressOf(proxy)) return host ?? 'direct';
    seen = 'refused';
    await outboundFetch(env, {})(url, { method: 'GET', headers: {}, signal: new AbortController().signal }).catch(() => {});
    return seen;
  }

  async function waysOf(url: string, variables: Variables): Promise<readonly string[]> {
    const env = Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, value.replace('PROXY', addressOf(proxy))]));
    return [await ourWay(url, env), await curlsWay(url, env)];
  }

  const api = 'https://api.example.test';
  const users = [
    'u:p',
    'u',
    'u:',
    ':p',
    String.raw`DOM\u:p`,
    'DOM%5Cu:p',
    'u%40corp:p%23%2F',
    'u:p:q',
    'u:100%',
    'u:%E4',
    'ü:ä',
    "u:!$&'()*+,;=",
    String.raw`u:p\q`,
    'u:[p]^|',
  ];
  const values = [
    'PROXY',
    'http://PROXY',
    'HTTP://PROXY',
    'http://PROXY/',
    'http://PROXY/path',
    'u:p@PROXY',
    '',
    ...users.map((user) => `http://${user}@PROXY`),
  ];
  const names = [
    '*',
    'example.test',
    '.example.test',
    'EXAMPLE.test',
    'example.test.',
    'ample.test',
    'api.example.test',
    'a, example.test',
    'a,,b',
    'api',
    '.',
    '',
  ];
  const except = (url: string, list: string) => [url, { https_proxy: 'PROXY', no_proxy: list }] as const;
  const equal: readonly (readonly [string, Variables])[] = [
    ...values.map((value) => [api, { HTTPS_PROXY: value }] as const),
    ...['https_proxy', 'all_proxy', 'ALL_PROXY', 'http_proxy'].map((name) => [api, { [name]: 'PROXY' }] as const),
    [api, { https_proxy: 'a:a@PROXY', HTTPS_PROXY: 'b:b@PROXY' }],
    [api, { https_proxy: '', HTTPS_PROXY: 'b:b@PROXY', all_proxy: 'c:c@PROXY' }],
    [api, { https_proxy: 'PROXY', no_proxy: 'other', NO_PROXY: '*' }],
    [api, { https_proxy: 'PROXY', no_proxy: '', NO_PROXY: '*' }],
    ...names.map((list) => except(api, list)),
    except(`${api}.`, 'example.test'),
    ...['127.0.0.1', '127.0.0.0/8', '127.0.0.2/32', '0.0.1', 'localhost', '127.0.0.0/99'].map((list) => except('https://127.0.0.1', list)),
    ...['::1', '::1/128', '::2'].map((list) => except('https://[::1]', list)),
  ];
  for (const [url, variables] of equal)
    it(`reach ${url} alike with ${JSON.stringify(variables)}`, async () => {
      const [ours, theirs] = await waysOf(url, variables);

      expect(ours).to.equal(theirs);
    });

  for (const [url, variables, words] of [
    [...except(api, '*.example.test'), '`*.corp.example`'],
    [...except(api, 'example.test:443'), 'a port, such as `corp.example:8443`'],
    [...except(api, 'a,*'), '`*` beside other entries'],
    ['http://api.example.test', { http_proxy: 'PROXY' }, 'A URL with `http://` never uses a proxy'],
    [api, { https_proxy: 'socks5h://PROXY' }, 'A SOCKS proxy is ignored'],
  ] as const)
    it(`differ with ${JSON.stringify(variables)}, as the reference says`, async () => {
      const [ours, theirs] = await waysOf(url, variables);

      expect(ours).to.not.equal(theirs);
      expectStated('reference/machines.md', words);
    });

  it('differ in the port of a proxy that names none, as the reference says', () => {
    expect(proxyFor(new URL(api), { https_proxy: 'proxy' })?.origin).to.equal('http://proxy');
    expectStated('reference/machines.md', 'curl and git take 1080');
  });
});
