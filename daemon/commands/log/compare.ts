import { firstDifference, type IndexRange, indicesOf, rangesToShow, termIn, termsAt } from '../../../src/contract/log-comparison.ts';
import { type Status, statusSchema } from '../../cli/answers/status.ts';
import { ApiError, type CliHttp, pause } from '../../cli/http.ts';
import { noteIfOutside } from '../../cli/member-names.ts';
import { type Printer, visible } from '../../cli/output.ts';
import { type Session, wayTo } from '../../cli/session.ts';
import { askedNode, commandLines, type Log, type LogEntry, outlineText, readLog } from './log-entries.ts';

interface Member {
  readonly name: string;
  readonly http: CliHttp;
}

interface Answering extends Member {
  readonly log: Log;
}

/** Each member has a `log`, or an `error` that says why it has not answered. */
type Asked = Answering | (Member & { readonly log?: undefined; readonly error: ApiError });

/** An entry with the nodes that have it. Where logs differ, an index has several. */
interface SharedEntry extends Pick<LogEntry, 'index' | 'term' | 'commands' | 'omitted' | 'hidden'> {
  readonly nodes: readonly string[];
  readonly committedAt: readonly string[];
  readonly differs: boolean;
}

const followMs = 1000;
const pageSize = 1000;

/** `log --compare`. With `follows`, it prints the comparison again after each change. */
export async function compareLogs(session: Session, lines: number, follows: boolean): Promise<void> {
  const { printer, context } = session;
  const { status, http } = await askedNode(session);
  await noteIfOutside(status.members, printer);
  let members = membersIn(status, http, session);
  for (let printed: string | undefined; ;) {
    const asked = await Promise.all(members.map(ask));
    const failures = asked.flatMap((member) => (member.log === undefined ? member.error : []));
    // A token without the scope is refused by all. That says more than the silence of a node that is down.
    const failure = failures.find((error) => error.status !== 0) ?? failures[0];
    if (failure !== undefined && failures.length === asked.length && printed === undefined) throw failure;
    const summary = asked.map(summaryOf).join('\n');
    if (summary !== printed) await print(printer, asked, lines, printed === undefined ? summary : `\n${summary}`);
    if (!follows) return;
    printed = summary;
    await pause(followMs, context.interrupt);
    // Members may have come, gone or moved.
    const newer = await http.request('GET', '/v1/status').catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
    });
    if (newer !== undefined) members = membersIn(statusSchema.parse(newer), http, session);
  }
}

/** `own` leads to the node whose status this is. */
const membersIn = ({ members, nodeId }: Status, own: CliHttp, session: Session): readonly Member[] =>
  members
    .map((member) => ({ name: member.name, http: member.nodeId === nodeId ? own : wayTo(member, session).at(member.http) }))
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));

async function ask(member: Member): Promise<Asked> {
  try {
    return { ...member, log: await readLog(member.http, { limit: 1 }) };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return { ...member, error };
  }
}

function summaryOf(member: Asked): string {
  if (member.log !== undefined) return outlineText(member.log);
  return visible(`${member.name} ${member.error.status === 0 ? 'does not answer' : `refuses: ${member.error.message}`}`);
}

async function print(printer: Printer, asked: readonly Asked[], lines: number, summary: string): Promise<void> {
  const answering = asked.filter((member) => member.log !== undefined);
  const logs = answering.map(({ log }) => log);
  const ranges = await Promise.all(rangesToShow(logs, lines).map((range) => entriesIn(range, answering)));
  const differsFrom = firstDifference(logs);
  if (printer.format !== 'table') {
    const nodes = asked.map((member) =>
      member.log === undefined ? { node: member.name, error: member.error.message } : { ...member.log, entries: undefined },
    );
    return printer.rows({ nodes, differsFrom, entries: ranges.flat() }, ranges.flat(), [], () => []);
  }
  const gap = ['…', ...asked.map(() => ''), '', ''];
  const rows = ranges.flatMap((entries, i) => [
    ...(i === 0 ? [] : [gap]),
    ...Map.groupBy(entries, ({ index }) => index)
      .entries()
      .map(([index, shared]) => rowOf(index, shared, asked, printer)),
  ]);
  printer.line(`${summary}\n\n`);
  printer.rows(undefined, rows, ['INDEX', ...asked.map(({ name }) => visible(name)), '', 'COMMAND'], (row) => row, '\n');
  return printer.line(`\n${verdictOf(differsFrom, asked)} A cell has the entry's term, in parentheses while it is uncommitted.`);
}

