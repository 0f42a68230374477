import { effect, signal } from '@preact/signals';
import { feedRows, type PayloadList, roomWaitMs, type TakenRows } from '../../src/client/calls/row-feed.ts';
import { schemaOfFields } from '../../src/contract/answer-fields.ts';
import { checkTemplate } from '../../src/contract/template.ts';
import { messageOf, QuorateError } from '../../src/core/errors.ts';
import { isTaskId } from '../../src/core/ids.ts';
import { inputBounds } from '../../src/state/bounds.ts';
import { ListError } from '../../src/table/list-error.ts';
import type { Batch } from './answers.ts';
import { batchPath, isAmount, setBudget } from './changes.ts';
import { change, get, Refusal, refusalOf, unlessMissing } from './request.ts';

// The batch that a person is about to start. It outlasts its form, so that a look at another page loses nothing.

// Values that outlast a reload, files too. If the browser refuses to keep them, the page works as without.

const storeName = 'values';

const resultOf = <T>(request: IDBRequest<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    request.addEventListener('success', () => resolve(request.result));
    request.addEventListener('error', () => reject(new Error('the browser keeps no values', { cause: request.error })));
  });

async function inStore<T>(mode: IDBTransactionMode, use: (store: IDBObjectStore) => IDBRequest<T>): Promise<T> {
  const opening = indexedDB.open('quorate');
  opening.addEventListener('upgradeneeded', () => opening.result.createObjectStore(storeName));
  const database = await resultOf(opening);
  return await resultOf(use(database.transaction(storeName, mode).objectStore(storeName))).finally(() => database.close());
}

const keptValue = <T>(name: string): Promise<T | undefined> => inStore<T>('readonly', (store) => store.get(name)).catch(() => undefined);

const keepValue = (name: string, value: object | undefined): Promise<unknown> =>
  inStore('readwrite', (store) => store.put(value, name)).catch(() => undefined);

/** The texts of the form. */
const blank = { id: '', type: 'ask', prompt: '', fields: '', race: '', agree: '', budget: '' };
export type Terms = Readonly<typeof blank>;
export const terms = signal<Terms>(blank);

/** The choices for a file that can be read in several ways. */
interface FileChoices {
  readonly sheet?: string | undefined;
  readonly headerLine?: number | undefined;
  readonly encoding?: string | undefined;
  readonly hidden?: boolean | undefined;
}

export interface ReadTable {
  readonly list: PayloadList;
  readonly firstRows: readonly unknown[];
  readonly notes: readonly string[];
}

export interface Draft {
  readonly file: File;
  readonly choices: FileChoices;
  /** The sheets among which a person has to choose. */
  readonly sheets: readonly string[];
  readonly phase: { readonly is: 'reading' } | { readonly is: 'refused'; readonly why: string } | ({ readonly is: 'read' } & ReadTable);
}

export const draft = signal<Draft | undefined>(undefined);

/** The batch whose first rows were tried, and the budget with which it began. The node knows it by those terms. */
const trial = signal<{ readonly id: string; readonly budget: object | undefined } | undefined>(undefined);

/** The form of a trial outlasts a reload, until its batch is started or it is discarded. */
export async function restoreTrial(): Promise<void> {
  const form = await keptValue<{ terms: Terms; trial: typeof trial.value }>('form');
  const source = await keptValue<Omit<Draft, 'phase'>>('file');
  if (form !== undefined && source !== undefined && draft.peek() === undefined) {
    terms.value = form.terms;
    trial.value = form.trial;
    void readFile(source);
  }
  effect(() => void (trial.value && keepValue('form', { terms: terms.value, trial: trial.value })));
  effect(() => void (trial.value && draft.value && keepValue('file', { ...draft.value, phase: undefined })));
}

export function dropDraft(): void {
  trial.value = undefined;
  draft.value = undefined;
  void keepValue('form', undefined);
  void keepValue('file', undefined);
}

/** The rows that the running submission has sent. */
export const sentRows = signal<number | undefined>(undefined);
addEventListener('beforeunload', (event) => sentRows.peek() === undefined || event.preventDefault());

const previewedRows = 20;

const reasonOf = (error: unknown): string => (error instanceof QuorateError ? error.failure.detail : messageOf(error));

/** The form has controls in place of the command line's flags. */
const withControls = (text: string): string =>
  text.replace('name its encoding, such as --encoding', 'choose its encoding, such as').replace('--hidden', 'the box "hidden cells"');

const adviceOf = (error: unknown): string =>
  error instanceof ListError && error.next !== undefined && !/--(sheet|header-line)/.test(error.next)
    ? `; ${withControls(error.next)}`
    : '';

export function takeFile(file: File): void {
  if (sentRows.peek() !== undefined) return;
  const words = file.name
    .replace(/\.\w+$/, '')
    .normalize('NFKD')
    .replaceAll(/\p{M}/gu, '')
    .match(/[a-z\d]+/gi);
  // The file of a trial keeps the name of its batch.
  if (file.name !== draft.peek()?.file.name) terms.value = { ...terms.value, id: words?.join('-').slice(0, 64) ?? 'batch' };
  void readFile({ file, choices: {}, sheets: [] });
}

