import { stripVTControlCharacters } from 'node:util';
import * as z from 'zod';
import { ForgeError, type ForgeHttp } from './forge-http.ts';

const maybeText = z.string().nullish();
const listIn = <Item>(field: string, item: z.ZodType<Item>): z.ZodType<Item[]> =>
  z.record(z.string(), z.unknown()).transform((page) => z.array(item).parse(page[field] ?? []));

const statusesSchema = listIn(
  'statuses',
  z.object({ context: z.string(), state: maybeText, status: maybeText, description: maybeText, target_url: maybeText }),
);
/** A job of GitHub Actions is also a check run, with the same id. */
const jobSchema = z.object({
  id: z.int(),
  name: z.string(),
  conclusion: maybeText,
  html_url: maybeText,
  output: z.object({ title: maybeText, summary: maybeText, text: maybeText, annotations_count: z.int().nullish() }).optional(),
  steps: z.array(z.object({ name: z.string(), conclusion: maybeText })).nullish(),
});
type Job = z.infer<typeof jobSchema>;
const workflowRunsSchema = listIn(
  'workflow_runs',
  z.object({ id: z.int(), name: maybeText, conclusion: maybeText, html_url: maybeText, workflow_id: z.int().optional(), event: maybeText }),
);
const annotationsSchema = z.array(
  z.object({ path: maybeText, start_line: z.int().nullish(), annotation_level: maybeText, title: maybeText, message: maybeText }),
);

/** The lines that describe one failure. */
type Failure = readonly (string | null | undefined)[];

const hasFailed = ({ conclusion }: Pick<Job, 'conclusion'>): boolean =>
  ['failure', 'timed_out', 'startup_failure'].includes(conclusion ?? '');
const isCancelled = ({ conclusion }: Pick<Job, 'conclusion'>): boolean => conclusion === 'cancelled';
/** GitHub cancels a job at its `timeout-minutes`. Only this annotation tells that from a person's cancel. */
const timeoutNote = /exceeded the maximum execution time/i;

/** The tool's request has to hold several failures, and a matrix may have hundreds. */
const limits = { jobsWithLog: 3, annotations: 10, logLength: 4000, keptJobs: 1000 };

/** Reads why the CI of a commit has failed, from all sources that the token may read. */
export class CiFailures {
  readonly #kind: 'github' | 'gitea';
  readonly #http: ForgeHttp;
  readonly #pageSize: string;
  readonly #log: (text: string) => void;
  /** The sources that have answered with 403. */
  readonly #forbidden = new Set<string>();
  /** By the id of a job that has ended, because each poll meets it again. */
  readonly #logs = new Map<number, string>();

  constructor(kind: 'github' | 'gitea', http: ForgeHttp, pageSize: string, log: (text: string) => void) {
    this.#kind = kind;
    this.#http = http;
    this.#pageSize = pageSize;
    this.#log = log;
  }

  /** Empty if nothing has failed. */
  async textOf(commit: string): Promise<string> {
    const failures = [...(await this.#ofStatuses(commit)), ...(this.#kind === 'github' ? await this.#ofJobs(commit) : [])];
    return failures.map((lines) => `CI has failed: ${lines.filter(Boolean).join('\n')}`).join('\n\n');
  }

  async #ofStatuses(commit: string): Promise<Failure[]> {
    const statuses = await this.#unlessForbidden('statuses', 'so their failures are missed; let it read commit statuses', () =>
      this.#http.list(`/commits/${commit}/status`, this.#pageSize, statusesSchema),
    );
    return (statuses ?? [])
      .filter(({ state, status }) => ['failure', 'error'].includes(state ?? status ?? ''))
      .map((each) => [each.context, each.description, each.target_url]);
  }

