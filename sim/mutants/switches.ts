/**
 * Puts many planted bugs into one program, each behind a switch (mutant schemata, Untch et al. 1993). One process then
 * tries them all, and keeps the code that V8 has optimised. That takes longer than most bugs take to be found.
 *
 * All texts here are JavaScript as esbuild prints it, so the indentation shows the structure.
 */

/** Name of the global function that says whether a bug is switched on. */
export const switchName = 'isBugPlanted';

/** Lines `from <= line < to`: a statement, or a member of a class or an object. */
interface Span {
  readonly from: number;
  readonly to: number;
}

/** A function's body, or a whole arrow function without one, and its text with the bug. */
export interface Switch extends Span {
  readonly bug: string;
  readonly kind: 'body' | 'arrow';
  readonly text: string;
}

const indentOf = (line: string): number => line.length - line.trimStart().length;

/** Cuts lines into the parts that begin at this indentation. */
function partsOf(lines: readonly string[], { from, to }: Span, indent: number): Span[] {
  const starts: number[] = [];
  for (let at = from; at < to; at++) {
    const line = lines[at] ?? '';
    if (at === from || (indentOf(line) === indent && /^\s*[^\s})\]]/.test(line))) starts.push(at);
  }
  return starts.map((start, i) => ({ from: start, to: starts[i + 1] ?? to }));
}

const textOf = (lines: readonly string[], { from, to }: Span): string => lines.slice(from, to).join('\n');

/** The lines of the last block of a part, if the part ends with one. */
function insideOf(lines: readonly string[], { from, to }: Span, indent: number): Span | undefined {
  const opener = lines.slice(from, to - 1).findLastIndex((line) => indentOf(line) === indent);
  return opener >= 0 && indentOf(lines[to - 1] ?? '') === indent ? { from: from + opener + 1, to: to - 1 } : undefined;
}

const arrow = /^(\s*(?:(?:export )?const \w+ =|#?\w+ =|\w+:) )((?:\w+ )?\([^()]*\) => (?!\{)[^]*?)([;,]?)$/;
const opensBody = /^(?!\s*(?:switch|(?:export )?class) ).*(?:\)|=>) \{$/;

/** Returns the switches that make one text of the other; undefined if the texts differ outside of functions. */
export function switchesOf(bug: string, clean: string, planted: string): readonly Switch[] | undefined {
  const a = clean.trimEnd().split('\n');
  const b = planted.trimEnd().split('\n');
  const switches: Switch[] = [];
  const compare = (one: Span, other: Span, indent: number): boolean => {
    const others = partsOf(b, other, indent);
    const parts = partsOf(a, one, indent);
    return parts.length === others.length && parts.every((part, i) => comparePart(part, others[i] ?? part, indent));
  };
  const comparePart = (one: Span, other: Span, indent: number): boolean => {
    if (textOf(a, one) === textOf(b, other)) return true;
    const was = arrow.exec(textOf(a, one));
    const is = arrow.exec(textOf(b, other));
    if (was !== null) {
      switches.push({ ...one, bug, kind: 'arrow', text: is?.[2] ?? '' });
      return was[1] === is?.[1];
    }
    const inOne = insideOf(a, one, indent);
    const inOther = insideOf(b, other, indent);
    if (inOne === undefined || inOther === undefined || a[inOne.to] !== b[inOther.to]) return false;
    if (textOf(a, { ...one, to: inOne.from }) !== textOf(b, { ...other, to: inOther.from })) return false;
    if (!opensBody.test(a[inOne.from - 1] ?? '')) return compare(inOne, inOther, indent + 2);
    switches.push({ ...inOne, bug, kind: 'body', text: textOf(b, inOther) });
    return true;
  };
  return compare({ from: 0, to: a.length }, { from: 0, to: b.length }, 0) ? switches : undefined;
}

/** Returns the text with the switches in it. While all are off, it does what it did. */
export function withSwitches(clean: string, switches: readonly Switch[]): string {
  const lines = clean.split('\n');
  const isOn = ({ bug }: Switch): string => `${switchName}(${JSON.stringify(bug)})`;
  const places = new Map(switches.map((each) => [each.from, each]));
  for (const place of [...places.values()].toSorted((x, y) => y.from - x.from)) {
    const here = switches.filter(({ from }) => from === place.from);
    const text = textOf(lines, place);
    const [, before, own, after] = arrow.exec(text) ?? [];
    const switched =
      place.kind === 'body'
        ? `${here.map((each) => `if (${isOn(each)}) {\n${each.text}\n} else `).join('')}{\n${text}\n}`
        : `${before}(...all) => (${here.map((each) => `${isOn(each)} ? (${each.text}) : `).join('')}(${own}))(...all)${after}`;
    lines.splice(place.from, place.to - place.from, switched);
  }
  return lines.join('\n');
}