export async function readFile({ file, choices, sheets }: Omit<Draft, 'phase'>): Promise<void> {
  const reading: Draft = { file, choices, sheets, phase: { is: 'reading' } };
  draft.value = reading;
  const outcome = await tableIn(file, choices).then(
    (table): Draft => ({ ...reading, phase: { is: 'read', ...table } }),
    (error: unknown): Draft => ({
      ...reading,
      sheets: (error instanceof ListError ? error.sheets : undefined) ?? sheets,
      phase: { is: 'refused', why: reasonOf(error) + adviceOf(error) },
    }),
  );
  // Another file may have been dropped meanwhile.
  if (draft.peek() === reading) draft.value = outcome;
}

async function tableIn(file: File, choices: FileChoices): Promise<ReadTable> {
  const { readDroppedFile } = await import('../table-files.ts');
  const notes = new Set<string>();
  const list = await readDroppedFile(file, choices, (text) => void notes.add(withControls(text)));
  const firstRows: unknown[] = [];
  for await (const payload of list.payloads) if (firstRows.push(payload) === previewedRows) break;
  return { list, firstRows, notes: [...notes] };
}

interface Order {
  readonly task: object;
  readonly budget: { readonly usd: number } | undefined;
}

/** The fields of the request besides the rows, or the first flaw of the form. */
export function orderOf({ id, type, prompt, fields, race, agree, budget }: Terms, columns: readonly string[]): Order | string {
  const models = race
    .split(',')
    .map((name) => name.trim())
    .filter(Boolean);
  if (id.trim() === '' || type.trim() === '') return 'a batch needs a name and a type';
  if (!isTaskId(id.trim()) || id.trim().length > inputBounds.idLength)
    return `the name of a batch begins with a letter or a digit, and has at most ${inputBounds.idLength} letters (A to Z), digits and the characters . _ : @ -, but no spaces`;
  if (budget.trim() !== '' && !isAmount(budget)) return 'the budget must be a number, such as 2.50';
  if (agree.trim() !== '' && !(Number(agree) >= 2 && Number(agree) <= models.length))
    return 'an agreement needs 2 models or more, and at most as many as you have named';
  try {
    if (prompt.trim() !== '') checkTemplate(prompt, columns);
    const task = {
      type: type.trim(),
      prompt: prompt.trim() === '' ? undefined : prompt,
      answerSchema: fields.trim() === '' ? undefined : schemaOfFields(fields),
      ...(models.length > 1 ? { race: models } : { requires: models }),
      agree: agree.trim() === '' ? undefined : Number(agree),
    };
    return { task, budget: budget.trim() === '' ? undefined : { usd: Number(budget) } };
  } catch (error) {
    return reasonOf(error);
  }
}

/** Submits the rows that the batch doesn't have yet, and returns their number. @throws Refusal */
export async function submitDraft(id: string, list: PayloadList): Promise<number> {
  const order = orderOf(terms.peek(), list.columns);
  if (typeof order === 'string') throw new Refusal(400, 'Nothing was submitted. Correct the form first.');
  if (sentRows.peek() !== undefined) throw new Refusal(409, 'The rows are still being submitted.');
  const given = draft.peek();
  let created = 0;
  sentRows.value = 0;
  try {
    const budget = await budgetOfTerms(id, order, given);
    for await (const taken of feedRows(list, (part) => sendPart(id, { ...part, ...order, budget }, given))) {
      created += taken.created;
      sentRows.value += taken.created + taken.existed;
    }
    if (list.trialOf !== undefined) trial.value = { id, budget };
    return created;
  } catch (error) {
    throw error instanceof Refusal ? error : new Refusal(400, reasonOf(error));
  } finally {
    sentRows.value = undefined;
  }
}

/**
 * The budget that a submission must name: that with which the batch began. If the form has another one after a trial,
 * this sets it first, so that no further row starts under the old one.
 */
async function budgetOfTerms(id: string, order: Order, given: Draft | undefined): Promise<object | undefined> {
  const batch = await get<Batch>(batchPath(id)).catch(unlessMissing);
  const tried = trial.peek()?.id === id ? trial.peek() : undefined;
  if (batch === undefined || (tried ?? batch.trialOf) === undefined || given?.phase.is !== 'read') return order.budget;
  const { budget } = tried ?? batch;
  if (order.budget?.usd === batch.budget?.['usd']) return budget;
  if (order.budget === undefined) throw new Refusal(400, `Enter a budget: batch ${id} has one, which can be changed but not removed.`);
  // Rows that the batch has change nothing. But the node refuses them if the batch is another one.
  const { list, firstRows } = given.phase;
  const known = { columns: list.columns, total: list.total, payloads: firstRows.slice(0, Math.min(batch.submitted, list.total - 1)) };
  await sendPart(id, { ...known, ...order, budget }, given);
  trial.value = { id, budget };
  await setBudget(id, terms.peek().budget);
  return budget;
}

/** Waits while the queue is full, unless the person discards the draft. */
async function sendPart(id: string, body: object, given: Draft | undefined): Promise<TakenRows> {
  while (draft.peek() === given) {
    try {
      return await change('POST', `${batchPath(id)}/rows?wait=${roomWaitMs}ms`, body);
    } catch (error) {
      const { status, message, problem } = refusalOf(error);
      if (problem.code === 'id_conflict') throw new Refusal(status, `Choose another name: ${message}`);
      if (status === 0 || status >= 500) throw new Refusal(503, `Press the button again to go on; no row runs twice (${message})`);
      if (problem.code !== 'overloaded') throw error;
      await new Promise((resolve) => setTimeout(resolve, roomWaitMs));
    }
  }
  throw new Refusal(409, 'The submission was stopped.');
}
