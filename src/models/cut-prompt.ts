import { promptBytesOf, type ChatMessage, type ChatRequest } from './chat-request.ts';

// Ollama and others cut a prompt that exceeds their context, and answer as usual. Only their count of tokens shows it.

/** No server has a smaller context, so a lower count has another cause. */
const minContext = 500;
/** The count of a cut prompt may differ from the context's length by a few special tokens. */
const slack = 4;
/** Words, numbers and runs of symbols. Tokenizers split a text at least so finely. */
const pieces = /[\p{L}\p{M}]{1,10}|\p{N}{1,3}|[^\s\p{L}\p{M}\p{N}]{1,16}/gu;
/** The same, with the usual tokens of scripts that write no spaces or many syllables. A tokenizer may need fewer. */
const usualPieces = new RegExp(
  String.raw`\p{sc=Han}{1,2}|[\p{scx=Hiragana}\p{scx=Katakana}\p{sc=Hangul}]{1,3}|[\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}\p{sc=Tibetan}]{1,4}|${pieces.source}`,
  'gu',
);

/** People set a context to a multiple of one of these. By chance, 2 % of all counts are near such a multiple. */
const contextSteps = [1000, 1024];

/**
 * Judges by two signs: the count is too low for the text, and it is a usual length of a context. One sign alone may be
 * chance, or a server that doesn't count cached tokens.
 */
export function signsOfCut({ messages }: ChatRequest, counted: number): 'none' | 'one' | 'both' {
  if (counted < minContext) return 'none';
  const isBelow = (pattern: RegExp): boolean =>
    counted < messages.reduce((sum, { content }) => sum + (content.match(pattern)?.length ?? 0), 0);
  const isRound = Math.abs(counted - 2 ** Math.round(Math.log2(counted))) <= slack;
  if (isRound) return isBelow(pieces) ? 'both' : 'one';
  const isNearStep = contextSteps.some((step) => Math.abs(counted - step * Math.round(counted / step)) <= slack);
  return isNearStep || isBelow(usualPieces) ? 'one' : 'none';
}

const padding = ' 1'.repeat(8 * slack);

/** The request with a longer question. If a server cuts the question, its count stays the same. */
export function padded(request: ChatRequest): ChatRequest {
  const question = request.messages.find(({ role }) => role === 'user');
  const longer = (message: ChatMessage): ChatMessage =>
    message === question ? { ...message, content: message.content + padding } : message;
  return { ...request, messages: request.messages.map(longer) };
}

export const isSameCount = (first: number, second: number): boolean => Math.abs(first - second) <= slack;

export function cutText(request: ChatRequest, counted: number): string {
  return `the server has cut the prompt: of ${promptBytesOf(request)} bytes it has read only ${counted} tokens, which seems to be its context length. Raise that, as with OLLAMA_CONTEXT_LENGTH, or shorten the row`;
}
