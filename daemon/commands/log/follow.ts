import { termIn } from '../../../src/contract/log-comparison.ts';
import { pause } from '../../cli/http.ts';
import type { Session } from '../../cli/session.ts';
import { askedNode, commandLines, type Log, type LogEntry, logSchema, outlineText, readLog } from './log-entries.ts';

/** `compacted`: a snapshot has taken the entry's place, so the log no longer says whether it was committed. */
type EntryState = 'uncommitted' | 'committed' | 'replaced' | 'compacted';

const followMs = 200;
const pageSize = 1000;

/** `log --follow`. It prints an uncommitted entry a second time once its fate is known. @throws CliError at Ctrl-C. */
export async function followLog(session: Session, lines: number): Promise<never> {
  const { printer, context } = session;
  const { http } = await askedNode(session);
  let log = await readLog(http, { limit: lines });
  const follower = new LogFollower((log.entries[0]?.index ?? log.lastIndex + 1) - 1);
  if (printer.format === 'table') printer.line(`${outlineText(log)}\n${lineOf('INDEX', 'TERM', 'STATE', 'COMMAND')}`);
  for (;;) {
    const { news, skippedTo } = follower.take(log);
    if (skippedTo !== undefined) printer.note(`${log.node} has compacted the entries up to ${skippedTo}`);
    for (const entry of news)
      printer.event(entry, () =>
        commandLines(entry)
          .map((command) => lineOf(String(entry.index), String(entry.term), entry.state, command))
          .join('\n'),
      );
    if (follower.printedIndex >= log.lastIndex) await pause(followMs, context.interrupt);
    log = logSchema.parse(await http.awaited('/v1/log', { query: { after: follower.printedIndex, limit: pageSize } }));
  }
}

const lineOf = (index: string, term: string, state: string, command: string): string =>
  `${index.padEnd(7)}  ${term.padEnd(4)}  ${state.padEnd(11)}  ${command}`;

type EntryNews = LogEntry & { readonly state: EntryState };

/** Turns the answers of one node into news: new entries, and the fates of uncommitted ones. */
export class LogFollower {
  #printedIndex: number;
  #uncommitted: LogEntry[] = [];

  constructor(printedIndex: number) {
    this.#printedIndex = printedIndex;
  }

  /** The next answer must begin after this index. A replacement moves it back. */
  get printedIndex(): number {
    return this.#printedIndex;
  }

  take(log: Log): { readonly news: readonly EntryNews[]; readonly skippedTo?: number | undefined } {
    const fates = this.#uncommitted.map((entry) => newsOf(entry, log)).filter(({ state }) => state !== 'uncommitted');
    const settled = new Set(fates.map(({ index }) => index));
    this.#uncommitted = this.#uncommitted.filter(({ index }) => !settled.has(index));
    const replaced = fates.find(({ state }) => state === 'replaced');
    if (replaced !== undefined) {
      this.#printedIndex = replaced.index - 1;
      return { news: fates };
    }
    const before = (log.entries[0]?.index ?? log.lastIndex + 1) - 1;
    const skippedTo = before > this.#printedIndex ? before : undefined;
    this.#printedIndex = Math.max(this.#printedIndex, log.entries.at(-1)?.index ?? before);
    this.#uncommitted.push(...log.entries.filter(({ committed }) => !committed));
    const entries = log.entries.map((entry): EntryNews => ({ ...entry, state: entry.committed ? 'committed' : 'uncommitted' }));
    return { news: [...fates, ...entries], skippedTo };
  }
}

function newsOf(entry: LogEntry, log: Log): EntryNews {
  const state = stateOf(entry, log);
  const news = { ...entry, committed: state === 'committed', state };
  return entry.index < log.erasedIndex ? { ...news, commands: [], omitted: undefined, hidden: 'erasure' } : news;
}

function stateOf({ index, term }: LogEntry, { terms, replaced, commitIndex, lastIndex }: Log): EntryState {
  const termNow = termIn(terms, index);
  if (termNow === term) return index <= commitIndex ? 'committed' : 'uncommitted';
  return termNow !== undefined || index > lastIndex || termIn(replaced, index) === term ? 'replaced' : 'compacted';
}
