import * as z from 'zod';
import { answerParts } from './parts.ts';

const { index, text, ms, named, pageOf } = answerParts;

export const keyAnswer = named('Key', z.object({ key: text, value: text, version: index, ttlMs: ms.optional() }));
export const keysAnswer = pageOf(keyAnswer);
export const writtenKeyAnswer = z.object({ key: text, version: index, index });
