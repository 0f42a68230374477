import { expect } from 'chai';
import { httpUrl } from '../../src/contract/url.ts';

const flawsOf = (text: string) => httpUrl.safeParse(text).error?.issues.map(({ code }) => code);

describe('api: the URL of a node', () => {
  it('is not parsed if it is too long', () => {
    expect(flawsOf(`ftp://${'a'.repeat(1024)}`)).to.deep.equal(['too_big']);
  });

  it('is one of HTTP', () => {
    expect([flawsOf('ftp://a'), flawsOf('http://a:7401')]).to.deep.equal([['invalid_format'], undefined]);
  });
});
