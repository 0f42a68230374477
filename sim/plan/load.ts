import { maxPayloadLength, maxValueLength } from '../../src/state/bounds.ts';
import type { Below } from './draw-machines.ts';
import type { LineReader } from './line-reader.ts';
import type { Action, Plan, Step } from './plan.ts';

export type Burst = Extract<Action, { readonly kind: 'burst' }>;

/** All nodes keep the data of a burst several times, in one process. */
const maxBurstBytes = 2 ** 26;

/** Reads `100 writes of 2000 bytes` or `100 tasks`. */
export function readBurst(r: LineReader): Burst {
  const count = r.whole(1, 10_000);
  const of = r.word();
  if (of !== 'writes' && of !== 'tasks') return r.fail(`expected writes or tasks instead of ${of}`);
  if (!r.maybe('of')) return { kind: 'burst', count, of, bytes: 0 };
  const bytes = r.whole(0, Math.min(of === 'writes' ? maxValueLength : maxPayloadLength, Math.floor(maxBurstBytes / count)));
  r.expect('bytes');
  return { kind: 'burst', count, of, bytes };
}

/** Adds a small burst, a disk that is slow with large writes, a silence or a quiet end to some drawn plans. */
export function withLoad(plan: Plan, below: Below): Plan {
  const steps: Step[] = [...plan.steps];
  let { disk } = plan;
  if (below(10) === 0) {
    const of = below(2) === 0 ? 'writes' : 'tasks';
    const action: Burst = { kind: 'burst', count: 10 + below(of === 'writes' ? 100 : 20), of, bytes: below(200) };
    steps.push({ atMs: below(plan.faultyMs), forMs: 0, action });
    disk = { ...disk, byteUs: below(20) };
  }
  const { sessionTtlMs } = plan.limits ?? {};
  if (sessionTtlMs !== undefined && below(2) === 0)
    steps.push({ atMs: below(Math.ceil(plan.faultyMs / 2)), forMs: sessionTtlMs + below(5000), action: { kind: 'silence' } });
  return { ...plan, ...(below(16) === 0 && plan.clients.rivals === undefined && { endsQuietly: true }), disk, steps };
}
