import { proofEvent } from '../../core/proofs.ts';
import type { ServerEvent } from '../link/http-body.ts';
import { interleaved } from '../link/merge.ts';
import { type Feed, Proof } from './staleness.ts';

/** The data of the server-sent events of several cells. `end` must make all streams end. */
export function eventFeed(streams: ReadonlyMap<number, AsyncIterable<ServerEvent>>, end: () => void): Feed<unknown> {
  const sources = [...streams].map(async function* ([cell, events]) {
    for await (const { event, data } of events) yield event === proofEvent ? new Proof(cell) : data;
  });
  return { cells: [...streams.keys()], items: interleaved(sources, end) };
}
