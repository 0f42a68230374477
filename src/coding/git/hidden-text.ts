import type { Git } from './git.ts';

// Git takes a file for binary if it has one NUL, or the attribute `-diff`. A tool can write both, and a reviewer can't
// read a binary patch. So only the content decides here.

/** The parts of a patch, one for each file. The encoding `latin1` keeps each byte. */
export const sectionsOf = (patch: Uint8Array): string[] =>
  Buffer.from(patch)
    .toString('latin1')
    .split(/(?<=\n)(?=diff --git )/);

/** Images and archives have over half of such characters. */
const maxUnreadableShare = 0.2;

/** Whether the content has no NUL, or is mostly readable. A run of NULs counts once, so padding hides nothing. */
export function isText(content: Buffer): boolean {
  if (!content.includes(0)) return true;
  const text = content.toString().replaceAll(/\0+/g, '\0');
  return text.replaceAll(/[\p{Cc}\uFFFD](?<![\t\n\r])/gu, '').length >= (1 - maxUnreadableShare) * text.length;
}

/** The positions of the sections that are binary, although their file is text before or after the change. */
export async function hiddenTextIn(git: Git, sections: readonly string[]): Promise<number[]> {
  const isTextBlob = async (id: string): Promise<boolean> =>
    !/^0+$/.test(id) && isText((await git.printed(['cat-file', 'blob', id])).bytes);
  const hidden: number[] = [];
  for (const [at, section] of sections.entries()) {
    const [, before, after] = /\nindex ([\da-f]+)\.\.([\da-f]+)(?: \d+)?\nGIT binary patch\n/.exec(section) ?? [];
    if (before !== undefined && after !== undefined && ((await isTextBlob(after)) || (await isTextBlob(before)))) hidden.push(at);
  }
  return hidden;
}
