import { expect } from 'chai';
import { judge, type Traffic, type Vitals } from '../../../daemon/upgrade/judge.ts';
import { latencyBoundOf, latencyBucketOf } from '../../../src/core/latency-buckets.ts';

const minuteMs = 60_000;
const calm: Traffic = { seconds: 300, requests: 60_000, failed: 0, writes: 60_000, p99Ms: latencyBoundOf(latencyBucketOf(10)) };

interface Load {
  readonly requests?: number;
  readonly failed?: number;
  readonly ms?: number;
}

/** A node that has served for five minutes. `loadAt` describes each 5 s by their age. */
function node(loadAt: (ageMs: number) => Load = () => ({}), more: Partial<Vitals> = {}): Vitals {
  const slots = Array.from({ length: 60 }, (_, at) => {
    const ageMs = 2500 + at * 5000;
    const { requests = 1000, failed = 0, ms = 10 } = loadAt(ageMs);
    return { ageMs, requests, failed, writes: [...Array.from({ length: latencyBucketOf(ms) }, () => 0), requests] };
  });
  return { name: 'node-1', uptimeMs: 5 * minuteMs, slots, elections: [], crashes: [], repairedIndex: 0, ...more };
}

const verdictOf = (check: string, nodes: readonly Vitals[], before = calm, stepMs = 5 * minuteMs): string | undefined =>
  judge({ nodes, sinceMs: 5 * minuteMs, stepMs, before }).find((finding) => finding.check === check)?.verdict;

describe('upgrade check: the rules', () => {
  it('goes back after two crashes of one node in 10 minutes', () => {
    const after = (...crashes: readonly number[][]) =>
      verdictOf(
        'crashes',
        crashes.map((ages) => node(undefined, { crashes: ages })),
      );

    expect([after([1000, 9 * minuteMs]), after([1000, 11 * minuteMs]), after([1000], [1000])]).to.deep.equal(['go back', 'ok', 'ok']);
  });

  it('goes back if over 0.1 % fail in any 2 minutes, at least 10, and 10 times as many as before', () => {
    const burst = (failed: number, requests = 1000): Vitals[] => [node((ageMs) => ({ requests, failed: ageMs === 242_500 ? failed : 0 }))];

    expect(verdictOf('failed requests', burst(25))).to.equal('go back');
    expect(verdictOf('failed requests', burst(24))).to.equal('ok');
    expect([verdictOf('failed requests', burst(10, 20)), verdictOf('failed requests', burst(9, 20))]).to.deep.equal(['go back', 'ok']);
    expect(verdictOf('failed requests', burst(25), { ...calm, failed: 7 })).to.equal('ok');
    expect(verdictOf('failed requests', burst(25), calm, 3 * minuteMs), 'before the step').to.equal('ok');
  });

  it('goes back if the p99 of writes is twice that before in each of 5 minutes, and not by more load', () => {
    const at = (loadAt: (ageMs: number) => Load, stepMs?: number) => verdictOf('p99 of writes', [node(loadAt)], calm, stepMs);

    expect([at(() => ({ ms: 20 })), at(() => ({ ms: 17 }))]).to.deep.equal(['go back', 'ok']);
    expect(at((ageMs) => ({ ms: ageMs < minuteMs ? 10 : 500 }))).to.equal('ok');
    expect(at(() => ({ ms: 20, requests: 2100 }))).to.equal('not known');
    expect(at(() => ({ ms: 20 }), 4 * minuteMs)).to.equal('not known');
  });

  it('goes back after more than one election that no node knows to be asked for', () => {
    const saw = (...terms: readonly (readonly [number, boolean, number?])[]): Vitals =>
      node(undefined, { elections: terms.map(([term, asked, ageMs = 1000]) => ({ term, asked, ageMs })) });

    expect(verdictOf('leader changes', [saw([2, false]), saw([3, false])])).to.equal('go back');
    expect(verdictOf('leader changes', [saw([2, false], [3, false]), saw([2, false], [3, true])])).to.equal('ok');
    expect(verdictOf('leader changes', [saw([2, false, 6 * minuteMs], [3, false])])).to.equal('ok');
  });

  it('passes nothing that no node has seen', () => {
    expect(judge({ nodes: [], sinceMs: 1000, stepMs: 1000, before: calm }).map(({ verdict }) => verdict)).to.deep.equal(
      Array.from({ length: 4 }, () => 'not known'),
    );
  });
});
