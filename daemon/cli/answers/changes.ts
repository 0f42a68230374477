import type * as z from 'zod';
import { lenient } from '../../../src/contract/lenient.ts';
import { changeAnswer } from '../../../src/contract/reviews.ts';

export const shownChangeSchema = lenient(changeAnswer);
export type ShownChange = z.infer<typeof shownChangeSchema>;

export const sizeText = ({ files, added, removed }: Pick<ShownChange, 'files' | 'added' | 'removed'>): string =>
  `${files} ${files === 1 ? 'file' : 'files'}, +${added} -${removed}`;

/** A check that has passed on the unchanged base says nothing about the task. */
export const checkText = ({
  check,
  files,
}: {
  readonly check?: { readonly passed: boolean } | undefined;
  readonly files: number;
}): string => (check?.passed === false ? 'failed' : files === 0 ? 'no changes' : check === undefined ? 'none' : 'passed');
