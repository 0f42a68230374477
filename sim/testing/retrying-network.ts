import type { HttpAnswer, HttpInit } from '../../src/client/link/secure-fetch.ts';
import { isTemporaryCode } from '../../src/core/retry.ts';
import { replyOf } from '../../src/client/link/stream-connection.ts';
import { decodeReplies } from '../../src/wire/stream.ts';
import type { SharedParts } from './life.ts';

const retryUs = 100_000;

/**
 * The network of the test's own client, which waits out faults. A node that can't serve looks like a lost connection,
 * so the client tries again until its timeout. Otherwise each test would have to retry its own calls.
 */
export const retryingNetwork = ({ network, queue, endpoints }: SharedParts): SharedParts['network'] => ({
  connect(url) {
    const socket = network.connect(url);
    const emit = socket.emit.bind(socket);
    socket.emit = (event: string, ...args: unknown[]) => {
      if (event !== 'message' || !hasRefusal(args[0])) return emit(event, ...args);
      socket.snap();
      return true;
    };
    return socket;
  },

  async fetch(url: URL, init: HttpInit): Promise<HttpAnswer> {
    for (let at = endpoints.indexOf(url.origin); !init.signal.aborted; at = (at + 1) % endpoints.length) {
      const answer = await network.fetch(new URL(`${url.pathname}${url.search}`, endpoints[at]), init).catch(() => undefined);
      if (answer !== undefined && answer.status !== 503 && answer.status !== 504) return answer;
      await new Promise<void>((resolve) => queue.after(retryUs, resolve));
    }
    throw new Error('aborted');
  },
});

const hasRefusal = (message: unknown): boolean =>
  message instanceof Buffer &&
  (decodeReplies(message) ?? []).some((reply) => {
    const answer = reply[0] === 0 ? undefined : replyOf(reply);
    return answer?.ok === false && isTemporaryCode(answer.failure.code, 'outage');
  });
