import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { count } = answerParts;

export const copyReportFields = {
  index: count,
  stateHash: z.string().regex(/^([\da-f]{64})?$/),
  tookMs: count.default(0),
  ageMs: count.default(0),
};
const report = z.object({ ...copyReportFields, ts: count.describe('Unix time of the report, in milliseconds') }).nullable();

export const recoveryAnswer = z.object({
  clusterId: z.string(),
  ts: count.describe("the log's time now"),
  recovery: z.object({ keys: z.array(z.string()), quorum: count }).nullable(),
  copy: report,
  drill: report.describe('the last one that passed'),
  failure: report.describe('a drill that failed since'),
});
