import { createParser } from 'eventsource-parser';
import { concatBytes } from '../../core/bytes.ts';
import { failure } from '../../core/errors.ts';
import { jsonIn } from '../../core/parse-json.ts';
import { fileBounds } from '../../state/bounds.ts';
import { atMost } from '../at-most.ts';
import { HttpError } from './http-error.ts';

export interface ServerEvent {
  readonly id: string;
  readonly event: string;
  readonly data: unknown;
}

/** The bytes of an attached file. @throws HttpError if there are more than a file may have. */
export async function fileIn(body: AsyncIterable<Uint8Array> | null): Promise<Uint8Array> {
  if (body === null) return new Uint8Array();
  const tooLong = (): Error => new HttpError(failure('internal', 'the node sent a file that is too long'), 200);
  const chunks: Uint8Array[] = [];
  // Not `Array.fromAsync`, whose promises the simulator's page can't step.
  for await (const chunk of atMost(body, fileBounds.bytes, tooLong)) chunks.push(chunk);
  return concatBytes(chunks);
}

/** Limit on the text of one event. Nodes never send longer ones. */
const maxEventText = 2 ** 21;

export async function* parseEvents(body: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  const decoder = new TextDecoder();
  const events: ServerEvent[] = [];
  let isTooLong = false;
  const parser = createParser({
    maxBufferSize: maxEventText,
    // An id without data tells a stream's position. If the block has data, its event follows and replaces this one.
    onId: (id) => events.push({ id, event: 'message', data: undefined }),
    onEvent: ({ id, event = 'message', data }) => {
      if (id !== undefined) events.pop();
      events.push({ id: id ?? '', event, data: jsonIn(data) });
    },
    onError: ({ type }) => (isTooLong ||= type === 'max-buffer-size-exceeded'),
  });
  for await (const chunk of body) {
    parser.feed(decoder.decode(chunk, { stream: true }));
    for (const event of events.splice(0)) yield event;
    if (isTooLong) throw new HttpError(failure('internal', 'the node sent an event that is too long'), 200);
  }
}

/**
 * The chunks of a response's body. `wait` starts the timeout for the next one and returns the function that stops it:
 * the reader's own time doesn't count.
 */
export async function* piecesOf(
  body: AsyncIterable<Uint8Array>,
  wait: () => () => void,
  failed: (error: unknown) => Error,
): AsyncGenerator<Uint8Array> {
  let stop = wait();
  try {
    for await (const piece of body) {
      stop();
      yield piece;
      stop = wait();
    }
  } catch (error) {
    throw failed(error);
  } finally {
    stop();
  }
}
