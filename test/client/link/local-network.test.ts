import { expect } from 'chai';
import { localNetworkHint } from '../../../src/client/link/local-network.ts';

describe('client: the hint for an unreachable host', () => {
  const { platform } = process;
  const hintOn = (value: string, code: string): string => {
    Object.defineProperty(process, 'platform', { value });
    return localNetworkHint(Object.assign(new Error(code), { code }));
  };
  afterEach(() => void Object.defineProperty(process, 'platform', { value: platform }));

  it('names the setting on macOS, and only for its error', () => {
    expect(hintOn('darwin', 'EHOSTUNREACH')).to.contain('Privacy & Security > Local Network');
    expect([hintOn('linux', 'EHOSTUNREACH'), hintOn('darwin', 'ECONNREFUSED')]).to.deep.equal(['', '']);
  });
});
