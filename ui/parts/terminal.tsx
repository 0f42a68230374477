import Anser from 'anser';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Gaps, Output } from '../data/answers.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { counted, fileSize } from '../words.ts';
import { Download } from './actions.tsx';
import { GapNote, Loaded } from './basics.tsx';

/** Characters that are drawn at first. Megabytes of coloured text would take a browser seconds. */
const windowLength = 64 * 1024;
/** Characters that a page holds of an attempt that it follows for long. */
const maxLength = 8 * 1024 * 1024;
/** Output has no events. */
const followMs = 1000;

interface Written {
  /** With a line in place of each part that is not kept. */
  readonly text: string;
  readonly end: number;
  readonly missingBytes: number;
  readonly gaps?: Gaps;
}

function extended(before: Written, answer: Output): Written {
  let { text, end, missingBytes } = before;
  for (const part of [...(answer.earlier ?? []), answer]) {
    if (part.offset > end) text += `\n[… ${counted(part.offset - end, 'byte is', 'bytes are')} not kept …]\n`;
    missingBytes += part.offset - end;
    text += part.text;
    end = part.end;
  }
  return { text: text.length > maxLength ? `[…]\n${text.slice(-maxLength)}` : text, end, missingBytes, gaps: answer.gaps ?? before.gaps };
}

/** The output of one attempt. Another attempt needs another `key`. */
export function AttemptOutput({ id, fence, isRunning }: { readonly id: string; readonly fence: number; readonly isRunning: boolean }) {
  const written = useRef<Written | undefined>(undefined);
  const load = async (): Promise<Written> => {
    const before = written.current ?? { text: '', end: 0, missingBytes: 0 };
    return extended(before, await get<Output>(`${taskPath(id)}/output`, { attemptFence: fence, from: before.end }));
  };
  // The end of the attempt begins another reading, which gets its last words.
  const read = useRead(`${isRunning}`, load, { on: [], againMs: () => (isRunning ? followMs : undefined) });
  written.current = read.data ?? written.current;
  return (
    <Loaded read={{ ...read, data: written.current }}>
      {({ text, missingBytes, gaps }) => (
        <>
          <GapNote gaps={gaps} />
          {missingBytes > 0 && <p class="remark">{fileSize(missingBytes)} of this output are not kept. A line marks the place.</p>}
          {text === '' ? (
            <p class="quiet">{isRunning ? 'No output yet.' : 'No output.'}</p>
          ) : (
            <Terminal text={text} name={`${id}.log`} isRunning={isRunning} />
          )}
        </>
      )}
    </Loaded>
  );
}

/** It follows the end until a person scrolls up. Then its beginning stays where it is. */
type View = { readonly is: 'following' } | { readonly is: 'reading'; readonly from: number };

/** The beginning of the first line within a window before this position. */
function windowBefore(text: string, position: number): number {
  const from = position - windowLength;
  return from <= 0 ? 0 : from + 1 + text.slice(from, from + 1000).indexOf('\n');
}

export function Terminal({ text, name, isRunning }: { readonly text: string; readonly name: string; readonly isRunning: boolean }) {
  const [view, setView] = useState<View>({ is: 'following' });
  const screen = useRef<HTMLPreElement>(null);
  const from = view.is === 'reading' ? view.from : windowBefore(text, text.length);
  const shown = text.slice(from, from + 4 * windowLength);
  const spans = useMemo(() => coloured(shown), [shown]);
  useLayoutEffect(() => {
    if (view.is === 'following') screen.current?.scrollTo(0, screen.current.scrollHeight);
  }, [spans, view]);
  const isLast = from + shown.length >= text.length;
  const onScroll = ({ scrollTop, scrollHeight, clientHeight }: HTMLElement): void => {
    const isAtEnd = isLast && scrollTop + clientHeight >= scrollHeight - 8;
    if (isAtEnd !== (view.is === 'following')) setView(isAtEnd ? { is: 'following' } : { is: 'reading', from });
  };
  const read = (position: number): void => {
    setView({ is: 'reading', from: position });
    screen.current?.scrollTo(0, 0);
  };
  const tools = {
    Beginning: from > 0 && (() => read(0)),
    Earlier: from > 0 && (() => read(windowBefore(text, from))),
    Later: !isLast && (() => read(from + shown.length)),
    'Follow the end': view.is === 'reading' && (() => setView({ is: 'following' })),
  };
  return (
    <div class="terminal">
      <div>
        <h3>Output{isRunning && view.is === 'following' && ' · following'}</h3>
        {Object.entries(tools).map(
          ([label, onClick]) =>
            onClick && (
              <button key={label} type="button" class="bare" onClick={onClick}>
                {label}
              </button>
            ),
        )}
        <Download label="Download" name={name} content={text} />
      </div>
      <pre ref={screen} tabIndex={0} onScroll={({ currentTarget }) => onScroll(currentTarget)}>
        {spans}
      </pre>
    </div>
  );
}

/** Titles and links of terminals. A link's text stays, and is no link here. */
const systemCommands = new RegExp(String.raw`\x1b\][^\x07\x1b\n]*(\x07|\x1b\\)|\x1b\(B`, 'g');

/** A progress bar draws its line again after each carriage return. */
const lastDrawn = (line: string): string => line.split('\r').findLast((each) => each !== '') ?? '';

/** The style sheet bounds the lightness of both colours, so that no text can hide. */
function coloured(text: string) {
  const plain = text.replaceAll(systemCommands, '').split('\n').map(lastDrawn).join('\n');
  return Anser.ansiToJson(plain, { remove_empty: true }).map(({ content, fg, bg, decorations }) => (
    <span class={decorations.join(' ')} style={{ ...(fg && { '--fg': `rgb(${fg})` }), ...(bg && { '--bg': `rgb(${bg})` }) }}>
      {content}
    </span>
  ));
}
