import type * as z from 'zod';
import { recoveryAnswer } from '../../src/contract/answers/recovery.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { secondsText } from '../../src/core/text.ts';
import { spanText } from '../../src/tasks/gates/gate.ts';
import { ApiError } from '../cli/http.ts';
import type { Session } from '../cli/session.ts';

const reportSchema = pickFields(recoveryAnswer.shape.copy.unwrap(), 'ts', 'index', 'stateHash', 'tookMs', 'ageMs');

/** The answer to `GET /v1/dr`. */
export const recoverySchema = pickFields(recoveryAnswer, 'clusterId', 'ts', 'recovery', 'copy', 'drill', 'failure').extend({
  copy: reportSchema.nullable(),
  drill: reportSchema.nullable(),
  failure: reportSchema.nullable(),
});

export type Recovery = z.infer<typeof recoverySchema>;

interface Report extends Partial<Omit<z.infer<typeof reportSchema>, 'ts'>> {
  readonly kind: 'copy' | 'drill' | 'failure';
}

/** Tells the cluster of a copy or a drill. A failure is only a remark, because the copy is as good without it. */
export async function report({ http, printer }: Session, body: Report): Promise<boolean> {
  try {
    await http.request('POST', '/v1/dr/reports', { body: { index: 0, stateHash: '', ...body }, isRepeatable: true });
    return true;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    printer.note(`The cluster's metrics don't show this: ${error.message}`);
    return false;
  }
}

/** Returns for example `2.4 s`, `14 min` or `3 days`. */
export const fineSpanText = (ms: number): string => (ms < 120_000 ? secondsText(ms) : spanText(ms));
