import { type QueueGate, quoted, spanText } from './gate.ts';

/** Closed while the queue is paused. */
export const pausedGate: QueueGate = {
  name: 'paused',
  room: ({ pause }) => (pause === undefined ? Infinity : 0),
  why: ({ name, pause }, _held, ts) => ({
    detail: `queue ${name} was paused${pause?.by === undefined ? '' : ` by ${pause.by}`} ${spanText(ts - (pause?.ts ?? ts))} ago${quoted(': ', pause?.reason)}`,
    next: `quorate queue resume ${name}`,
  }),
};
