import { command } from '../command.ts';
import { flag, oneOf, optional, text, whole } from '../field.ts';
import { done } from '../apply-context.ts';
import { notifierLimits, receiverKinds } from '../notifier.ts';

/** Names the receiver of the summaries of batches. It also gets those that the former receiver has not accepted. */
export const putNotifier = command({
  op: 'PutNotifier',
  number: 140,
  since: 7,
  fields: {
    kind: oneOf(receiverKinds),
    url: text(1, notifierLimits.urlLength),
    secret: optional(text(1, notifierLimits.secretLength)),
    stalledAfterMs: whole(notifierLimits.minStallMs, notifierLimits.maxStallMs),
    test: flag,
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  audited: ({ kind }) => ({ kind }),
  apply({ notifier, index, ts }, { kind, url, secret, stalledAfterMs, test: owesTest }) {
    const sinceTs = notifier.setup?.sinceTs ?? ts;
    notifier.setup = { kind, url, secret, stalledAfterMs, index, sinceTs, owesTest, deliveredTs: undefined, failure: undefined };
    return done;
  },
});
