import { randomUUID } from 'node:crypto';
import * as z from 'zod';

// The parts of three providers' APIs that the coding tools need.

export interface ToolName {
  readonly name: string;
  readonly namespace?: string;
}

/** A request as the model sees it. */
export interface Conversation {
  readonly prompts: readonly string[];
  /** The results of its earlier calls. */
  readonly results: readonly string[];
  readonly tools: readonly ToolName[];
}

export interface Reply {
  readonly text?: string | undefined;
  readonly call?: { readonly tool: ToolName; readonly input: object } | undefined;
  readonly stop?: 'length' | 'refusal' | undefined;
  readonly tokens: readonly [read: number, written: number];
}

export type Refusal = 'limit' | 'credit' | 'key' | 'down' | 'overloaded' | 'invalid';

export interface Provider {
  readonly path: RegExp;
  read(body: unknown): Conversation;
  /** The server-sent events of a reply. */
  events(reply: Reply): readonly Readonly<Record<string, unknown>>[];
  refusals(resetsAt: number): Record<Refusal, readonly [status: number, error: object, headers?: object]>;
}

const listOf = <T extends z.ZodRawShape>(shape: T) => z.array(z.object(shape).partial()).catch([]);
const textOf = (content: unknown): string =>
  typeof content === 'string'
    ? content
    : listOf({ text: z.string() })
        .parse(content)
        .flatMap(({ text }) => text ?? [])
        .join('\n');
const named = z.array(z.object({ name: z.string() })).catch([]);
/** It quotes the request, as real errors do. */
const invalid = 'Unknown value: "rate limit".';

const anthropic: Provider = {
  path: /\/messages(\?|$)/,
  read(body) {
    const { messages, tools } = z.object({ messages: listOf({ role: z.string(), content: z.unknown() }), tools: named }).parse(body);
    const blocks = messages.flatMap(({ content }) => listOf({ type: z.string(), content: z.unknown() }).parse(content));
    return {
      prompts: messages.filter(({ role }) => role !== 'assistant').map(({ content }) => textOf(content)),
      results: blocks.filter(({ type }) => type === 'tool_result').map(({ content }) => textOf(content)),
      tools,
    };
  },
  events({ text, call, stop, tokens: [read, written] }) {
    const id = randomUUID();
    const blocks: { start: object; delta: object }[] = [];
    if (text !== undefined) blocks.push({ start: { type: 'text', text: '' }, delta: { type: 'text_delta', text } });
    if (call !== undefined)
      blocks.push({
        start: { type: 'tool_use', id: `toolu_${id}`, name: call.tool.name, input: {} },
        delta: { type: 'input_json_delta', partial_json: JSON.stringify(call.input) },
      });
    const reason = stop === 'length' ? 'max_tokens' : (stop ?? (call === undefined ? 'end_turn' : 'tool_use'));
    const message = { id: `msg_${id}`, type: 'message', role: 'assistant', model: 'claude-sonnet-4-6', content: [], stop_reason: null };
    return [
      // The count of the output comes only with `message_delta`.
      { type: 'message_start', message: { ...message, usage: { input_tokens: read, output_tokens: 1 } } },
      ...blocks.flatMap(({ start, delta }, index) => [
        { type: 'content_block_start', index, content_block: start },
        { type: 'content_block_delta', index, delta },
        { type: 'content_block_stop', index },
      ]),
      { type: 'message_delta', delta: { stop_reason: reason, stop_sequence: null }, usage: { output_tokens: written } },
      { type: 'message_stop' },
    ];
  },
  refusals: (resetsAt) => ({
    limit: [
      429,
      { type: 'rate_limit_error', message: "This request would exceed your account's rate limit. Please try again later." },
      {
        'anthropic-ratelimit-unified-status': 'rejected',
        'anthropic-ratelimit-unified-reset': resetsAt,
        'anthropic-ratelimit-unified-representative-claim': 'five_hour',
        'retry-after': Math.max(1, resetsAt - Math.floor(Date.now() / 1000)),
      },
    ],
    credit: [400, { type: 'invalid_request_error', message: 'Your credit balance is too low to access the Anthropic API.' }],
    key: [401, { type: 'authentication_error', message: 'invalid x-api-key' }],
    down: [500, { type: 'api_error', message: 'Internal server error' }],
    overloaded: [529, { type: 'overloaded_error', message: 'Overloaded' }],
    // OpenCode retries because of these words. The header spares the test its pauses.
    invalid: [400, { type: 'invalid_request_error', message: invalid }, { 'retry-after-ms': 1 }],
  }),
};

