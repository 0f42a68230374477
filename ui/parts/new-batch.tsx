import { useEffect, useRef, useState } from 'preact/hooks';
import { renderTemplate } from '../../src/contract/template.ts';
import type { Batch } from '../data/answers.ts';
import {
  type Draft,
  draft,
  dropDraft,
  orderOf,
  readFile,
  type ReadTable,
  sentRows,
  submitDraft,
  takeFile,
  type Terms,
  terms,
} from '../data/draft.ts';
import { linkTo } from '../data/place.ts';
import { isReadOnly } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { counted, number, sentence } from '../words.ts';
import { Action } from './actions.tsx';
import { Card, Text } from './basics.tsx';

/** The rows of a trial. */
const triedRows = 5;
/** Limit of the columns that get a button. */
const maxColumnButtons = 40;

/** The encodings that a person can choose for a text, by their languages. */
const encodings = {
  Unicode: ['utf-8', 'utf-16le', 'utf-16be'],
  'Western European': ['windows-1252', 'iso-8859-15', 'macintosh'],
  'Central European': ['windows-1250', 'iso-8859-2', 'iso-8859-16'],
  Baltic: ['windows-1257', 'iso-8859-4', 'iso-8859-13'],
  Cyrillic: ['windows-1251', 'iso-8859-5', 'koi8-r', 'koi8-u', 'ibm866', 'x-mac-cyrillic'],
  Greek: ['windows-1253', 'iso-8859-7'],
  Turkish: ['windows-1254', 'iso-8859-3'],
  Hebrew: ['windows-1255', 'iso-8859-8'],
  Arabic: ['windows-1256', 'iso-8859-6'],
  Chinese: ['gbk', 'gb18030', 'big5'],
  Japanese: ['shift_jis', 'euc-jp', 'iso-2022-jp'],
  Korean: ['euc-kr'],
  Thai: ['windows-874'],
  Vietnamese: ['windows-1258'],
  'Nordic and Celtic': ['iso-8859-10', 'iso-8859-14'],
};

/** Takes a file that is dropped anywhere on the dashboard, which the browser would otherwise open in its place. */
export function onFileDrag(event: DragEvent): void {
  if (event.dataTransfer?.types.includes('Files') !== true || isReadOnly) return;
  event.preventDefault();
  const [file] = event.dataTransfer.files;
  if (event.type !== 'drop' || file === undefined) return;
  takeFile(file);
  location.hash = linkTo('batches');
}

/** Starts a batch from a file. */
export function NewBatch() {
  if (draft.value === undefined)
    return (
      <label class="drop">
        <span class="strong">Drop a CSV file or a workbook here</span> to start a batch, or click to choose one.
        <input type="file" onChange={({ currentTarget: { files } }) => files?.[0] && takeFile(files[0])} />
      </label>
    );
  const { file, phase } = draft.value;
  const discard = (
    <button type="button" class="bare" onClick={dropDraft}>
      {sentRows.value === undefined ? 'Discard' : 'Stop submitting'}
    </button>
  );
  return (
    <Card title={`A new batch from ${file.name}`} aside={discard}>
      {phase.is === 'refused' && (
        <p class="remark" role="alert">
          The file can't be used yet: {phase.why}
        </p>
      )}
      {phase.is === 'read' && phase.notes.map((note) => <p class="remark">{note}</p>)}
      <FileChoices of={draft.value} />
      {phase.is === 'reading' && <p class="quiet">Reading the file…</p>}
      {phase.is === 'read' && (
        <div class="draft">
          <TermFields columns={phase.list.columns} />
          <div>
            <Preview table={phase} />
            <Start table={phase} />
          </div>
        </div>
      )}
    </Card>
  );
}

function FileChoices({ of }: { readonly of: Draft }) {
  const { sheets, choices } = of;
  const choose = (changes: Draft['choices']): void => void readFile({ ...of, choices: { ...choices, ...changes } });
  return (
    <div class="filters" inert={sentRows.value !== undefined}>
      {sheets.length > 0 && (
        <label>
          <span>sheet</span>
          <select name="sheet" value={choices.sheet ?? ''} onChange={({ currentTarget }) => choose({ sheet: currentTarget.value })}>
            <option value="" disabled>
              choose one
            </option>
            {sheets.map((sheet) => (
              <option value={sheet}>{sheet}</option>
            ))}
          </select>
        </label>
      )}
      <label>
        <span>header in line</span>
        <input
          name="header"
          type="number"
          min={1}
          placeholder="automatic"
          value={choices.headerLine ?? ''}
          onInput={({ currentTarget: { valueAsNumber: line } }) => choose({ headerLine: line >= 1 ? Math.floor(line) : undefined })}
        />
      </label>
      <label>
        <span>encoding</span>
        <select
          name="encoding"
          value={choices.encoding ?? 'utf-8'}
          onChange={({ currentTarget }) => choose({ encoding: currentTarget.value })}
        >
          {Object.entries(encodings).map(([languages, names]) => (
            <optgroup label={languages}>
              {names.map((name) => (
                <option value={name}>{name}</option>
              ))}
            </optgroup>
          ))}
        </select>
      </label>
      <label>
        <span>hidden cells</span>
        <input
          name="hidden"
          type="checkbox"
          checked={choices.hidden === true}
          onChange={({ currentTarget }) => choose({ hidden: currentTarget.checked })}
        />
      </label>
    </div>
  );
}

