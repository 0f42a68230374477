import { homedir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../../core/environment.ts';
import { type Trouble, troubleOf } from '../../../executor/drivers/trouble.ts';
import { commonSkills } from '../../sandbox/tool-home.ts';
import type { CodingCall } from '../denial.ts';
import { amount, fields, maybeText, type Preset, sumOfCounts, uncountedSubagents } from '../preset.ts';
import { fileEndingIn, type SessionFormat, timeMs } from '../session-file.ts';

const eventSchema = fields({
  type: maybeText,
  thread_id: maybeText,
  item: fields({ type: maybeText, text: maybeText, command: maybeText, tool: maybeText, status: maybeText, aggregated_output: maybeText }),
  // These two include the cached and the reasoning tokens.
  usage: fields({ input_tokens: amount, output_tokens: amount }),
  message: maybeText,
  error: fields({ message: maybeText }),
});
type CodexItem = NonNullable<NonNullable<z.infer<typeof eventSchema>>['item']>;

/** Codex has the status only in its text. For a 400 the text is the provider's JSON. */
function codexTrouble(message: string | undefined): Trouble {
  const status = message?.startsWith('{') === true ? '400' : /(?:unexpected status|last status:) (\d{3})/.exec(message ?? '')?.[1];
  return troubleOf(message, status === undefined ? undefined : Number(status));
}

/** The output of a command that its sandbox has stopped. */
const confined = /Command denied by sandbox|Read-only file system/;

function callsIn({ type, command, status, aggregated_output: output = '' }: CodexItem): CodingCall[] {
  if (type === 'file_change') return [{ name: 'apply_patch', kind: 'edit', isDenied: status === 'failed' || status === 'declined' }];
  if (command === undefined) return [];
  return [{ name: 'a command', kind: 'other', isDenied: status === 'declined' || (status === 'failed' && confined.test(output)) }];
}

const recordSchema = z.object({
  type: z.literal('token_usage_record'),
  timestamp: timeMs,
  payload: z.object({ response_id: z.string(), usage: z.object({ total_tokens: z.number().min(0) }) }),
});

const codexHome = (env: Environment): string => env['CODEX_HOME'] ?? join(env['HOME'] ?? homedir(), '.codex');

const sessionFormat: SessionFormat = {
  homeOf: codexHome,
  pathOf(session, home) {
    // The folder is the local date of the session's start. The id is a UUID of version 7, which begins with that time.
    const start = new Date(Number.parseInt(session.replace('-', '').slice(0, 12), 16));
    const date = [start.getFullYear(), start.getMonth() + 1, start.getDate()].map((part) => String(part).padStart(2, '0'));
    return fileEndingIn(`-${session}.jsonl`, home, join('sessions', ...date));
  },
  recordIn(line) {
    const { data } = recordSchema.safeParse(line);
    // The id is the provider's, and needn't be unique.
    return data && { id: `${data.timestamp} ${data.payload.response_id}`, atMs: data.timestamp, tokens: data.payload.usage.total_tokens };
  },
};

export const codex: Preset = {
  // The user's flags, such as --sandbox, are those of `exec`, so they come before `resume`.
  args: ({ own, session }) => [
    'exec',
    '--json',
    '--skip-git-repo-check',
    ...own,
    ...(session === undefined ? [] : ['resume', session]),
    '-',
  ],
  reportsUsage: 'at-end',
  resuming: /^resume$/,
  refusal: /^error: |^Error (loading|parsing|finding) |^Error: .*(config|provider|profile|os error|resume)|^Failed to read output schema/m,
  toPermit: {
    edit: 'start the worker with `-- --sandbox workspace-write`',
    other: 'start the worker with `-- --sandbox workspace-write`, and name further folders with `--add-dir`',
  },
  sessionFormat,
  needs: {
    folders: [
      {
        name: '.codex',
        variable: 'CODEX_HOME',
        pathOf: codexHome,
        signIn: /^(auth|\.credentials)\.json$/,
        settings: /\.(toml|md|sh|py|js)$|^(\.env|hooks\.json|hooks|agents|prompts|rules|skills)$/,
      },
      commonSkills,
    ],
    variables: /^(OPENAI|CODEX|AZURE_OPENAI)_/,
    variablesInSettings: /\benv_key\s*=\s*["'](\w+)/g,
    // Its own sandbox must start within the worker's.
    trial: (own) =>
      own.some((each) => /danger-full-access|^--dangerously-bypass-approvals|^--yolo$/.test(each))
        ? ['--version']
        : ['sandbox', '--', 'sh', '-c', ':'],
    advice: 'if its own sandbox is the cause, give it `-- --sandbox danger-full-access`, which leaves only that of the worker',
  },
  reader: (report) => (value) => {
    const { type, thread_id: thread, item, usage, message, error } = eventSchema.parse(value) ?? {};
    if (type === 'thread.started') report.session = thread;
    if (type === 'turn.started' || (item !== undefined && report.phase?.is !== 'answered')) report.phase = { is: 'working' };
    // It recovers from most errors, or fails soon. For a network it waits without end.
    if (type === 'error')
      report.phase = { is: message?.includes('waiting for network') === true ? 'retrying' : 'unfinished', trouble: codexTrouble(message) };
    if (type === 'turn.failed') report.phase = { is: 'failed', trouble: codexTrouble(error?.message) };
    if (type === 'turn.completed') {
      report.totals = { tokens: sumOfCounts(usage) };
      report.phase = { is: 'answered' };
    }
    if (type !== 'item.completed') return undefined;
    report.calls.push(...callsIn(item ?? {}));
    if (item?.tool === 'spawn_agent') report.notes.add(uncountedSubagents);
    if (item?.type === 'agent_message') return (report.answer = item.text);
    return item?.command === undefined ? undefined : `> ${item.command}`;
  },
  onLogLine(report, line) {
    // If it may ask for no approval, it prints no event for the patch.
    if (/ ERROR .* error=patch rejected/.test(line)) report.calls.push({ name: 'apply_patch', kind: 'edit', isDenied: true });
  },
};
