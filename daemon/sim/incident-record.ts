import * as z from 'zod';
import { ScenarioError } from '../../sim/plan/line-reader.ts';
import { parsePlan } from '../../sim/plan/plan-text.ts';
import { defaultTimeouts } from '../../sim/plan/plan.ts';
import { type Incident, scenarioFrom } from '../../sim/what-if/incident.ts';
import { memberAnswer } from '../../src/contract/answers/members.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { jsonIn } from '../../src/core/parse-json.ts';
import { usageError } from '../cli/errors.ts';
import { fitted } from '../cli/record-file.ts';
import { historySchema, type SplitAnswer } from '../cli/answers/partition.ts';

const help = 'write the record with `quorate debug bundle incident.json`';
/** Limit of the lost links in a record. The work grows with their square. */
const maxLosses = 5000;

/** A node that failed to answer has an error in place of the fact. */
const fact = <T>(schema: z.ZodType<T>) => schema.optional().catch(undefined);

const bundleSchema = z.object({
  time: z.iso.datetime(),
  nodes: z
    .array(
      z.object({
        name: z.string(),
        '/v1/status': fact(z.object({ members: z.array(pickFields(memberAnswer, 'name', 'voter')) })),
        '/v1/debug': fact(z.object({ uptimeSeconds: z.number(), settings: z.object({ heartbeat: z.int(), 'election-timeout': z.int() }) })),
        '/v1/partition/history': fact(historySchema),
        '/metrics': fact(z.array(z.string())),
      }),
    )
    .max(1024),
});

type Record = Omit<Incident, 'title' | 'fromMs'>;

/** The scenario of a record, or of its last `lastMs`. @throws CliError if the text is no record, or has no fault. */
export function imported(text: string, path: string, lastMs = Infinity): string {
  const json = jsonIn(text);
  const isOfOneNode = typeof json === 'object' && json !== null && 'items' in json;
  const record = isOfOneNode ? ofOneNode(fitted(historySchema, json, path, help).items) : ofBundle(fitted(bundleSchema, json, path, help));
  const losses = record.nodes.flatMap(({ name, splits }) =>
    splits.flatMap(({ happenings }) => happenings.filter(({ kind, node, heard }) => kind === 'lost' || (node === name && heard === false))),
  );
  if (losses.length > 2 * maxLosses) throw usageError(`${path} has more than ${maxLosses} lost links`, 'remove older splits from the file');
  try {
    const title = `the incident before ${new Date(record.endMs).toJSON()}`;
    const scenario = scenarioFrom({ ...record, title, fromMs: record.endMs - lastMs });
    parsePlan(scenario);
    return scenario;
  } catch (error) {
    throw error instanceof ScenarioError ? usageError(`${path} gives no scenario: ${error.message}`) : error;
  }
}

function ofBundle({ time, nodes }: z.infer<typeof bundleSchema>): Record {
  const endMs = Date.parse(time);
  const members = nodes.find((node) => node['/v1/status'] !== undefined)?.['/v1/status']?.members ?? [];
  const voters = nodes.filter(({ name }) => !members.some((member) => member.name === name && !member.voter));
  const settings = voters.find((node) => node['/v1/debug'] !== undefined)?.['/v1/debug']?.settings;
  const total = (part: string): number =>
    voters
      .flatMap((node) => node['/metrics'] ?? [])
      .filter((line) => line.startsWith(`quorate_storage_fsync_duration_seconds_${part} `))
      .reduce((sum, line) => sum + Number(line.split(' ')[1]), 0);
  return {
    nodes: voters.map(({ name, '/v1/debug': debug, '/v1/partition/history': history }) => ({
      name,
      sinceMs: history === undefined ? Infinity : endMs - 1000 * (debug?.uptimeSeconds ?? Infinity),
      splits: history?.items ?? [],
    })),
    timeouts:
      settings === undefined ? defaultTimeouts : { heartbeatMs: settings.heartbeat, electionTimeoutMs: settings['election-timeout'] },
    fsyncMs: total('count') > 0 ? Math.round((10_000 * total('sum')) / total('count')) / 10 : undefined,
    endMs,
  };
}

/** The history of one node doesn't say whose it is, but only that node's leaders and commits are in it. */
function ofOneNode(splits: readonly SplitAnswer[]): Record {
  const happenings = splits.flatMap((split) => split.happenings);
  const own = happenings.find(({ kind }) => kind === 'leader' || kind === 'commit')?.node;
  const names = new Set([
    ...splits.flatMap(({ sides }) => sides.flat()),
    ...happenings.flatMap(({ node, peer }) => [node ?? [], peer ?? []].flat()),
  ]);
  return {
    nodes: [...names]
      .toSorted()
      .map((name) => (name === own ? { name, sinceMs: -Infinity, splits } : { name, sinceMs: Infinity, splits: [] })),
    timeouts: defaultTimeouts,
    fsyncMs: undefined,
    // A split that is not over lasts for some more seconds.
    endMs: happenings.reduce((last, { atMs }) => Math.max(last, atMs), 0) + 10_000,
  };
}
