import { expect } from 'chai';
import { minimalPrompt } from '../../../src/executor/drivers/trouble.ts';
import type { SignIn } from './home.ts';
import { type Script, shell, type Step, steps } from './model.ts';
import type { ToolName } from './tools.ts';

/** The end of one run, of a real tool or of its replay. */
export interface Outcome {
  /** `rests` and `stops` are the worker's, which gives the task back. `dead` fails the task without a retry. */
  readonly is: 'answered' | 'failed' | 'dead' | 'rests' | 'stops';
  /** The answer or the reason, and the remarks. */
  readonly text: string;
  readonly tokens: number | undefined;
}

export interface Case {
  readonly only?: readonly ToolName[];
  /** Without one, nothing listens at the provider's address. */
  readonly script?: Script;
  readonly args?: readonly string[];
  readonly signIn?: SignIn;
  readonly budget?: Readonly<Record<string, number>>;
  /** Number of tasks, one after the other. */
  readonly runs?: number;
  readonly is: Outcome['is'];
  readonly says: RegExp;
  readonly tokens?: number;
}

/** The arguments that let each tool run commands. */
export const permitting: Readonly<Record<ToolName, readonly string[]>> = {
  claude: ['--allowedTools', 'Bash'],
  codex: ['--sandbox', 'workspace-write'],
  gemini: ['--skip-trust', '--approval-mode', 'yolo'],
  opencode: [],
};

export const done: Step = { text: 'All done.' };
const say = steps(done);
const refusing = (refuse: NonNullable<Step['refuse']>): Script => steps({ refuse });
const codexLimit = (type: string): Script => steps({ refuse: 'limit', headers: { 'x-codex-rate-limit-reached-type': type } });

const prompt = 'Help me.';
const delegation: Step = {
  calls: {
    Agent: { description: 'Help', prompt, subagent_type: 'general-purpose', run_in_background: false },
    task: { description: 'Help', prompt, subagent_type: 'general' },
    spawn_agent: { message: prompt },
  },
};
const delegating =
  (next: Step): Script =>
  (conversation) =>
    conversation.prompts.join().includes(prompt) ? { text: 'Helped.', tokens: [100_000, 50_000] } : steps(delegation, next)(conversation);

const wordy = (command: string): Step => ({ ...shell(command), tokens: [1000, 20_000] });
const reading = steps({ text: 'First I will read the settings.', calls: { read: { filePath: '../outside.txt' } } }, done);
const testing = steps(shell('npm test'), done);
const newFile = { file_path: 'new.txt', content: 'New.' };
const writing: Step = { calls: { Write: newFile, write_file: newFile }, callsUnoffered: 'write_file' };
const patching = shell("apply_patch <<'EOF'\n*** Begin Patch\n*** Add File: new.txt\n+New.\n*** End Patch\nEOF");
const asking: Step = { text: 'I need your permission.' };
const editing = ['--permission-mode', 'acceptEdits'];
const alarming = "You've hit your usage limit. 429 rate limit. Credit balance is too low. Not logged in.";