function verdictOf(differsFrom: number | undefined, asked: readonly Asked[]): string {
  if (differsFrom !== undefined) return `The logs differ from index ${differsFrom} on (≠).`;
  const known = asked.filter(({ log }) => log !== undefined).length;
  if (known === asked.length) return 'No two logs differ.';
  return known < 2 ? 'Too few nodes answer to compare their logs.' : `The ${known} logs that are known don't differ.`;
}

function rowOf(index: number, shared: readonly SharedEntry[], asked: readonly Asked[], { colors }: Printer): readonly string[] {
  const differs = shared.length > 1;
  const commands = shared.flatMap((entry) => commandLines(entry).map((line) => (differs ? `term ${entry.term}: ${line}` : line)));
  return [String(index), ...asked.map(({ log }) => cellOf(log, index)), differs ? colors.red('≠') : '', commands.join('\n')];
}

function cellOf(log: Log | undefined, index: number): string {
  if (log === undefined) return '?';
  const term = termIn(log.terms, index);
  if (term === undefined) return index > log.lastIndex ? '-' : 'compacted';
  const before = termIn(log.replaced, index);
  return `${index <= log.commitIndex ? term : `(${term})`}${before === undefined || before === term ? '' : `, was ${before}`}`;
}

async function entriesIn(range: IndexRange, members: readonly Answering[]): Promise<readonly SharedEntry[]> {
  const logs = members.map(({ log }) => log);
  const read = await readEntries(range, members);
  // A node that is cut off has not heard of an erasure, so the newest one holds for all.
  const erasedIndex = Math.max(...logs.map((log) => log.erasedIndex));
  return indicesOf(range).flatMap((index) =>
    termsAt(logs, index).map((term, _, terms) => {
      const having = members.filter(({ log }) => termIn(log.terms, index) === term);
      const unread = { commands: [], omitted: undefined, hidden: index < erasedIndex ? 'erasure' : 'on_disk' };
      const { commands, omitted, hidden } = (index < erasedIndex ? undefined : read.get(`${index} ${term}`)) ?? unread;
      const committedAt = having.filter(({ log }) => index <= log.commitIndex).map(({ name }) => name);
      return { index, term, nodes: having.map(({ name }) => name), committedAt, differs: terms.length > 1, commands, omitted, hidden };
    }),
  );
}

/** Reads each entry from the first node that has it. Its key is index and term, which identify it in any log. */
async function readEntries(range: IndexRange, members: readonly Answering[]): Promise<ReadonlyMap<string, LogEntry>> {
  const read = new Map<string, LogEntry>();
  for (const { http, log } of members) {
    let lacking = indicesOf(range).filter((index) => {
      const term = termIn(log.terms, index);
      return term !== undefined && !read.has(`${index} ${term}`);
    });
    for (let first = lacking[0]; first !== undefined; first = lacking[0]) {
      const after = first - 1;
      const limit = Math.min(pageSize, range.to - after);
      const page = await readLog(http, { after, limit }).catch((error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
      });
      for (const entry of page?.entries ?? []) if (entry.hidden === undefined) read.set(`${entry.index} ${entry.term}`, entry);
      lacking = lacking.filter((index) => index > after + limit);
    }
  }
  return read;
}
