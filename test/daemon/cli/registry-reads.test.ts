import { expect } from 'chai';
import { readRegistry } from '../../../daemon/cli/registry-reads.ts';
import { ApiError } from '../../../daemon/cli/http.ts';
import type { Session } from '../../../daemon/cli/session.ts';

const outage = new ApiError('no_quorum', 'this node hears only a minority', 503);

/** Returns the consistency of each read, the notes, and the error. A read fails with the next of `errors`. */
async function reading(consistency: string | undefined, ...errors: ApiError[]) {
  const reads: unknown[] = [];
  const notes: string[] = [];
  const session = { settings: { consistency }, printer: { note: (text: string) => notes.push(text) } } as unknown as Session;
  const error: unknown = await readRegistry(session, ({ settings }) => {
    const next = errors[reads.push(settings.consistency) - 1];
    return next === undefined ? Promise.resolve() : Promise.reject(next);
  }).catch((thrown: unknown) => thrown);
  return { reads, notes, error };
}

describe('daemon: a read of the registry without a leader', () => {
  it('gets what the node knows, with a note', async () => {
    const { reads, notes, error } = await reading(undefined, outage);

    expect([reads, error]).to.deep.equal([[undefined, 'local'], undefined]);
    expect(notes.join()).to.contain('as this node knows them');
  });

  it('fails if the user has chosen a consistency, or if no node answers', async () => {
    const unreached = new ApiError('unavailable', 'connection refused', 0);

    expect(await reading('linearizable', outage)).to.deep.equal({ reads: ['linearizable'], notes: [], error: outage });
    expect(await reading(undefined, unreached)).to.deep.equal({ reads: [undefined], notes: [], error: unreached });
  });

  it('does not call an agent unregistered that the node has not heard of', async () => {
    const { error } = await reading(undefined, outage, new ApiError('unknown_agent', 'agent a is not registered', 404));

    expect(error).to.include({ exitCode: 4 });
    expect(String(error)).to.contain("can't know");
  });
});
