import type { CliHttp } from '../cli/http.ts';
import { isUnguarded, secretsSchema, unguarded } from '../cli/answers/secrets.ts';
import type { Check } from './cluster-checks.ts';

/** Checks whether members can still open the secrets, and only they. No check if the cluster can't say. */
export async function secretChecks(http: CliHttp): Promise<readonly Check[]> {
  const answer = await http.request('GET', '/v1/secrets', { query: { consistency: 'local' } }).catch(() => undefined);
  const found = secretsSchema.safeParse(answer);
  if (!found.success) return [];
  const bad = found.data.items.flatMap(({ name, problem }) => (problem === null ? [] : `${name}: ${problem}`));
  if (bad.length === 0 && found.data.items.length > 0 && (await isUnguarded(http)))
    return [{ name: 'secrets', ok: false, detail: unguarded, next: 'keep secrets in a cluster of `cluster init --guard-membership`' }];
  const detail = bad[0] ?? 'the members can open all secrets';
  const next = 'keep every seal.key while `quorate secret list` shows a problem; see docs/guide/votes.md, "Secrets"';
  return [{ name: 'secrets', ok: bad.length === 0, detail, next }];
}
