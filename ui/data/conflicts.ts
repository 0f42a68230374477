import { parsePatch, type StructuredPatchHunk } from 'diff';

// Predicts from two patches whether git can merge them. An edit touches the seams before, between and after the lines
// that it removes. Two different edits conflict if they touch the same seam: they overlap, or are adjacent.

interface FileEdits {
  /** The hashes of the file before and after. A patch that only renames a file, or sets its mode, has none. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  /** Its new path; undefined if it is deleted. */
  readonly path: string | undefined;
  /** It is new or binary, so git can't merge its lines. */
  readonly isWhole: boolean;
  /** The text of the edit at each seam. A seam is named by its number, or else by the lines around it. */
  readonly byNumber: ReadonlyMap<number, string>;
  readonly byContext: ReadonlyMap<string, string>;
}

/** The edits of a patch, by the old path of each file. */
export type Footprint = ReadonlyMap<string, FileEdits>;

/** Lines that git prints around an edit. */
const context = 3;

/** @throws Error if the text is no patch. */
export function footprintOf(patch: string): Footprint {
  const files = new Map<string, FileEdits>();
  for (const piece of patch.split(/(?<=\n)(?=diff --git )/)) {
    const [file] = parsePatch(piece.replace('\nGIT binary patch\n', '\nBinary files differ\n'));
    if (file === undefined || piece === '') continue;
    // The lengths of abbreviated hashes differ between clones.
    const [, before, after] = /\nindex (\w{7})\w*\.\.(\w{7})/.exec(piece) ?? [];
    const oldPath = file.oldFileName?.slice(2) ?? '';
    const newPath = file.newFileName?.slice(2) ?? '';
    const isNew = file.isCreate === true || file.isCopy === true;
    const isWhole = isNew || file.isBinary === true;
    const seams = isWhole || file.isDelete ? [] : file.hunks.flatMap(seamsOf);
    files.set(isNew ? newPath : oldPath, {
      before,
      after,
      path: file.isDelete ? undefined : newPath,
      isWhole,
      byNumber: new Map(seams.map(({ number, edit }) => [number, edit])),
      byContext: new Map(seams.map(({ around, edit }) => [around, edit])),
    });
  }
  return files;
}

function seamsOf({ oldStart, lines }: StructuredPatchHunk) {
  const old: string[] = [];
  const edits: { readonly from: number; to: number; text: string }[] = [];
  for (const line of lines.filter((each) => !each.startsWith('\\'))) {
    const from = old.length;
    const last = edits.at(-1);
    if (!line.startsWith('+')) old.push(line.slice(1));
    if (!/^[+-]/.test(line)) continue;
    if (last?.to === from) {
      last.to = old.length;
      last.text = `${last.text}\n${line}`;
    } else edits.push({ from, to: old.length, text: line });
  }
  return edits.flatMap(({ from, to, text }) =>
    Array.from({ length: to - from + 1 }, (_, step) => from + step).map((at) => ({
      number: oldStart + at,
      around: JSON.stringify([old.slice(Math.max(0, at - context), at), old.slice(at, at + context)]),
      edit: text,
    })),
  );
}

export function conflictingPaths(ours: Footprint, theirs: Footprint): string[] {
  return [...ours].flatMap(([path, edits]) => {
    const others = theirs.get(path);
    return others !== undefined && clash(path, edits, others) ? [path] : [];
  });
}

function clash(path: string, a: FileEdits, b: FileEdits): boolean {
  // With different bases, one change may build on the other, and the numbers of lines mean nothing.
  if (a.before !== undefined && b.before !== undefined && a.before !== b.before) return differ(a.byContext, b.byContext);
  if (a.path === undefined || b.path === undefined || (a.path !== path && b.path !== path && a.path !== b.path)) return a.path !== b.path;
  if (a.after === undefined || b.after === undefined || a.after === b.after) return false;
  return a.isWhole || b.isWhole || differ(a.byNumber, b.byNumber);
}

const differ = <Seam>(a: ReadonlyMap<Seam, string>, b: ReadonlyMap<Seam, string>): boolean =>
  [...a].some(([seam, edit]) => (b.get(seam) ?? edit) !== edit);
