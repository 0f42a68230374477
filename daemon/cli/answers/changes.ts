import type * as z from 'zod';
import { type CheckedChange, checkOutcomeOf } from '../../../src/contract/coding/check-outcome.ts';
import { changeAnswer } from '../../../src/contract/coding/reviews.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { counted } from '../../../src/core/text.ts';

export const shownChangeSchema = lenient(changeAnswer);
export type ShownChange = z.infer<typeof shownChangeSchema>;

export const sizeText = ({ files, added, removed }: Pick<ShownChange, 'files' | 'added' | 'removed'>): string =>
  `${counted(files, 'file')}, +${added} -${removed}`;

export const checkText = (change: CheckedChange): string => checkOutcomeOf(change)?.replace('_', ' ') ?? 'none';

export const verdictText = ({ verdict, landing }: Pick<ShownChange, 'verdict' | 'landing'>): string =>
  landing?.state === 'merged' ? 'merged' : verdict;