const all: Readonly<Record<string, Case>> = {
  ok: { script: steps(shell('echo hello'), done), is: 'answered', says: /^All done\./, tokens: 2200 },
  'talk-of-limits': { script: steps(shell(`echo "${alarming}" >&2; false`), { text: alarming }), is: 'answered', says: /usage limit/ },
  invalid: {
    script: ({ prompts }) => (prompts.join().includes(minimalPrompt) ? done : { refuse: 'invalid' }),
    is: 'failed',
    says: /Unknown value/,
  },
  limit: { script: refusing('limit'), signIn: 'subscription', is: 'rests', says: /limit|quota/ },
  'spend-cap': { only: ['codex'], script: codexLimit('workspace_member_usage_limit_reached'), is: 'rests', says: /spend cap/ },
  'workspace-credits': { only: ['codex'], script: codexLimit('workspace_owner_credits_depleted'), is: 'rests', says: /out of credits/ },
  'cut-stream': { only: ['codex', 'gemini'], script: steps({ isCut: true }), is: 'rests', says: /disconnected|terminated/ },
  down: { script: refusing('down'), is: 'rests', says: /500|high demand|server error/ },
  overloaded: { script: refusing('overloaded'), is: 'rests', says: /overloaded|capacity/i },
  unreachable: { is: 'rests', says: /doesn't answer|connect|fetch failed/i },
  credit: { script: refusing('credit'), is: 'stops', says: /balance|billing/ },
  'late-error': {
    only: ['claude', 'opencode'],
    script: steps(wordy('true'), { refuse: 'credit' }),
    is: 'stops',
    says: /balance/,
    tokens: 21_000,
  },
  'signed-out': { script: say, signIn: 'none', is: 'stops', says: /logged in|_KEY/ },
  'wrong-key': { script: refusing('key'), is: 'stops', says: /401|key/ },
  'wrong-flag': { script: say, args: ['--no-such-flag'], is: 'stops', says: /refuses to start with --no-such-flag/ },
  'wrong-model': { only: ['opencode'], script: say, args: ['--model', 'x/y'], is: 'stops', says: /Model not found/ },
  'wrong-folder': { only: ['codex'], script: say, args: ['--cd', 'absent'], is: 'stops', says: /No such file/ },
  untrusted: { only: ['gemini'], script: say, args: [], is: 'stops', says: /--skip-trust/ },
  'denied-read': { only: ['opencode'], script: reading, is: 'failed', says: /permission denied: external_directory/ },
  'denied-tests': { only: ['claude'], script: testing, args: editing, is: 'dead', says: /denied Bash, .*--allowedTools/ },
  'denied-after-edit': {
    only: ['claude'],
    script: steps(writing, shell('npm test'), done),
    args: editing,
    is: 'answered',
    says: /permission denied: Bash .*npm test/,
  },
  'denied-edit': { only: ['claude'], script: steps(writing, asking), args: [], is: 'dead', says: /--permission-mode acceptEdits/ },
  'denied-patch': { only: ['codex'], script: steps(patching, asking), args: [], is: 'dead', says: /--sandbox workspace-write/ },
  'denied-touch': {
    only: ['codex'],
    script: steps(shell('touch new.txt'), asking),
    args: [],
    is: 'dead',
    says: /--sandbox workspace-write/,
  },
  'denied-write': {
    only: ['gemini'],
    script: steps(writing, asking),
    args: ['--skip-trust'],
    is: 'dead',
    says: /--approval-mode auto_edit/,
  },
  'denied-without-approvals': {
    only: ['codex'],
    script: steps(patching, asking),
    args: ['--config', 'approval_policy="never"'],
    is: 'dead',
    says: /--sandbox workspace-write/,
  },
  'denied-by-rule': {
    only: ['opencode'],
    script: steps({ calls: { write: { filePath: 'new.txt', content: 'New.' } }, callsUnoffered: 'write' }, asking),
    args: ['--agent', 'plan'],
    is: 'dead',
    says: /denied write, .*`permission`/,
  },
  'docs-example': {
    only: ['claude'],
    script: testing,
    args: [...editing, '--allowedTools', 'Bash(npm *)'],
    is: 'answered',
    says: /^(?!.*denied)/s,
  },
  loop: { only: ['gemini'], script: steps({ ...shell('echo again'), text: undefined }), is: 'failed', says: /Loop detected/ },
  length: { only: ['claude', 'codex', 'opencode'], script: steps({ text: alarming, stop: 'length' }), is: 'failed', says: /output/ },
  refusal: {
    only: ['claude', 'codex', 'opencode'],
    script: steps({ text: 'I will', stop: 'refusal' }),
    is: 'failed',
    says: /filter|API Error/,
  },
  continue: { only: ['claude', 'opencode'], script: say, args: ['--continue'], runs: 2, is: 'answered', says: /All done/, tokens: 1100 },
  resume: { only: ['codex'], script: say, args: ['resume', '--last'], runs: 3, is: 'answered', says: /All done/, tokens: 1100 },
  latest: {
    only: ['gemini'],
    script: say,
    args: ['--skip-trust', '--resume', 'latest'],
    runs: 2,
    is: 'answered',
    says: /All done/,
    tokens: 1100,
  },
  subagent: { only: ['claude'], script: delegating(done), is: 'answered', says: /All done/, tokens: 152_200 },
  'uncounted-subagent': { only: ['codex', 'opencode'], script: delegating(done), is: 'answered', says: /no budget counts that/ },
  'subagent-budget': {
    only: ['claude'],
    script: delegating(shell('tail -f /dev/null')),
    budget: { tokens: 20_000 },
    is: 'dead',
    says: /has used 15\d{4} tokens/,
  },
  wordy: {
    only: ['claude', 'opencode'],
    script: steps(wordy('echo 1'), wordy('echo 2'), shell('tail -f /dev/null')),
    budget: { tokens: 30_000 },
    is: 'dead',
    says: /has used 4\d{4} tokens/,
  },
};

const absentSessions: Readonly<Record<ToolName, Pick<Case, 'args' | 'says'>>> = {
  claude: { args: ['--resume', 'absent'], says: /absent/ },
  codex: { args: ['resume', '00000000-0000-7000-8000-000000000000'], says: /no rollout found/ },
  gemini: { args: ['--skip-trust', '--resume', 'absent'], says: /Error resuming session/ },
  opencode: { args: ['--session', 'ses_absent'], says: /Session not found/ },
};

export const casesOf = (tool: ToolName): [name: string, Case][] => [
  ...Object.entries(all).filter(([, { only }]) => only?.includes(tool) ?? true),
  ['wrong-session', { script: say, is: 'stops', ...absentSessions[tool] }],
];

export function expectOutcome(outcome: Outcome, { is, says, tokens }: Case): void {
  expect(outcome, outcome.text).to.include({ is, ...(tokens !== undefined && { tokens }) });
  expect(outcome.text).to.match(says);
}
