import type { PayloadList } from '../../../src/client/calls/row-feed.ts';
import { renderTemplate } from '../../../src/contract/template.ts';
import { counted } from '../../../src/core/words.ts';
import type { Remark } from '../../../src/table/list-error.ts';

/** Passes the list on, and notes the rows that put nothing into the prompt, because a model answers them anyway. */
export function notingEmptyPrompts(list: PayloadList, prompt: string, note: Remark): PayloadList {
  const wordsOf = (payload: unknown): string => renderTemplate(prompt, payload).replaceAll(/\s/g, '');
  const bare = wordsOf(undefined);
  const outcome = bare === '' ? 'Such rows have nothing to ask' : 'Such rows are asked too, so check their answers';
  async function* payloads(): AsyncGenerator {
    let row = 0;
    let empty = 0;
    let first = 0;
    for await (const payload of list.payloads) {
      row++;
      if (wordsOf(payload) === bare && empty++ === 0) first = row;
      if (row === list.total && empty > 0)
        note(`The prompt's cells are empty in ${counted(empty, 'row')}, first in row ${first}. ${outcome}`);
      yield payload;
    }
  }
  return { ...list, payloads: { [Symbol.asyncIterator]: payloads } };
}
