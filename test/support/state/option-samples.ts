import type { TaskSubmission } from '../../../src/client/types.ts';
import type { ClientOption } from '../../../src/tasks/task-options.ts';

/** A value for each option that a client can set. Tests that walk the table of options take their values from here. */
export const optionSamples = {
  title: 'An order',
  labels: { shop: 'north' },
  after: ['cart'],
  afterFailure: 'run',
  approval: 'person',
  key: 'customer-7',
  inOrder: true,
  correlation: 'checkout-3',
  traceparent: '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01',
  tracestate: 'vendor=1',
  baggage: 'plan=gold',
  attemptTimeoutMs: 60_000,
  budget: { usd: 5 },
  to: 'a1',
  race: ['claude', 'codex'],
  agree: 2,
  agreeOn: ['score'],
  prompt: 'Rate {{n}}',
  answerSchema: { type: 'object', properties: { score: { type: 'integer' } } },
} as const satisfies { readonly [Name in ClientOption]: NonNullable<TaskSubmission[Name]> };
