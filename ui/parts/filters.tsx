import { useLayoutEffect, useRef } from 'preact/hooks';
import { periods, timeOf } from '../data/periods.ts';
import { linkWith, place } from '../data/place.ts';
import { spaced } from '../words.ts';
import { textIn } from './basics.tsx';

const hints: Readonly<Record<string, string>> = {
  search: 'part of a name',
  find: 'part of any cell',
  label: 'name=value',
  where: 'name=value',
  all: 'capabilities',
  any: 'capabilities',
  none: 'capabilities',
};

/** The filters that offer a choice: the words of each value. */
const choices: Readonly<Record<string, readonly (readonly [string, string])[]>> = {
  last: [...periods].map(([value, { words }]) => [value, `last ${words}`]),
  status: ['available', 'busy', 'draining', 'suspect', 'down'].map((status) => [status, status]),
};

/** The address has these in UTC, so that a link means the same everywhere. Their fields show local time. */
const isDate = (name: string): boolean => name === 'since' || name === 'until';

function localDate(text: string): string {
  const atMs = timeOf(text);
  return Number.isNaN(atMs) ? '' : new Date(atMs - 60_000 * new Date(atMs).getTimezoneOffset()).toISOString().slice(0, 16);
}

/** Fields whose values are kept in the address. */
export function Filters({ names }: { readonly names: readonly string[] }) {
  const { query } = place.value;
  const fields = useRef<HTMLFormElement>(null);
  const shownOf = (name: string): string => (isDate(name) ? localDate(query[name] ?? '') : (query[name] ?? ''));
  // Only when the address changes, so that an update of the page never replaces what a person is typing.
  useLayoutEffect(() => {
    for (const field of fields.current?.querySelectorAll<HTMLInputElement>('[name]') ?? []) field.value = shownOf(field.name);
  }, [query]);
  const apply = (form: HTMLFormElement): void => {
    const data = new FormData(form);
    const changed = names
      .map((name) => [name, name === 'prefix' ? textIn(data, name) : textIn(data, name).trim()] as const)
      .filter(([name, text]) => text !== shownOf(name));
    location.hash = linkWith(
      Object.fromEntries(changed.map(([name, text]) => [name, isDate(name) && text !== '' ? new Date(text).toJSON() : text])),
    );
  };
  return (
    <form
      class="filters"
      ref={fields}
      onSubmit={(event) => {
        event.preventDefault();
        apply(event.currentTarget);
      }}
    >
      {names.map((name) => (
        <label key={name} class={`by-${name}`}>
          <span>{name === 'last' ? 'time' : name}</span>
          <Field name={name} />
        </label>
      ))}
      <button type="submit">Filter</button>
      {names.some((name) => query[name] !== undefined) && (
        <a href={linkWith(Object.fromEntries(names.map((name) => [name, undefined])))}>Clear</a>
      )}
    </form>
  );
}

function Field({ name }: { readonly name: string }) {
  if (isDate(name)) return <input name={name} type="datetime-local" max="9999-12-31T23:59" />;
  const options = choices[name];
  if (options === undefined)
    return <input name={name} placeholder={hints[name] ?? 'any'} autocomplete="off" autocapitalize="off" spellcheck={false} />;
  return (
    <select name={name} onChange={({ currentTarget }) => currentTarget.form?.requestSubmit()}>
      <option value="">any</option>
      {options.map(([value, words]) => (
        <option value={value}>{words}</option>
      ))}
    </select>
  );
}

export const PeriodSwitch = ({ shown }: { readonly shown: string }) => (
  <nav class="switch" aria-label="Period">
    {[...periods.keys()].map((last) => (
      <a href={linkWith({ last })} aria-current={last === shown}>
        {last}
      </a>
    ))}
  </nav>
);

/** Links that choose the `state` of the address. */
export function StateChips({ states, view }: { readonly states: readonly string[]; readonly view?: string }) {
  const chosen = place.value.query['state']?.split(',');
  return (
    <nav class="chips" aria-label="States">
      <a href={linkWith({ state: undefined, view })} aria-current={chosen === undefined}>
        all
      </a>
      {states.map((state) => (
        <a key={state} href={linkWith({ state })} aria-current={chosen?.includes(state) === true}>
          {spaced(state)}
        </a>
      ))}
    </nav>
  );
}
