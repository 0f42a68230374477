import type { CliHttp } from '../cli/http.ts';
import { textOfLayout } from '../cli/regions.ts';
import { layoutAnswerSchema } from '../cli/answers/layout.ts';
import type { Check } from './cluster-checks.ts';

/** Checks whether the voters are where the layout wants them. No check without a layout, or if no node can say. */
export async function layoutChecks(http: CliHttp): Promise<readonly Check[]> {
  const answer = await http.request('GET', '/v1/layout', { query: { consistency: 'local' } }).catch(() => undefined);
  const { layout = null, problems = [] } = layoutAnswerSchema.safeParse(answer).data ?? {};
  if (layout === null) return [];
  const next = 'start a spare where voters are missing, and see `quorate autopilot status`; or change it with `quorate layout set`';
  return [{ name: 'layout', ok: problems.length === 0, detail: problems.join('; ') || textOfLayout(layout), next }];
}
