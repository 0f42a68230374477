import { expect } from 'chai';
import type { Connection } from '../../src/transport/libp2p-settings.ts';
import { replaceSilent } from '../../src/transport/replacement.ts';

type Happening = 'nothing' | 'a frame' | 'the peer replaces it';

/** The steps of a replacement, if these things happen while it listens. */
async function stepsAfter(...happenings: Happening[]): Promise<readonly string[]> {
  const steps: string[] = [];
  const connection = (name: string): Pick<Connection, 'status' | 'abort'> => ({
    status: 'open',
    abort: () => void steps.push(`close ${name}`),
  });
  const old = connection('old');
  let isHeard = false;
  await replaceSilent({
    connections: [old],
    isHeard: () => isHeard,
    readsFrom: () => false,
    knock: () => Promise.resolve(void steps.push('knock')),
    dial() {
      steps.push('handshake');
      return Promise.resolve(connection('fresh'));
    },
    listen() {
      const happening = happenings.shift();
      isHeard ||= happening !== 'nothing';
      if (happening === 'the peer replaces it') old.status = 'closed';
      return Promise.resolve();
    },
  });
  return steps;
}

describe('transport: a silent connection after a split', () => {
  it('costs no handshake if it works again with the network', async () => {
    expect(await stepsAfter('a frame')).to.deep.equal(['knock']);
  });

  it('is kept if it works again during the handshake', async () => {
    expect(await stepsAfter('nothing', 'a frame')).to.deep.equal(['knock', 'handshake', 'close fresh']);
  });

  it('is replaced if it stays silent', async () => {
    expect(await stepsAfter('nothing', 'nothing')).to.deep.equal(['knock', 'handshake', 'close old']);
  });

  it('is not lost a second time if both sides replace it', async () => {
    expect(await stepsAfter('nothing', 'the peer replaces it')).to.deep.equal(['knock', 'handshake']);
  });
});
