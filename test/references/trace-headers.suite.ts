import { defaultTextMapGetter, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { W3CBaggagePropagator, W3CTraceContextPropagator } from '@opentelemetry/core';
import { expect } from 'chai';
import type * as TraceHeaders from '../../src/api/trace-headers.ts';
import { expectStated, judged } from './judged.ts';

const { traceOptionsOf } = await judged<typeof TraceHeaders>('src/api/trace-headers');

type Headers = Readonly<Record<string, string | undefined>>;

/** The context that OpenTelemetry reads. */
function contextIn(headers: Headers) {
  const span = trace.getSpanContext(new W3CTraceContextPropagator().extract(ROOT_CONTEXT, headers, defaultTextMapGetter));
  const baggage = propagation.getBaggage(new W3CBaggagePropagator().extract(ROOT_CONTEXT, headers, defaultTextMapGetter));
  return {
    parent: span && [span.traceId, span.spanId, span.traceFlags],
    state: span?.traceState?.serialize() || undefined,
    baggage: baggage?.getAllEntries().map(([name, { value }]) => [name, value]),
  };
}

const passedOn = (headers: Headers): Headers => ({ ...traceOptionsOf((name) => headers[name]) });

const traceId = '0af7651916cd43dd8448eb211c80319c';
const spanId = 'b7ad6b7169203331';
const traceparent = `00-${traceId}-${spanId}-01`;
const choices = [
  ['00', '01', 'cc', 'fe', 'ff', 'FF', '0', '000', '0g'],
  [`-${traceId}`, `-${'0'.repeat(32)}`, `-${'0'.repeat(31)}1`, `-${traceId.toUpperCase()}`, `-${traceId.slice(1)}`],
  [`-${spanId}`, `-${'0'.repeat(16)}`, `-1${'0'.repeat(15)}`, `-${spanId}0`],
  ['-00', '-01', '-03', '-ff', '-1', ''],
  ['', '-', '-more', '-what the future-is', '.more', ' ', `,${traceparent}`],
];
const parents = choices.reduce((starts, parts) => starts.flatMap((start) => parts.map((part) => start + part)));

describe("references: trace headers, beside OpenTelemetry's parser", () => {
  it(`pass on exactly the valid ones of ${parents.length} traceparents`, () => {
    const differences = parents.filter((given) => {
      const theirs = contextIn({ traceparent: given }).parent;
      const ours = passedOn({ traceparent: given });
      return theirs === undefined ? ours['traceparent'] !== undefined : contextIn(ours).parent?.join() !== theirs.join();
    });

    expect(differences.slice(0, 20), `${differences.length} differences`).to.deep.equal([]);
  });

  const states = [
    'a=1',
    'a=1,b=2',
    'a=1 , b=2',
    'a=1,\tb=2',
    'a=1,,b=2',
    'A=1,b=2',
    't@v=1',
    '1t@v=1',
    'a=',
    'a',
    'a=x y',
    'a=1,a=2',
    'a=é,b=2',
    'a=1=2,b=2',
  ];
  const baggages = [
    'a=1',
    'a=1,b=2',
    'a = 1 , b = 2',
    'a=1,\tb=2',
    'a\t=1',
    'a=1;p=2;q',
    'a=x%20y',
    'a=%C3%A9',
    'a=',
    'a=b=c',
    'a=1,',
    ',a=1',
    'junk,a=1',
    'a=1,junk',
    'a=1,a=2',
  ];
  for (const headers of [...states.map((tracestate) => ({ tracestate })), ...baggages.map((baggage) => ({ baggage }))])
    it(`pass on the members of ${JSON.stringify(headers)}`, () => {
      expect(contextIn(passedOn({ traceparent, ...headers }))).to.deep.equal(contextIn({ traceparent, ...headers }));
    });

  for (const [baggage, words] of [
    [`a=1,b=${'x'.repeat(2000)}`, 'loses whole members'],
    ['a=é,b=2', 'characters outside ASCII'],
  ] as const)
    it(`differ as the reference says: ${words}`, () => {
      expect(contextIn(passedOn({ baggage }))).to.not.deep.equal(contextIn({ baggage }));
      expectStated('observability.md', words);
    });
});
