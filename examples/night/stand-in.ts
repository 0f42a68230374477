import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

// A small coding tool that needs no account. It asks the scripted model at MODEL_URL, runs its commands, keeps its
// sessions in HOME, and prints the events that the preset `claude` reads.

interface ModelEvent {
  readonly message?: { readonly usage: { readonly input_tokens: number } };
  readonly usage?: { readonly output_tokens: number };
  readonly delta?: { readonly text?: string; readonly partial_json?: string };
}

const resumed = process.argv.find((each) => each.startsWith('--resume='))?.split('=')[1];
const session = resumed ?? randomUUID();
const file = join(process.env['HOME'] ?? '', `${session}.json`);
const messages = resumed === undefined ? [] : (JSON.parse(readFileSync(file, 'utf8')) as unknown[]);
const used = { inputTokens: 0, outputTokens: 0 };

const print = (event: object): number => writeSync(1, `${JSON.stringify({ ...event, session_id: session })}\n`);

function remember(message: unknown): void {
  messages.push(message);
  writeFileSync(file, JSON.stringify(messages));
}

function end(result: string, code: number): never {
  const costUSD = (4 * used.inputTokens + 20 * used.outputTokens) / 1e6;
  print({ type: 'result', is_error: code !== 0, result, model_usage_since_last_result: { scripted: { ...used, costUSD } } });
  return process.exit(code);
}

remember(((await json(process.stdin)) as { message: unknown }).message);
print({ type: 'system', subtype: 'init' });
for (;;) {
  const body = JSON.stringify({ messages, tools: [{ name: 'Bash' }] });
  const response = await fetch(`${process.env['MODEL_URL']}/v1/messages`, { method: 'POST', body });
  if (response.status === 429) {
    const resetsAt = Number(response.headers.get('anthropic-ratelimit-unified-reset'));
    print({ type: 'rate_limit_event', rate_limit_info: { status: 'rejected', resetsAt } });
    end("You've hit your usage limit.", 1);
  }
  const events = [...(await response.text()).matchAll(/^data: (.*)/gm)].map(([, data = '']) => JSON.parse(data) as ModelEvent);
  const usage = { input_tokens: 0, output_tokens: 0, ...events[0]?.message?.usage, ...events.at(-2)?.usage };
  const [text = '', call] = events.flatMap(({ delta }) => delta?.text ?? delta?.partial_json ?? []);
  used.inputTokens += usage.input_tokens;
  used.outputTokens += usage.output_tokens;
  remember({ role: 'assistant', content: text });
  print({
    type: 'assistant',
    message: { id: randomUUID(), usage, content: [{ text }, ...(call === undefined ? [] : [{ name: 'Bash' }])] },
  });
  if (call === undefined) end(text, 0);
  const { stdout } = spawnSync((JSON.parse(call) as { command: string }).command, { shell: true, encoding: 'utf8' });
  remember({ role: 'user', content: [{ type: 'tool_result', content: stdout }] });
}
