import { addAbortListener } from 'node:events';

export interface Posting {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

export interface Response {
  /** That of HTTP, or the one that matches the status of gRPC. */
  readonly status: number;
  /** The status in words, if its number doesn't say it. */
  readonly reason?: string;
  /** Cut after `maxResponseBytes`. */
  readonly body: Uint8Array;
  readonly retryAfter?: string | undefined;
}

/** Keeps the connection to one receiver outside the cluster, through the environment's proxy. */
export interface Channel {
  /** Posts once, and follows no redirect. @throws if there is no response before the signal aborts. */
  post(posting: Posting, signal: AbortSignal): Promise<Response>;
  close(): void;
}

const maxResponseBytes = 4096;

export async function bodyOf(response: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  let body = Buffer.alloc(0);
  for await (const piece of response) {
    body = Buffer.concat([body, piece]);
    if (body.length > maxResponseBytes) break;
  }
  return body;
}

/** Posts within a time limit. @param stopped aborts when the node stops. */
export async function postInTime(channel: Channel, posting: Posting, requestMs: number, stopped: AbortSignal): Promise<Response> {
  const ended = new AbortController();
  const timer = setTimeout(() => ended.abort(new Error(`no response within ${requestMs} ms`)), requestMs);
  const listening = addAbortListener(stopped, () => ended.abort(new Error('the node is stopping')));
  try {
    return await channel.post(posting, ended.signal);
  } finally {
    clearTimeout(timer);
    listening[Symbol.dispose]();
  }
}
