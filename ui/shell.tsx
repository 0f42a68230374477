import type { ComponentChildren, FunctionComponent } from 'preact';
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import { dashboardPageOf, dashboardPages } from '../src/contract/dashboard-page.ts';
import { linkTo, place } from './data/place.ts';
import { useReading } from './data/reading.ts';
import { status } from './data/readings.ts';
import { get, isReadOnly, keepToken, token, withQuery } from './data/request.ts';
import { rights } from './data/rights.ts';
import { connection, nowMs, reach } from './data/stream.ts';
import { pageKeys } from './keyboard.ts';
import { AgentPage, Agents } from './pages/agents.tsx';
import { Batches, BatchPage } from './pages/batches.tsx';
import { Cluster, dashboardOf } from './pages/cluster.tsx';
import { Decisions, VotePage } from './pages/decisions.tsx';
import { Errors } from './pages/errors.tsx';
import { KeyPage, Keys } from './pages/keys.tsx';
import { Now } from './pages/now.tsx';
import { QueuePage, Queues } from './pages/queues.tsx';
import { ReviewPage, Reviews } from './pages/reviews.tsx';
import { SchedulePage, Schedules } from './pages/schedules.tsx';
import { SearchPage } from './pages/search.tsx';
import { SplitPage, Splits } from './pages/splits.tsx';
import { TaskPage } from './pages/task.tsx';
import { Tasks } from './pages/tasks.tsx';
import { notice } from './parts/actions.tsx';
import { Brand, Command, Heading, textIn } from './parts/basics.tsx';
import { healthOf, lossOfMajority } from './parts/health.ts';
import { useNeeds } from './parts/needs.tsx';
import { clock, sentence } from './words.ts';

interface Views {
  readonly title: string;
  readonly All: FunctionComponent;
  readonly One?: FunctionComponent<{ readonly id: string }>;
}

const views: Readonly<Record<(typeof dashboardPages)[number], Views>> = {
  now: { title: 'Now', All: Now },
  tasks: { title: 'Tasks', All: Tasks, One: TaskPage },
  batches: { title: 'Batches', All: Batches, One: BatchPage },
  reviews: { title: 'Reviews', All: Reviews, One: ReviewPage },
  queues: { title: 'Queues', All: Queues, One: QueuePage },
  schedules: { title: 'Schedules', All: Schedules, One: SchedulePage },
  errors: { title: 'Errors', All: Errors },
  agents: { title: 'Agents', All: Agents, One: AgentPage },
  cluster: { title: 'Cluster', All: Cluster },
  decisions: { title: 'Decisions', All: Decisions, One: VotePage },
  splits: { title: 'Splits', All: Splits, One: SplitPage },
  keys: { title: 'Keys', All: Keys, One: KeyPage },
};

const noticeMs = 5000;
const warningMs = 30_000;