const enter = (name: keyof Terms, text: string): void => void (terms.value = { ...terms.value, [name]: text });

const Entry = ({ name, label, hint = '' }: { readonly name: keyof Terms; readonly label: string; readonly hint?: string }) => (
  <label class="entry">
    <span>{label}</span>
    <input
      value={terms.value[name]}
      placeholder={hint}
      autocomplete="off"
      spellcheck={false}
      onInput={({ currentTarget }) => enter(name, currentTarget.value)}
    />
  </label>
);

function TermFields({ columns }: { readonly columns: readonly string[] }) {
  const prompt = useRef<HTMLTextAreaElement>(null);
  const insert = (column: string): void => {
    const field = prompt.current;
    if (field === null) return;
    field.setRangeText(`{{${column}}}`, field.selectionStart, field.selectionEnd, 'end');
    field.focus();
    enter('prompt', field.value);
  };
  return (
    <div inert={sentRows.value !== undefined}>
      <label class="entry">
        <span>Prompt</span>
        <textarea
          ref={prompt}
          value={terms.value.prompt}
          placeholder="The question for each row"
          onInput={({ currentTarget }) => enter('prompt', currentTarget.value)}
        />
      </label>
      <div class="chips">
        <span class="quiet">Insert a column:</span>
        {columns
          .filter((column) => column.trim() !== '')
          .slice(0, maxColumnButtons)
          .map((column) => (
            <button type="button" onClick={() => insert(column)}>
              {column}
            </button>
          ))}
      </div>
      <Entry name="fields" label="Fields of the answer" hint="such as score: int, risk: low|high, why: text" />
      <div class="entries">
        <Entry name="id" label="Name of the batch" />
        <Entry name="type" label="Type of its tasks" />
        <Entry name="race" label="Models, with commas" hint="any worker" />
        <Entry name="agree" label="How many must agree" hint="the first answer counts" />
        <Entry name="budget" label="Budget in USD" hint="no limit" />
      </div>
    </div>
  );
}

/** The text that a worker gets for one of the first rows, or the flaw that keeps the batch from starting. */
function Preview({ table: { list, firstRows } }: { readonly table: ReadTable }) {
  const [at, setAt] = useState(0);
  useEffect(() => setAt(0), [list]);
  const { prompt } = terms.value;
  const order = orderOf(terms.value, list.columns);
  return (
    <>
      <div class="row-tools">
        <span class="strong">
          Preview of row {at + 1} of {number(list.total)}
        </span>
        <button type="button" class="bare" onClick={() => setAt((at + 1) % firstRows.length)}>
          Next row
        </button>
      </div>
      {typeof order === 'string' ? (
        <p class="remark" role="status">
          {sentence(order)}
        </p>
      ) : (
        <Text value={prompt.trim() === '' ? firstRows[at] : renderTemplate(prompt, firstRows[at])} />
      )}
    </>
  );
}

function Start({ table: { list, firstRows } }: { readonly table: ReadTable }) {
  const id = terms.value.id.trim();
  const start = (rows: typeof list) => async (): Promise<number> => {
    const created = await submitDraft(id, rows);
    // After a trial, the form stays for the other rows.
    if (rows === list) dropDraft();
    location.hash = linkTo('batches', id);
    return created;
  };
  const done = (created: number): string => (created === 0 ? `${id} already has these rows.` : `${counted(created, 'row')} submitted.`);
  return (
    <>
      {/* A change of the form removes the refusal of its earlier content. */}
      <div class="actions" key={JSON.stringify(terms.value)}>
        <Action label={`Start ${counted(list.total, 'row')}`} needs={['submit']} run={start(list)} done={done} look="main" />
        {list.total > triedRows && (
          <Action
            label={`Try ${triedRows} rows`}
            needs={['submit']}
            run={start({ ...list, total: triedRows, trialOf: list.total, payloads: firstRows.slice(0, triedRows) })}
            done={done}
          />
        )}
      </div>
      {sentRows.value !== undefined && <p role="status">{counted(sentRows.value, 'row')} submitted so far. Keep this tab open.</p>}
    </>
  );
}

/** Leads from a batch that was only tried back to its form. */
export function TrialNote({ batch: { id, trialOf } }: { readonly batch: Batch }) {
  if (!may('submit')) return null;
  if (draft.value !== undefined && terms.value.id.trim() === id)
    return (
      <p class="remark">
        The form for {draft.value.file.name} is still open. <a href={linkTo('batches')}>Start the other rows, or change the prompt</a>
      </p>
    );
  return trialOf === undefined ? null : (
    <p class="quiet">To start the other rows, submit its file again with the same name, prompt and fields.</p>
  );
}
