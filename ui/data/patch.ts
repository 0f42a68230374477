import { parsePatch, type StructuredPatch, type StructuredPatchHunk } from 'diff';

export interface DiffLine {
  readonly is: 'added' | 'removed' | 'same' | 'note';
  readonly text: string;
  /** Its numbers in the old file and in the new one. */
  readonly before?: number;
  readonly after?: number;
}

export interface FileDiff {
  readonly name: string;
  /** All that its lines don't show, such as `new` or `binary`. */
  readonly remarks: readonly string[];
  readonly lines: readonly DiffLine[];
  readonly added: number;
  readonly removed: number;
}

/** The files of a patch of git; undefined if the text is none. */
export function filesIn(patch: string): readonly FileDiff[] | undefined {
  if (!patch.startsWith('diff --git ')) return undefined;
  try {
    // The parser knows a binary file only by the line that git prints without `--binary`.
    return parsePatch(patch.replaceAll('\nGIT binary patch\n', '\nBinary files differ\n')).map(fileOf);
  } catch {
    return undefined;
  }
}

const modeNames = new Map(Object.entries({ 100644: 'plain file', 100755: 'executable', 120000: 'symbolic link', 160000: 'submodule' }));
const modeName = (mode: string): string => modeNames.get(mode) ?? `mode ${mode}`;
const withoutPrefix = (name = ''): string => name.replace(/^[ab]\//, '');

function fileOf(file: StructuredPatch): FileDiff {
  const { isCreate, isDelete, isRename, isCopy, isBinary, oldMode, newMode } = file;
  const oldName = withoutPrefix(file.oldFileName);
  const newName = withoutPrefix(file.newFileName);
  const lines = file.hunks.flatMap(linesOf);
  const remarks = [
    isCreate && 'new',
    isDelete && 'deleted',
    isRename && `renamed from ${oldName}`,
    isCopy && `copied from ${oldName}`,
    isBinary && 'binary',
    newMode && (oldMode === undefined ? newMode !== '100644' && modeName(newMode) : `${modeName(oldMode)} → ${modeName(newMode)}`),
  ];
  return {
    name: isDelete ? oldName : newName,
    remarks: remarks.filter((remark) => typeof remark === 'string'),
    lines,
    added: lines.filter(({ is }) => is === 'added').length,
    removed: lines.filter(({ is }) => is === 'removed').length,
  };
}

function linesOf({ oldStart, newStart, lines }: StructuredPatchHunk): readonly DiffLine[] {
  let before = oldStart;
  let after = newStart;
  const numbered = lines.map((line): DiffLine => {
    const text = line.slice(1);
    if (line.startsWith('+')) return { is: 'added', text, after: after++ };
    if (line.startsWith('-')) return { is: 'removed', text, before: before++ };
    return line.startsWith('\\') ? { is: 'note', text: text.trim() } : { is: 'same', text, before: before++, after: after++ };
  });
  return oldStart === 1 ? numbered : [{ is: 'note', text: '…' }, ...numbered];
}