const openaiTools = listOf({ type: z.string(), name: z.string(), tools: named });
const openaiInput = listOf({ type: z.string(), role: z.string(), content: z.unknown(), output: z.unknown(), tools: openaiTools });

const openai: Provider = {
  path: /\/responses$/,
  read(body) {
    const { input, tools } = z.object({ input: openaiInput, tools: openaiTools }).parse(body);
    return {
      prompts: input.filter(({ role }) => role === 'user').map(({ content }) => textOf(content)),
      results: input.filter(({ type }) => type?.endsWith('_call_output')).map(({ output }) => textOf(output)),
      tools: [...tools, ...input.flatMap((item) => item.tools ?? [])].flatMap(({ type, name = '', tools: inner = [] }) =>
        type === 'namespace' ? inner.map((each) => ({ ...each, namespace: name })) : [{ name }],
      ),
    };
  },
  events({ text, call, stop, tokens: [read, written] }) {
    const id = randomUUID();
    const items: object[] = [];
    if (text !== undefined) items.push({ type: 'message', id: `msg_${id}`, role: 'assistant', content: [{ type: 'output_text', text }] });
    if (call !== undefined)
      items.push({ type: 'function_call', id: `fc_${id}`, call_id: id, ...call.tool, arguments: JSON.stringify(call.input) });
    const usage = { input_tokens: read, output_tokens: written, total_tokens: read + written };
    const details = stop && { reason: stop === 'length' ? 'max_output_tokens' : 'content_filter' };
    return [
      { type: 'response.created', response: { id } },
      ...items.map((item, index) => ({ type: 'response.output_item.done', output_index: index, item })),
      { type: stop === undefined ? 'response.completed' : 'response.incomplete', response: { id, usage, incomplete_details: details } },
    ];
  },
  refusals: (resetsAt) => ({
    limit: [429, { type: 'usage_limit_reached', message: 'The usage limit has been reached', plan_type: 'plus', resets_at: resetsAt }],
    credit: [429, { type: 'insufficient_quota', code: 'insufficient_quota', message: 'You exceeded your current quota.' }],
    key: [401, { code: 'invalid_api_key', message: 'Incorrect API key provided' }],
    down: [500, { type: 'server_error', message: 'Internal server error' }],
    overloaded: [503, { code: 'server_is_overloaded', message: 'Overloaded' }],
    invalid: [400, { type: 'invalid_request_error', message: invalid }],
  }),
};

const googleContents = listOf({ role: z.string(), parts: listOf({ text: z.string(), functionResponse: z.unknown() }) });
const dailyQuota = { '@type': 'type.googleapis.com/google.rpc.QuotaFailure', violations: [{ quotaId: 'GenerateRequestsPerDay' }] };

const google: Provider = {
  path: /:streamGenerateContent/,
  read(body) {
    const { contents, tools } = z.object({ contents: googleContents, tools: listOf({ functionDeclarations: named }) }).parse(body);
    return {
      prompts: contents.filter(({ role }) => role === 'user').map(({ parts }) => textOf(parts)),
      results: contents.flatMap(({ parts = [] }) => parts).flatMap(({ functionResponse }) => JSON.stringify(functionResponse) ?? []),
      tools: tools.flatMap(({ functionDeclarations = [] }) => functionDeclarations),
    };
  },
  events({ text, call, stop, tokens: [read, written] }) {
    const parts = [
      ...(text === undefined ? [] : [{ text }]),
      ...(call ? [{ functionCall: { name: call.tool.name, args: call.input } }] : []),
    ];
    const finishReason = stop === undefined ? 'STOP' : { length: 'MAX_TOKENS', refusal: 'SAFETY' }[stop];
    const usageMetadata = { promptTokenCount: read, candidatesTokenCount: written, totalTokenCount: read + written };
    return [{ candidates: [{ content: { role: 'model', parts }, finishReason }], usageMetadata }];
  },
  refusals: () => ({
    limit: [429, { code: 429, status: 'RESOURCE_EXHAUSTED', message: 'You exceeded your current quota.', details: [dailyQuota] }],
    credit: [400, { code: 400, status: 'FAILED_PRECONDITION', message: 'Please enable billing on your project.' }],
    key: [400, { code: 400, status: 'INVALID_ARGUMENT', message: 'API key not valid. Please pass a valid API key.' }],
    down: [500, { code: 500, status: 'INTERNAL', message: 'Internal server error' }],
    overloaded: [503, { code: 503, status: 'UNAVAILABLE', message: 'Overloaded' }],
    invalid: [400, { code: 400, status: 'INVALID_ARGUMENT', message: invalid }],
  }),
};

export const providers = [anthropic, openai, google];
