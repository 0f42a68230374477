import { useMemo, useState } from 'preact/hooks';
import { escapeUnseen } from '../../src/core/text.ts';
import { type DiffLine, type FileDiff, filesIn } from '../data/patch.ts';
import { counted, number } from '../words.ts';

// Files, lines of a file, and characters of a line that are drawn at a time. A patch may have 8 MiB.
const fileStep = 100;
const lineStep = 400;
const characterStep = 1000;
/** Files begin closed once those before them show so many lines. */
const maxOpenLines = 1500;

export const LineCounts = ({ added, removed }: Pick<FileDiff, 'added' | 'removed'>) => (
  <span class="counts figure">
    <b class="good">+{number(added)}</b> <b class="bad">−{number(removed)}</b>
  </span>
);

/** How many of `total` things to draw, and a button that names the rest and draws more. */
function useMore(total: number, step: number, unit: string) {
  const [shown, setShown] = useState(step);
  const button = total > shown && (
    <button type="button" class="more" onClick={() => setShown(2 * shown)}>
      {counted(total - shown, `more ${unit}`)}
    </button>
  );
  return [shown, button] as const;
}

export function Diff({ patch }: { readonly patch: string }) {
  const files = useMemo(() => filesIn(patch), [patch]);
  const [shown, more] = useMore(files?.length ?? 0, fileStep, 'file');
  if (files === undefined) return <p class="remark">This is not a patch of git. Download it to read it.</p>;
  let linesBefore = 0;
  return (
    <>
      {files.slice(0, shown).map((file) => {
        const beginsOpen = linesBefore < maxOpenLines;
        linesBefore += Math.min(file.lines.length, lineStep);
        return <File file={file} beginsOpen={beginsOpen} />;
      })}
      {more}
    </>
  );
}

function File({ file, beginsOpen }: { readonly file: FileDiff; readonly beginsOpen: boolean }) {
  const { name, remarks, lines } = file;
  const [isOpen, setOpen] = useState(beginsOpen);
  const [shown, more] = useMore(lines.length, lineStep, 'line');
  const title = (
    <span>
      <code>{escapeUnseen(name, '')}</code> <span class="quiet">{escapeUnseen(remarks.join(' · '), '')}</span>
    </span>
  );
  return lines.length === 0 ? (
    <div class="diff">
      <p>{title}</p>
    </div>
  ) : (
    <details class="diff" open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        {title}
        <LineCounts {...file} />
      </summary>
      <div class="lines">{isOpen && lines.slice(0, shown).map((line) => <Line line={line} />)}</div>
      {more}
    </details>
  );
}

const signs = { added: '+', removed: '−', same: '', note: '' };

function Line({ line: { is, text, before, after } }: { readonly line: DiffLine }) {
  const [shown, more] = useMore(text.length, characterStep, 'character');
  return (
    <div class={is}>
      <i>{before}</i>
      <i>{after}</i>
      <b>{signs[is]}</b>
      <span>
        {text.slice(0, shown).replaceAll('\r', '^M')}
        {more}
      </span>
    </div>
  );
}
