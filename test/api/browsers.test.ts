import type { IncomingMessage } from 'node:http';
import { expect } from 'chai';
import { browserGuard } from '../../src/api/port/access.ts';

describe('api: the guard for browsers', () => {
  const guard = browserGuard({
    allowedHosts: ['Quorate.example'],
    allowedOrigins: ['https://dashboard.example'],
  });

  const cases: readonly (readonly [string, Record<string, string>, number | undefined])[] = [
    ['a program', { host: '127.0.0.1:7401' }, undefined],
    ['a program that names no host', {}, undefined],
    ['an IPv6 address', { host: '[::1]:7401' }, undefined],
    ['localhost', { host: 'LOCALHOST:7401' }, undefined],
    ['an allowed name with any port', { host: 'quorate.example:9999' }, undefined],
    ['an allowed name', { host: 'quorate.example' }, undefined],
    ['a name that was rebound to this node', { host: 'evil.example:7401' }, 421],
    ['a host that is too long to parse', { host: `${'a'.repeat(16_000)}@localhost` }, 421],
    ['a host with a user name', { host: 'evil.example@127.0.0.1' }, 421],
    ['a host that is none', { host: 'a b' }, 421],
    ["the node's own page", { host: 'localhost:7401', origin: 'http://localhost:7401' }, undefined],
    ["the node's own page at the default port", { host: 'localhost:80', origin: 'http://localhost' }, undefined],
    ['a page at another port', { host: 'localhost:7401', origin: 'http://localhost:3000' }, 403],
    ['a page of another scheme', { host: 'localhost:7401', origin: 'https://localhost:7401' }, 403],
    [
      "the node's own page behind a proxy with TLS",
      { host: 'quorate.example', origin: 'https://quorate.example', 'x-forwarded-proto': 'https' },
      undefined,
    ],
    ['a plain page beside that proxy', { host: 'quorate.example', origin: 'http://quorate.example', 'x-forwarded-proto': 'https' }, 403],
    ['a page without an origin of its own', { host: 'localhost:7401', origin: 'null' }, 403],
    ['an image in a page of another site', { host: 'localhost:7401', 'sec-fetch-site': 'cross-site' }, 403],
    ['an image in a page at another port', { host: 'localhost:7401', 'sec-fetch-site': 'same-site' }, 403],
    ['an allowed page', { host: 'localhost:7401', origin: 'https://dashboard.example', 'sec-fetch-site': 'cross-site' }, undefined],
  ];
  for (const [what, headers, status] of cases) {
    it(`${status === undefined ? 'serves' : `answers ${status} to`} ${what}`, () => {
      expect(guard({ headers } as IncomingMessage)?.status).to.equal(status);
    });
  }

  it('lets a link on another site open the dashboard, but no frame and no other path', () => {
    const statusOf = (url: string, destination: string): number | undefined => {
      const headers: Record<string, string> = { host: 'localhost:7401', 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': destination };
      return guard({ method: 'GET', url, headers } as IncomingMessage)?.status;
    };

    expect(['/ui/', '/ui/sim/', '/v1/status'].map((url) => statusOf(url, 'document'))).to.deep.equal([undefined, undefined, 403]);
    expect(statusOf('/ui/', 'iframe')).to.equal(403);
  });
});