  async #ofJobs(commit: string): Promise<Failure[]> {
    // A fine-grained token has no permission for checks.
    const runs = await this.#unlessForbidden('check runs', 'so only statuses and workflow runs count as CI', () =>
      this.#http.list(`/commits/${commit}/check-runs`, this.#pageSize, listIn('check_runs', jobSchema)),
    );
    if (runs === undefined) return await this.#ofWorkflows(commit);
    const failures: Failure[] = [];
    // A matrix cancels its other jobs at a failure.
    for (const run of runs.filter(runs.some(hasFailed) ? hasFailed : isCancelled)) {
      const { title, summary, text, annotations_count: count } = run.output ?? {};
      const isBare = !summary && !text;
      const hasRoom = failures.length < limits.jobsWithLog;
      const notes = isCancelled(run) || (hasRoom && (count || (isBare && !title))) ? await this.#annotationsOf(run) : [];
      if (isCancelled(run) && !notes.some((note) => timeoutNote.test(note))) continue;
      failures.push([run.name, title, summary, text, ...notes, hasRoom && isBare && !title ? await this.#logOf(run) : '', run.html_url]);
    }
    return failures;
  }

  /** Without annotations, a job that was cancelled while it ran counts as timed out. */
  async #ofWorkflows(commit: string): Promise<Failure[]> {
    const runs = await this.#unlessForbidden('workflow runs', 'so failures of GitHub Actions are missed; let it read Actions', () =>
      this.#http.list('/actions/runs', `head_sha=${commit}&${this.#pageSize}`, workflowRunsSchema),
    );
    const newest = new Map(runs?.toSorted((a, b) => a.id - b.id).map((run) => [`${run.workflow_id ?? run.id} ${run.event}`, run]));
    const failures: Failure[] = [];
    for (const run of [...newest.values()].filter((each) => hasFailed(each) || isCancelled(each))) {
      const all = await unlessRefused(this.#http.list(`/actions/runs/${run.id}/jobs`, this.#pageSize, listIn('jobs', jobSchema)));
      const jobs = all.filter(all.some(hasFailed) ? hasFailed : (job) => isCancelled(job) && job.steps?.length !== 0);
      if (jobs.length === 0 && hasFailed(run)) failures.push([`${run.name}: ${run.conclusion}`, run.html_url]);
      for (const job of jobs) {
        const step = job.steps?.find((each) => hasFailed(each) || isCancelled(each));
        failures.push([
          `${run.name} / ${job.name}${step === undefined ? '' : `, at the step ${step.name}`}`,
          isCancelled(job) ? 'It was cancelled, as GitHub does when a job reaches its timeout-minutes.' : '',
          failures.length < limits.jobsWithLog ? await this.#logOf(job) : '',
          job.html_url,
        ]);
      }
    }
    return failures;
  }

  async #annotationsOf({ id }: Job): Promise<string[]> {
    const all = await unlessRefused(this.#http.list(`/check-runs/${id}/annotations`, this.#pageSize, annotationsSchema));
    const failures = all.filter(({ annotation_level: level, message }) => level === 'failure' || timeoutNote.test(message ?? ''));
    return (failures.length > 0 ? failures : all).slice(0, limits.annotations).map(({ path, start_line: line, title, message }) =>
      // The runner's own annotations have the path `.github`.
      [path && path !== '.github' && `${path}:${line}`, title, message].filter(Boolean).join(': '),
    );
  }

  /** The end of a job's log, up to its last error, because the clean-up steps follow. Empty if it can't be read. */
  async #logOf({ id }: Job): Promise<string> {
    const known = this.#logs.get(id);
    if (known !== undefined) return known;
    const whole = stripVTControlCharacters(await this.#http.endOfFile(`/actions/jobs/${id}/logs`)).replaceAll(/^\uFEFF?\d{4}-\S+Z /gm, '');
    const end = (/^.*##\[error][^\n]*/s.exec(whole)?.[0] ?? whole)
      .trim()
      .slice(-limits.logLength)
      .replace(/^\p{Cs}/u, '');
    if (end === '') return '';
    if (this.#logs.size >= limits.keptJobs) this.#logs.clear();
    const text = `The end of its log:\n${end}`;
    this.#logs.set(id, text);
    return text;
  }

  /** Undefined if the token lacks the right. The source is asked again in each poll, because rights can be added. */
  async #unlessForbidden<Value>(source: string, consequence: string, read: () => Promise<Value>): Promise<Value | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof ForgeError) || error.status !== 403) throw error;
      if (!this.#forbidden.has(source)) this.#log(`warning: the forge's token may not read ${source}, ${consequence}`);
      this.#forbidden.add(source);
      return undefined;
    }
  }
}

/** A failure is worth telling also without its details. */
const unlessRefused = <Item>(items: Promise<Item[]>): Promise<Item[]> =>
  items.catch((error: unknown) => (error instanceof ForgeError ? [] : Promise.reject(error)));
