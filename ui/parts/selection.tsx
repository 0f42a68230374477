import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { canCancel, cancel, canDismiss, canRetry, changeEach, dismiss, retry } from '../data/changes.ts';
import { may } from '../data/rights.ts';
import { counted, number } from '../words.ts';
import { Action } from './actions.tsx';
import { Table } from './basics.tsx';

interface Selectable {
  readonly id?: string | undefined;
  readonly state: string;
  readonly row?: number | undefined;
}

interface SelectionProps<T> {
  readonly heads: readonly string[];
  readonly items: readonly T[];
  /** The list has items besides these. */
  readonly hasMore: boolean;
  readonly keyOf: (item: T) => string;
  readonly cells: (item: T) => readonly ComponentChildren[];
}

/** A table of tasks, of which some can be selected, to retry, dismiss or cancel them together. */
export function SelectionTable<T extends Selectable>({ items: newest, hasMore, cells, ...table }: SelectionProps<T>) {
  const selection = useSignal<{ readonly ids: ReadonlySet<string>; readonly among: readonly T[] }>({ ids: new Set(), among: [] });
  if (!may('submit')) return <Table {...table} items={newest} cells={cells} />;
  const { ids, among } = selection.value;
  // The rows keep their places while some are selected, because new tasks would push them out of sight.
  const byKey = new Map([...(ids.size === 0 ? [] : among), ...newest].map((item) => [table.keyOf(item), item]));
  const items = [...byKey.values()].slice(0, Math.max(newest.length, ids.size === 0 ? 0 : among.length));
  const idsIf = (meets: (state: string) => boolean): string[] => [
    ...new Set(items.flatMap(({ id, state }) => (meets(state) ? (id ?? []) : []))),
  ];
  const all = idsIf((state) => canRetry(state) || canCancel(state));
  const failed = idsIf(canRetry).filter((id) => ids.has(id));
  const unfinished = idsIf(canCancel).filter((id) => ids.has(id));
  const dead = failed.filter((id) => items.some((item) => item.id === id && canDismiss({ state: item.state, row: item.row })));
  const select = (chosen: readonly string[]): void => void (selection.value = { ids: new Set(chosen), among: items });
  const unselect = (gone: readonly string[]): void => select([...selection.peek().ids].filter((id) => !gone.includes(id)));
  const withBox = (item: T): readonly ComponentChildren[] => {
    const { id = '' } = item;
    const [first, ...others] = cells(item);
    const toggle = (): void => (ids.has(id) ? unselect([id]) : select([...ids, id]));
    const box = (
      <input
        type="checkbox"
        aria-label={`Select ${id}`}
        checked={ids.has(id)}
        disabled={!ids.has(id) && !all.includes(id)}
        onChange={toggle}
      />
    );
    return [
      <div class="selectable">
        {box}
        {first}
      </div>,
      ...others,
    ];
  };
  if (all.length + ids.size === 0) return <Table {...table} items={items} cells={cells} />;
  return (
    <>
      <div class={ids.size > 0 ? 'selection in-use' : 'selection'}>
        <label>
          <input
            type="checkbox"
            checked={ids.size >= all.length}
            indeterminate={ids.size > 0 && ids.size < all.length}
            onChange={() => select(ids.size < all.length ? all : [])}
          />
          {hasMore ? `Select all ${number(all.length)} that are shown` : 'Select all'}
        </label>
        {ids.size > 0 && (
          <b>
            {number(ids.size)} selected{hasMore && '; the list has more'}
          </b>
        )}
        <SelectionActions failed={failed} dead={dead} unfinished={unfinished} onChanged={unselect} />
      </div>
      <Table {...table} items={items} cells={withBox} />
    </>
  );
}

interface ActionsProps {
  readonly failed: readonly string[];
  readonly dead: readonly string[];
  readonly unfinished: readonly string[];
  /** Called at the end. Tasks that were refused stay selected. */
  readonly onChanged: (ids: readonly string[]) => void;
}

function SelectionActions({ failed, dead, unfinished, onChanged }: ActionsProps) {
  const changeAll = (chosen: readonly string[], act: (id: string) => Promise<string>): Promise<string> => {
    const changed: string[] = [];
    const noting = async (id: string): Promise<string> => {
      const outcome = await act(id);
      changed.push(id);
      return outcome;
    };
    return changeEach(chosen, noting).finally(() => onChanged(changed));
  };
  return (
    <>
      {failed.length > 0 && (
        <Action
          label={`Retry ${number(failed.length)}`}
          needs={['submit']}
          run={() => changeAll(failed, retry)}
          done={String}
          look="main"
        />
      )}
      {dead.length > 0 && (
        <Action
          label={`Dismiss ${number(dead.length)}`}
          needs={['submit']}
          run={() => changeAll(dead, dismiss)}
          asks={`Dismiss ${counted(dead.length, 'dead task')}?`}
          done={String}
        />
      )}
      {unfinished.length > 0 && (
        <Action
          label={`Cancel ${number(unfinished.length)}`}
          needs={['submit']}
          run={() => changeAll(unfinished, cancel)}
          asks={`Cancel ${counted(unfinished.length, 'task')}?`}
          done={String}
        />
      )}
    </>
  );
}
