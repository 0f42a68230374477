import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parser } from '@prometheus-io/lezer-promql';
import { parse } from 'yaml';
import * as z from 'zod';

export const root = fileURLToPath(new URL('../../../..', import.meta.url));
export const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Runs a program in `deploy/prometheus`. */
export function run(program: string, args: readonly string[], input = ''): { readonly status: number | null; readonly output: string } {
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd: join(root, 'deploy/prometheus'), input, encoding: 'utf8' });
  if (error !== undefined)
    throw new Error(`${program} can't be run; Debian has it in prometheus or prometheus-alertmanager`, { cause: error });
  return { status, output: stdout + stderr };
}

const rule = z.object({
  alert: z.string(),
  expr: z.string(),
  labels: z.object({ severity: z.enum(['page', 'warning', 'ticket', 'info']) }),
  annotations: z.object({ runbook: z.string() }),
});

export const alertRules = (): readonly z.infer<typeof rule>[] =>
  z
    .object({ groups: z.array(z.object({ rules: z.array(rule) })) })
    .parse(parse(textOf('deploy/prometheus/alerts.yml')))
    .groups.flatMap(({ rules }) => rules);

export const scalingQueries = (): readonly string[] => textOf('deploy/kubernetes/workers.yaml').match(/(?<=query: ).*/g) ?? [];

export const panelQueries = (): readonly string[] =>
  z
    .object({ panels: z.array(z.object({ targets: z.array(z.object({ expr: z.string() })).default([]) })) })
    .parse(JSON.parse(textOf('deploy/grafana/quorate.json')))
    .panels.flatMap(({ targets }) => targets.map(({ expr }) => expr.replaceAll('$__rate_interval', '1m')));

/** The metrics and labels that a query names. @throws Error if it is not PromQL. */
export function namesIn(query: string): { readonly metrics: readonly string[]; readonly labels: readonly string[] } {
  const metrics: string[] = [];
  const labels: string[] = [];
  parser.parse(query).iterate({
    enter({ type, from, to }) {
      if (type.isError) throw new Error(`not PromQL at ${from}: ${query}`);
      if (type.name === 'Identifier') metrics.push(query.slice(from, to));
      if (type.name === 'LabelName') labels.push(query.slice(from, to));
    },
  });
  return { metrics, labels };
}
