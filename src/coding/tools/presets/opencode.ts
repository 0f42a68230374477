import { homedir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../../core/environment.ts';
import { type Trouble, troubleOf } from '../../../executor/drivers/trouble.ts';
import { borrowedFolder, commonSkills } from '../../sandbox/tool-home.ts';
import { kindsOf, type CodingCall } from '../denial.ts';
import { amount, fields, maybe, maybeText, type Preset, sum, sumOfCounts, type ToolPhase, uncountedSubagents } from '../preset.ts';

const errorSchema = fields({
  name: maybeText,
  data: fields({ message: maybeText, statusCode: amount, responseHeaders: fields({ 'retry-after': maybe(z.coerce.number()) }) }),
});
const eventSchema = fields({
  type: maybeText,
  sessionID: maybeText,
  part: fields({
    text: maybeText,
    tool: maybeText,
    state: fields({ error: maybeText, input: fields({ tool: maybeText }) }),
    reason: maybeText,
    cost: amount,
    tokens: fields({ input: amount, output: amount, reasoning: amount, cache: fields({ read: amount, write: amount }) }),
  }),
  error: errorSchema,
});

/** Reasons for the end of a step after which there is no whole answer. OpenCode may still exit with 0. */
const earlyEnds: Readonly<Record<string, string>> = {
  'tool-calls': 'it ended before its answer, as it does when a permission is denied; see `permission` in its settings',
  length: "its answer was cut at the model's output limit",
  'content-filter': "its answer was cut by the provider's filter",
};

const kindOf = kindsOf(/^(edit|write|multiedit|patch|apply_patch)$/, /^(read|grep|glob|list|todowrite|webfetch|websearch|invalid)$/);

/** It hides the calls that its settings forbid altogether, and turns a try of one into the call `invalid`. */
function callOf(tool: string, error = '', tried = ''): CodingCall {
  const isHidden = tool === 'invalid' && (kindOf(tried) === 'edit' || tried === 'bash');
  const name = isHidden ? tried : tool;
  return { name, kind: kindOf(name), isDenied: isHidden || error.includes('a rule which prevents you') };
}

function phaseAfter(reason = ''): ToolPhase {
  const message = earlyEnds[reason];
  return message === undefined
    ? { is: reason === 'stop' ? 'answered' : 'working' }
    : { is: 'unfinished', trouble: { message, fault: 'task' } };
}

function opencodeTrouble({ name, data }: z.infer<typeof errorSchema> = {}): Trouble {
  const trouble = troubleOf(data?.message ?? name, data?.statusCode);
  const seconds = data?.responseHeaders?.['retry-after'];
  if (name === 'ProviderAuthError') return { ...trouble, fault: 'setup' };
  if (seconds === undefined) return trouble;
  // Credit that returns by itself is a limit.
  return { ...trouble, retryAfterMs: 1000 * seconds, ...(data?.statusCode === 402 && { fault: 'passing', scope: 'account' }) };
}

const folderIn =
  (variable: string, usual: string) =>
  (env: Environment): string =>
    join(env[variable] || join(env['HOME'] ?? homedir(), usual), 'opencode');

export const opencode: Preset = {
  // Only its log shows that it waits for its provider, which it does for as long as `Retry-After` says.
  args: ({ own, session }) => [
    'run',
    '--format',
    'json',
    '--print-logs',
    ...(own.some((each) => each.startsWith('--log-level')) ? [] : ['--log-level', 'ERROR']),
    ...(session === undefined ? [] : [`--session=${session}`]),
    ...own,
  ],
  reportsUsage: 'while-running',
  resuming: /^(-c|-s|--continue|--session)(=|$)/,
  refusal: /^opencode run \[message|^Error: +(Config|Session not found|File not found|Failed to change directory)/m,
  toPermit: { edit: 'allow `edit` under `permission` in its settings', other: 'allow it under `permission` in its settings' },
  needs: {
    folders: [
      { name: '.config/opencode', pathOf: folderIn('XDG_CONFIG_HOME', '.config'), settings: /^(?!node_modules$|\.gitignore$|.*lock)/ },
      { name: '.local/share/opencode', pathOf: folderIn('XDG_DATA_HOME', '.local/share'), signIn: /^(mcp-)?auth\.json$/ },
      commonSkills,
      borrowedFolder('.claude', /^(skills|CLAUDE\.md)$/),
    ],
    variables:
      /^(OPENCODE_|(ANTHROPIC|OPENAI|OPENROUTER|GEMINI|GOOGLE_GENERATIVE_AI|DEEPSEEK|GROQ|MISTRAL|XAI)_API_KEY$|npm_config_offline$)/,
    variablesInSettings: /\{env:(\w+)\}/g,
  },
  reader: (report) => (value) => {
    const { type, sessionID, part, error } = eventSchema.parse(value) ?? {};
    report.session ??= sessionID;
    if (type === 'step_start') {
      report.phase = { is: 'working' };
      report.answer = undefined;
    }
    if (type === 'text') return (report.answer = part?.text);
    if (type === 'error') report.phase = { is: 'failed', trouble: opencodeTrouble(error) };
    if (type === 'step_finish') {
      const { cache, ...tokens } = part?.tokens ?? {};
      report.tokens = sum([report.tokens, sumOfCounts(tokens), sumOfCounts(cache)]);
      report.usd = sum([report.usd, part?.cost]);
      if (report.phase?.is !== 'failed') report.phase = phaseAfter(part?.reason);
    }
    if (part?.tool !== undefined) report.calls.push(callOf(part.tool, part.state?.error, part.state?.input?.tool));
    if (part?.tool === 'task') report.notes.add(uncountedSubagents);
    return part?.tool === undefined ? undefined : `> ${part.tool}`;
  },
  onLogLine(report, line) {
    const denied = /permission requested: (.*); auto-rejecting/.exec(line)?.[1];
    if (denied !== undefined) report.notes.add(`permission denied: ${denied}`);
    // Not for a subagent, because no event would tell that it has recovered.
    const message = /^timestamp=.* message="stream error" .* small=false .* mode=(?!subagent).* error\.error="(?:\w+Error: )?(.*)"/.exec(
      line,
    )?.[1];
    if (message === undefined || report.phase?.is === 'failed' || report.phase?.is === 'answered') return;
    const trouble = troubleOf(message);
    if (trouble.fault !== 'task') report.phase = { is: 'retrying', trouble };
  },
  troubleIn(stderr) {
    const message = /^timestamp=.* message=failed .*? error="ProviderModelNotFoundError: ([^"]*)/m.exec(stderr)?.[1];
    return message === undefined ? undefined : { message, fault: 'setup' };
  },
};
