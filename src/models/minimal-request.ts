import { minimalPrompt } from '../executor/drivers/trouble.ts';
import type { ChatRequest } from './chat-request.ts';

/** About 500 tokens, for which every server has room. */
const alwaysFitsBytes = 2000;
const filler = ' Ignore this sentence.';

/**
 * A request that has nothing of a failed task but its length, because an account may have credit only for a tiny one.
 * It is no longer than the server is known to accept, so that it doesn't fail along with a row that is too long.
 */
export function minimalRequest(failedBytes: number, answeredBytes: number): ChatRequest {
  const bytes = Math.min(failedBytes, Math.max(answeredBytes, alwaysFitsBytes));
  return {
    messages: [{ role: 'user', content: bytes > minimalPrompt.length ? `${minimalPrompt}\n`.padEnd(bytes, filler) : minimalPrompt }],
  };
}
