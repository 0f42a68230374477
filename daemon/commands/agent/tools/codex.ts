import { amount, fields, type Preset, sumOf, text, uncountedSubagents } from './preset.ts';
import { type Trouble, troubleOf } from './trouble.ts';

const eventSchema = fields({
  type: text,
  thread_id: text,
  item: fields({ type: text, text, command: text, tool: text }),
  // These two include the cached and the reasoning tokens.
  usage: fields({ input_tokens: amount, output_tokens: amount }),
  message: text,
  error: fields({ message: text }),
});

/** Codex has the status only in its text. For a 400 the text is the provider's JSON. */
function codexTrouble(message: string | undefined): Trouble {
  const status = message?.startsWith('{') === true ? '400' : /(?:unexpected status|last status:) (\d{3})/.exec(message ?? '')?.[1];
  return troubleOf(message, status === undefined ? undefined : Number(status));
}

export const codex: Preset = {
  args: (own) => ['exec', '--json', '--skip-git-repo-check', ...own, '-'],
  resuming: /^resume$/,
  refusal: /^error: |^Error (loading|parsing|finding) |^Error: .*(config|provider|profile|os error|resume)|^Failed to read output schema/m,
  reader: (report) => (value) => {
    const { type, thread_id: thread, item, usage, message, error } = eventSchema.parse(value) ?? {};
    if (type === 'thread.started') report.session = thread;
    if (type === 'turn.started' || (item !== undefined && report.phase?.is !== 'answered')) report.phase = { is: 'working' };
    // It recovers from most errors, or fails soon. For a network it waits without end.
    if (type === 'error')
      report.phase = { is: message?.includes('waiting for network') === true ? 'retrying' : 'unfinished', trouble: codexTrouble(message) };
    if (type === 'turn.failed') report.phase = { is: 'failed', trouble: codexTrouble(error?.message) };
    if (type === 'turn.completed') [report.tokens, report.phase] = [sumOf(usage), { is: 'answered' }];
    if (type !== 'item.completed') return undefined;
    if (item?.tool === 'spawn_agent') report.notes.add(uncountedSubagents);
    if (item?.type === 'agent_message') return (report.answer = item.text);
    return item?.command === undefined ? undefined : `> ${item.command}`;
  },
};
