import { createParser } from 'eventsource-parser';
import { useEffect, useState } from 'preact/hooks';
import type { TaskUpdate } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { refusalOf, send, taskPath } from '../data/request.ts';
import { isVisible } from '../data/stream.ts';
import { AgentLink, Card, Pill } from './basics.tsx';
import { PagedTable } from './list.tsx';
import { Terminal } from './terminal.tsx';

/** Characters of output that the page holds. */
const maxLength = 8 * 1024 * 1024;
const retryMs = 1000;

type Member = Pick<TaskUpdate, 'task' | 'type' | 'parent' | 'name'> & {
  readonly state?: string;
  readonly agent?: string | undefined;
  readonly progress?: string | undefined;
};

/** The sum of the updates of a task and its descendants. */
class FamilyNews {
  readonly members = new Map<string, Member>();
  /** The output of all, with a heading wherever another task goes on. */
  text = '';
  hasEnded = false;
  readonly #id: string;
  #lastId: string | undefined;
  #writer: string | undefined;

  constructor(id: string) {
    this.#id = id;
  }

  /** Goes on after the last update, until the task ends or the signal aborts. */
  async follow(signal: AbortSignal, onNews: () => void): Promise<void> {
    while (!this.hasEnded && !signal.aborted) {
      const { status } = refusalOf(await this.#read(signal, onNews).catch((error: unknown) => error));
      if (status >= 400 && status < 429) return;
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }

  async #read(signal: AbortSignal, onNews: () => void): Promise<void> {
    const headers = this.#lastId === undefined ? {} : { 'last-event-id': this.#lastId };
    const { body } = await send(`${taskPath(this.#id)}/follow?consistency=local`, { signal, headers });
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
    const parser = createParser({
      onEvent: ({ id, data }) => {
        this.#lastId = id;
        this.#take(JSON.parse(data));
      },
    });
    for (let piece = await reader?.read(); piece?.done === false && !signal.aborted; piece = await reader?.read()) {
      parser.feed(piece.value);
      onNews();
    }
  }

  #take(update: TaskUpdate): void {
    const { task, type, parent, name } = update;
    const member = this.members.get(task) ?? { task, type, parent, name };
    if (update.kind === 'state') {
      this.members.set(task, { ...member, state: update.state, agent: update.agent, progress: undefined });
      this.hasEnded = update.last === true;
    } else if (update.kind === 'progress') {
      this.members.set(task, { ...member, progress: `${Math.round(100 * update.progress)}% ${update.note ?? ''}` });
    } else {
      const heading = this.#writer === task ? '' : `${/(^|\n)$/.test(this.text.slice(-1)) ? '' : '\n'}── ${name ?? type} ──\n`;
      const text = update.kind === 'output' ? update.text : '\n[… output may be missing …]\n';
      this.#writer = task;
      this.text = `${this.text}${heading}${text}`.slice(-maxLength);
    }
  }
}

/** Each member below its parent. */
function rowsOf(members: Iterable<Member>, root: string): readonly (Member & { readonly depth: number })[] {
  const children = Map.groupBy(members, ({ parent }) => parent);
  const below = (id: string, depth: number): ReturnType<typeof rowsOf> =>
    (children.get(id) ?? []).flatMap((member) => [{ ...member, depth }, ...below(member.task, depth + 1)]);
  return below(root, 0);
}

/** The descendants of a task by the names of their calls, and the output of all. A retry needs another `key`. */
export function Family({ id }: { readonly id: string }) {
  const [news] = useState(() => new FamilyNews(id));
  const [, setVersion] = useState(0);
  // A browser has only six connections to a host.
  const isShown = isVisible.value;
  useEffect(() => {
    const stop = new AbortController();
    if (isShown) void news.follow(stop.signal, () => setVersion((version) => version + 1));
    return () => stop.abort();
  }, [news, isShown]);
  const rows = rowsOf(news.members.values(), id);
  return rows.length === 0 ? null : (
    <Card title="Children">
      <PagedTable
        of="children"
        textsOf={({ task, name, type, state, agent }) => [task, name, type, state, agent]}
        heads={['Call', 'Type', 'State', 'Agent', 'Progress']}
        items={rows}
        keyOf={({ task }) => task}
        cells={({ task, type, name, depth, state = 'pending', agent, progress }) => [
          <a href={linkTo('tasks', task)} style={{ marginLeft: `${1.25 * depth}em` }}>
            {name ?? task}
          </a>,
          type,
          <Pill state={state} />,
          <AgentLink id={agent} />,
          progress,
        ]}
      />
      {news.text !== '' && <Terminal text={news.text} name={`${id}-family.log`} isRunning={!news.hasEnded} />}
    </Card>
  );
}
