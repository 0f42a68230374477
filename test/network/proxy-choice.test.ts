import { expect } from 'chai';
import { proxyFor } from '../../src/network/proxy-choice.ts';

describe('executor: the choice of a proxy', () => {
  const cases = [
    ['https://api.example.com', '', true],
    ['http://api.example.com', '', false],
    ['https://api.example.com', '*', false],
    ['https://api.example.com', 'other, Example.com', false],
    ['https://example.com', '.example.com', false],
    ['https://badexample.com', 'example.com,', true],
    ['https://example.com:8443', 'example.com:8443', false],
    ['https://example.com', 'example.com:8443', true],
    ['https://10.1.2.3', '10.0.0.0/8', false],
    ['https://11.1.2.3', '10.0.0.0/8,2.3,11.0.0.0/99', true],
    ['https://[::1]:8443', '::1', false],
  ] as const;
  for (const [url, exceptions, isProxied] of cases)
    it(`${isProxied ? 'tunnels' : "doesn't tunnel"} ${url} with NO_PROXY=${exceptions}`, () => {
      expect(proxyFor(new URL(url), { HTTPS_PROXY: 'proxy:3128', NO_PROXY: exceptions })?.href).to.equal(
        isProxied ? 'http://proxy:3128/' : undefined,
      );
    });

  it('takes a user with a Windows domain', () => {
    const proxy = proxyFor(new URL('https://a'), { HTTPS_PROXY: String.raw`http://DOM\u:p@proxy:3128` });

    expect([proxy?.host, decodeURIComponent(proxy?.username ?? '')]).to.deep.equal(['proxy:3128', String.raw`DOM\u`]);
  });

  it('names no password in the error for a wrong value', () => {
    expect(() => proxyFor(new URL('https://a'), { https_proxy: 'http://me:secret@:x' })).to.throw(/^HTTPS_PROXY is no URL such as [^@]*$/);
  });
});
