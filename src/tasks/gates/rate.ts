import { afterTaking, refillMs, tokensIn } from '../bucket.ts';
import { type QueueGate, spanText } from './gate.ts';

/** Closed while the queue's token bucket is empty. */
export const rateGate: QueueGate = {
  name: 'rate',
  room: ({ settings: { rate }, rateUs }, _held, ts) => (rate === undefined ? Infinity : tokensIn(rate, rateUs, ts)),
  why: ({ name, settings: { rate }, rateUs }, _held, ts) => ({
    detail: rate
      ? `queue ${name} starts ${rate.count} in ${spanText(rate.perMs)}; the next in ${spanText(refillMs(rate, rateUs, ts))}`
      : '',
  }),
  opensTs: ({ settings: { rate }, rateUs }, ts) => rate && ts + refillMs(rate, rateUs, ts),
  onAssigned(queue, ts) {
    if (queue.settings.rate !== undefined) queue.rateUs = afterTaking(queue.settings.rate, queue.rateUs, ts);
  },
};
