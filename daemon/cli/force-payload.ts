import { createHash } from 'node:crypto';
import * as z from 'zod';
import { taskIndexIn } from '../../src/state/force.ts';
import { CliError, exitCodes } from './errors.ts';
import type { Http } from './http.ts';

const prefix = 'end-task:';
const indicesSchema = z.object({ createdIndex: z.number(), retriedIndex: z.number().optional() });
const forceSchema = z.object({ kind: z.literal('force'), items: z.array(z.object({ subject: z.string(), payloadDigest: z.string() })) });

/** The payload of a vote of the kind `force`. It names the task as it is now, so the approval ends no later one. */
export async function forcePayload(http: Http, subject: string, reason = ''): Promise<string> {
  if (!subject.startsWith(prefix) || taskIndexIn(reason) !== undefined) return reason;
  const path = `/v1/tasks/${encodeURIComponent(subject.slice(prefix.length))}`;
  const { createdIndex, retriedIndex = createdIndex } = indicesSchema.parse(await http.request('GET', path));
  return JSON.stringify({ taskIndex: retriedIndex, ...(reason !== '' && { reason }) });
}

/**
 * The payload that `vote open` made of this text, which the certificate has only as a digest.
 *
 * @throws CliError if the approval of a `force` doesn't fit the task and the text.
 */
async function votedPayload(http: Http, certificate: unknown, subject?: string, text?: string): Promise<string | undefined> {
  const items = forceSchema.safeParse(certificate).data?.items.filter((each) => each.subject === (subject ?? each.subject)) ?? [];
  const fits = (payload = ''): boolean =>
    items.some(({ payloadDigest }) => payloadDigest === createHash('sha256').update(payload).digest('hex'));
  const [item] = items;
  if (item === undefined || fits(text)) return text;
  const payload = await forcePayload(http, item.subject, text);
  if (fits(payload)) return payload;
  throw new CliError(
    exitCodes.denied,
    'the members approved another payload, or the task was submitted or retried since',
    'give the --payload of `vote open`, or vote again',
  );
}

/** Has a decision carried out, with the text that `vote open` was given. */
export async function enact(http: Http, certificate: unknown, subject?: string, text?: string): Promise<unknown> {
  const post = (payload?: string) => http.request('POST', '/v1/decisions', { body: { subject, payload, certificate }, isRepeatable: true });
  return votedPayload(http, certificate, subject, text).then(post, (misfit: unknown) => {
    if (!exitsWith(misfit, exitCodes.denied) && !exitsWith(misfit, exitCodes.notFound)) throw misfit;
    // The task may be retried or gone after its end. The leader knows a repeat by its proposal, whatever the payload.
    return post(text).catch((error: unknown) => {
      throw exitsWith(error, exitCodes.denied) ? misfit : error;
    });
  });
}

const exitsWith = (error: unknown, code: number): boolean => error instanceof CliError && error.exitCode === code;