export function Shell() {
  const { page, id } = place.value;
  const name = dashboardPages.find((each) => each === page);
  const { title, All, One }: Views =
    name !== undefined ? views[name] : page === 'search' ? { title: 'Search', All: SearchPage } : { title: 'No such page', All: NoPage };
  useReading(rights);
  const main = useRef<HTMLElement>(null);
  const shown = useRef(linkTo(page, id));
  useEffect(() => {
    // A keyboard or a screen reader goes on at the top of a new page.
    if (shown.current === linkTo(page, id)) return;
    shown.current = linkTo(page, id);
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [page, id]);
  return (
    <>
      <Top title={id ?? title} skip={() => main.current?.focus()} />
      <main ref={main} tabIndex={-1}>
        <Trouble />
        <Guarded key={linkTo(page, id)}>
          {connection.value.state === 'denied' ? <SignIn /> : id !== undefined && One !== undefined ? <One id={id} /> : <All />}
        </Guarded>
        <Notice />
      </main>
      <footer>
        <span class="keys">
          <kbd>j</kbd> <kbd>k</kbd> next, previous <kbd>x</kbd> select <kbd>/</kbd> search
        </span>
        {token.value !== '' && (
          <button type="button" class="bare" onClick={forgetToken}>
            Forget the token
          </button>
        )}
      </footer>
    </>
  );
}

function forgetToken(): void {
  keepToken('');
  location.reload();
}

function Top({ title, skip }: { readonly title: string; readonly skip: () => void }) {
  const { count } = useNeeds();
  const own = useReading(status).data;
  const { state } = connection.value;
  const tone = state === 'lost' ? 'bad' : state === 'live' && own && reach.value ? healthOf(reach.value, own).tone : 'plain';
  useEffect(() => {
    document.title = `${tone === 'bad' ? '⚠ ' : ''}${count > 0 ? `(${count}) ` : ''}${title} · Quorate`;
  }, [title, count, tone]);
  return (
    <header class="top">
      <button type="button" class="skip" onClick={skip}>
        Skip to the content
      </button>
      <Brand href={linkTo('now')} />
      <Search />
      <nav aria-label="Pages">
        {dashboardPages.map((name) => (
          <a href={linkTo(name)} aria-keyshortcuts={pageKeys[name]} aria-current={name === place.value.page ? 'page' : undefined}>
            {views[name].title}
            {name === 'decisions' && count > 0 && <b>{count > 99 ? '99+' : count}</b>}
          </a>
        ))}
        <a href="sim/">Simulator</a>
      </nav>
      <span class={`live ${tone}`}>
        {[own?.name, state === 'denied' ? 'no access' : state === 'lost' ? 'offline' : state, isReadOnly && 'read-only']
          .filter(Boolean)
          .join(' · ')}
      </span>
    </header>
  );
}

function Search() {
  const find = async (form: HTMLFormElement): Promise<void> => {
    const word = textIn(new FormData(form), 'word').trim();
    if (word === '') return;
    const page = await dashboardPageOf(word, (path, query) => get(path, query).catch(() => undefined));
    // The beginning of a key may also be a part of other names.
    location.hash = page === undefined || page.startsWith('/keys?') ? withQuery(linkTo('search'), { search: word }) : page;
    form.reset();
  };
  return (
    <form
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        void find(event.currentTarget);
      }}
    >
      <input
        name="word"
        aria-label="Find anything by a part of its name"
        placeholder="Search"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
      />
    </form>
  );
}

/** Says on every page that it may be out of date. */
function Trouble() {
  const own = status.read.value.data;
  const { state, detail } = connection.value;
  const others = own?.members.filter(({ name }) => name !== own.name).slice(0, 4) ?? [];
  if (state === 'lost')
    return (
      <p class="banner" role="alert">
        <b>{own?.name ?? 'The node'} does not answer.</b> {detail && sentence(detail)} This page shows the state of {clock(nowMs.value)},
        and goes on when the node is back. {others.length > 0 && 'Other nodes: '}
        {others.map(({ name, http }) => (
          <a href={dashboardOf(http)}>{name}</a>
        ))}
      </p>
    );
  const removal = own?.removed === true && { title: `${own.name} is no longer a member.`, detail: 'It learns nothing new.' };
  const trouble = state === 'live' && (removal || (reach.value && lossOfMajority(reach.value)));
  return !trouble || place.value.page === 'now' || place.value.page === 'cluster' ? null : (
    <p class="banner" role="alert">
      <b>{trouble.title}</b> {trouble.detail}
    </p>
  );
}

function Notice() {
  const shown = notice.value;
  useEffect(() => {
    const timer = setTimeout(() => (notice.value = undefined), shown?.isWarning === true ? warningMs : noticeMs);
    return () => clearTimeout(timer);
  }, [shown]);
  return <output class={shown?.isWarning === true ? 'notice warning' : 'notice'}>{shown?.text}</output>;
}

const SignIn = () => (
  <section class="card sign-in">
    <h1>This cluster needs a token</h1>
    <p class="quiet">Run this where your token is set. It opens the dashboard with it.</p>
    <Command text="quorate ui" />
    <form
      class="action"
      onSubmit={(event) => {
        event.preventDefault();
        keepToken(textIn(new FormData(event.currentTarget), 'token'));
      }}
    >
      <input name="token" type="password" aria-label="Token" placeholder="Or paste a token: qt_…" required autocomplete="off" />
      <button type="submit" class="main">
        Sign in
      </button>
      {token.value !== '' && <p role="alert">{sentence(connection.value.detail ?? '')}</p>}
    </form>
    <p class="quiet">It needs the scope read, and is kept only in this tab.</p>
  </section>
);

const NoPage = () => <Heading title="No such page" back="Now" />;

/** Keeps the menu usable if a page fails. */
function Guarded({ children }: { readonly children: ComponentChildren }) {
  const [error]: [unknown, unknown] = useErrorBoundary((thrown) => reportError(thrown));
  return error === undefined ? (
    <>{children}</>
  ) : (
    <Heading title="This page failed" lead="That is a bug of the dashboard. The browser's console has the details." />
  );
}
