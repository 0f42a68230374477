import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, ms, flag, named, pageOf } = answerParts;

export const keyAnswer = named('Key', z.object({ key: text, value: text, version: index, ttlMs: ms.optional() }));
export const keysAnswer = pageOf(keyAnswer);
export const foldersAnswer = pageOf(z.object({ name: text.describe('the beginning of keys, up to and with a slash') }));
export const writtenKeyAnswer = z.object({ key: text, version: index, index });

const deletedKeyAnswer = named('DeletedKey', z.object({ key: text, deleted: z.literal(true), version: index }));
export const watchAnswer = z.object({
  reset: flag.describe('a listing begins: a key that it lacks at the next mark was deleted'),
  changes: z.array(z.union([keyAnswer, deletedKeyAnswer])),
  mark: index.optional().describe('with these changes, the view equals the prefix at this index'),
  cursor: text.describe('pass it to get the next changes'),
});
