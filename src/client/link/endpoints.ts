import { failure, QuorateError } from '../../core/errors.ts';

/**
 * The base of a node's URLs: `http://host:port` and nothing after it. @throws QuorateError if the text is not a valid
 * address.
 */
export function endpointOf(text: string): string {
  const full = text.includes('://') ? text : `http://${text}`;
  if (!URL.canParse(full) || !/^https?:/.test(full)) {
    const shown = JSON.stringify(text.replace(/^.*@/s, '...@'));
    throw new QuorateError(failure('invalid_argument', `${shown} is not an endpoint; write it like http://127.0.0.1:7401`));
  }
  return new URL(full).origin;
}

/** @throws QuorateError if the list is empty or contains an invalid address. */
export function endpointsOf(texts: readonly string[]): readonly string[] {
  if (!Array.isArray(texts) || texts.length === 0 || texts.some((text) => typeof text !== 'string'))
    throw new QuorateError(failure('invalid_argument', 'a client needs a list of endpoints, such as ["http://127.0.0.1:7401"]'));
  return [...new Set(texts.map(endpointOf))];
}
