import { requestSchema } from '../../src/contract/promotion.ts';
import { messageOf } from '../../src/core/errors.ts';
import { loadIdentity, signingKey, writeDurably } from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import { type PromotionRequest, requestBytes } from '../../src/verify/promotion.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import { readSettings } from '../cli/user-file.ts';

/** A key of a person or a node. */
export interface Signer {
  readonly id: string;
  /** Returns the signature in base64. */
  readonly sign: (message: Uint8Array) => string;
}

/** @throws CliError if the file is not a key. */
export async function readSigner(path: string): Promise<Signer> {
  try {
    const { nodeId, privateKey } = loadIdentity(Buffer.from(await readSettings(path), 'base64'));
    const key = signingKey(privateKey.raw.slice(0, 32));
    return { id: nodeId, sign: (message) => key.sign(message).toBase64() };
  } catch (error) {
    throw usageError(`the key ${path} can't be read: ${messageOf(error)}`, 'name a file of `quorate dr keygen`');
  }
}

export const requestText = (request: PromotionRequest): string => `${JSON.stringify(request, undefined, 2)}\n`;

/** @throws CliError if the file is not a request. */
export async function readRequest(path: string): Promise<PromotionRequest> {
  const next = 'name a file of `quorate dr promote --request`';
  const value: unknown = await readSettings(path)
    .then((text): unknown => JSON.parse(text))
    .catch((error: unknown) => {
      throw usageError(`the request ${path} can't be read: ${messageOf(error)}`, next);
    });
  const { data, error } = requestSchema.safeParse(value);
  if (data !== undefined) return data;
  throw usageError(`the request ${path} is not valid: ${error.issues[0]?.path.join('.')} ${error.issues[0]?.message}`, next);
}

const isSame = (one: PromotionRequest, other: PromotionRequest): boolean => Buffer.from(requestBytes(one)).equals(requestBytes(other));

const withSignatures = (request: PromotionRequest, all: PromotionRequest['signatures']): PromotionRequest => ({
  ...request,
  signatures: [...new Map(all.map((one) => [one.key, one])).values()],
});

/** Joins the signatures of several copies of one request. @throws CliError if they are different requests. */
export async function readSigned([first = '', ...more]: readonly string[]): Promise<PromotionRequest> {
  const request = await readRequest(first);
  const others = await Promise.all(more.map((path) => readRequest(path)));
  const other = others.findIndex((each) => !isSame(each, request));
  if (other >= 0) throw usageError(`${first} and ${more[other]} are different requests`, 'have all persons sign copies of one file');
  return withSignatures(
    request,
    [request, ...others].flatMap(({ signatures }) => signatures),
  );
}

/** @throws CliError if the time limit of the request has passed. */
export function checkInTime({ notAfterMs }: PromotionRequest, nowMs: number): void {
  if (nowMs <= notAfterMs) return;
  const why = `the request expired at ${new Date(notAfterMs).toISOString()}`;
  throw new CliError(exitCodes.denied, why, 'make another with `quorate dr promote --request`');
}

/**
 * Adds a signature to the request in a file. Two majorities of the keys share a person, so two nodes can be promoted
 * only if that person signs twice. The request is therefore noted beside the key, before its signature leaves.
 *
 * @throws CliError
 */
export async function signRequest(path: string, keyPath: string, force: boolean): Promise<PromotionRequest> {
  const request = await readRequest(path);
  const signer = await readSigner(keyPath);
  checkInTime(request, Date.now());
  const notePath = `${keyPath}.signed-${encodeURIComponent(request.oldCluster)}`;
  const earlier = !force && (await isThere(notePath)) ? await readRequest(notePath) : request;
  if (!isSame(earlier, request))
    throw new CliError(
      exitCodes.conflict,
      `this key has signed another promotion from this cluster: of the node at ${earlier.http}, until ${new Date(earlier.notAfterMs).toISOString()}`,
      'add --force only if that one was not carried out, and never will be',
    );
  const signed = withSignatures(request, [...request.signatures, { key: signer.id, signature: signer.sign(requestBytes(request)) }]);
  try {
    await writeDurably(notePath, requestText(request));
    await writeDurably(path, requestText(signed), 0o644);
  } catch (error) {
    throw new CliError(
      exitCodes.error,
      `the request was not signed: ${messageOf(error)}`,
      'let this user write beside it and beside the key',
    );
  }
  return signed;
}
