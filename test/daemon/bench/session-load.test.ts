import { expect } from 'chai';
import { SessionLoad } from '../../../daemon/bench/session-load.ts';
import { createClient } from '../../../src/index.ts';
import { localNode } from '../../support/api/local-node.ts';

describe('bench session @slow', () => {
  it('writes a session again that has ended before its renewal, so that there is one to watch', async () => {
    const local = await localNode();
    const client = createClient({ endpoints: [local.base] });
    const load = new SessionLoad(client, '', { sessions: 0, valueBytes: 1, ttlMs: 600 });

    await Promise.all([load.abandon(new AbortController().signal), client.sessions.delete('abandoned-0')]);
    client.close();
    await local.stop();

    expect(load.lateMs).to.have.length(1);
  });
});
