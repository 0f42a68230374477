import { assert } from '../../core/assert.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { refusalOfFile } from '../../state/file-rules.ts';
import { freshnessOf, inPath } from '../arguments.ts';
import type { AttachedFile, AttemptOptions, CallOptions } from '../types.ts';
import type { Requester } from './requester.ts';

/** The default time for a file. Each node gets a share of it, in which a slow link has to carry 8 MiB. */
export const fileTimeoutMs = 300_000;

const pathOf = (id: string, name: string): string => `/v1/tasks/${inPath(id)}/files/${inPath(name)}`;

/** Files go over HTTP, so that no renewal of a lease waits behind them on the stream. */
export const fileCalls = (via: Requester) => ({
  /**
   * Keeps a file with the attempt, as the holder of the task. A repeat has no effect, so it is tried again while the
   * cluster elects a leader.
   */
  async attach(id: string, fence: number, name: string, content: Uint8Array | string, options: CallOptions = {}): Promise<AttachedFile> {
    const { signal, timeoutMs = fileTimeoutMs } = options;
    const bytes = bytesOf(name, content);
    const send = () => via.send<AttachedFile>('PUT', pathOf(id, name), bytes, { signal, timeoutMs }, { fence });
    return await via.patiently(signal, send, options.timeoutMs ?? via.timeoutMs);
  },
  /** A file of the newest attempt that has one with this name. @throws QuorateError `not_found` if none has. */
  async file(id: string, name: string, { attempt, signal, timeoutMs = fileTimeoutMs, ...read }: AttemptOptions = {}): Promise<Uint8Array> {
    const path = pathOf(id, name);
    const init = { query: { attempt, ...freshnessOf(read) }, signal, timeoutMs, accept: 'bytes' } as const;
    const bytes = await via.cells.httpFor(path).request('GET', path, init);
    assert(bytes instanceof Uint8Array, 'a request that accepts bytes gets bytes');
    return bytes;
  },
});

/** A copy, because the caller may change its bytes before a repeat. @throws QuorateError if no node would take it. */
function bytesOf(name: string, content: unknown): Uint8Array {
  const bytes = typeof content === 'string' ? new TextEncoder().encode(content) : content;
  if (!(bytes instanceof Uint8Array))
    throw new QuorateError(failure('invalid_argument', `the content of file ${name} must be a string, a Buffer or a Uint8Array`));
  const refusal = refusalOfFile(name, bytes.length);
  if (refusal !== undefined) throw new QuorateError(refusal);
  return new Uint8Array(bytes);
}
