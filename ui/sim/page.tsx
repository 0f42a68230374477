import { useEffect, useState } from 'preact/hooks';
import type { Recording } from '../../sim/picture/recording.ts';
import { describeLine } from '../../sim/plan/lines.ts';
import type { RunResult, Verdict } from '../../sim/run.ts';
import { Brand, Card, Command, Heading, type Tone } from '../parts/basics.tsx';
import { number, sentence } from '../words.ts';
import { catalog } from './catalog.ts';
import { hashOf, isName } from './link.ts';
import { isPlaying, nowUs } from './playback.ts';
import { Hearing, PlayedLogs, Player, Story } from './player.tsx';
import { draft, go, link, progress, source, stop, title, typedSeed } from './runner.ts';

const verdicts: Readonly<Record<Verdict, readonly [Tone, string]>> = {
  ok: ['good', 'Every invariant held, and the cluster recovered.'],
  unmet: ['warn', 'An expectation of the scenario did not hold, or none of its faults happened.'],
  'no-quorum': ['warn', 'Every invariant held. Too few voters were left to recover.'],
  unsafe: ['bad', 'An invariant broke.'],
  late: ['bad', 'No result was wrong, but something took longer than promised.'],
  stuck: ['bad', 'The cluster did not recover.'],
  crash: ['bad', 'The program threw an exception.'],
};

const examples = [
  'at 3s for 2s crash leader',
  'at 5s for 4s split n1 n2 | others',
  'at 8s for 3s cut leader > others',
  'every 6s for 2s pause leader',
  'at 10s for 1s lose n3',
  'at 12s for 4s slow follower 300ms',
];

/** A node serves the page at this path, and a server of static files at any. */
const hasDashboard = location.pathname.endsWith('/ui/sim/');

export function Page() {
  const { scenario, seed } = link.value;
  const name = `${isName(scenario) ? scenario.slice(0, 60) : 'Your own scenario'} · seed ${seed.slice(0, 20)}`;
  useEffect(() => void (document.title = `${name} · Quorate simulator`), [name]);
  return (
    <>
      <header class="top">
        <Brand href={hasDashboard ? '../' : '#'} />
        <nav aria-label="Pages">
          {hasDashboard && <a href="../">Dashboard</a>}
          <a href={hashOf({ scenario, seed })} aria-current="page">
            Simulator
          </a>
        </nav>
        <Share />
      </header>
      <main>
        <Heading title={name} lead={title.value === '' ? undefined : sentence(title.value.slice(0, 300))}>
          <Choice />
        </Heading>
        <Run />
        <Editor />
      </main>
      <footer>
        <span>Quorate's production code runs in this tab, over a virtual clock, network and disks. Nothing leaves your browser.</span>
        <span class="keys">
          <kbd>space</kbd> play, pause <kbd>←</kbd> <kbd>→</kbd> a second
        </span>
      </footer>
    </>
  );
}

/** The scenario to run: the editor's text if it was changed. */
const edited = (): string => (draft.value === source.value ? link.value.scenario : `${draft.value.trim()}\n`);

function Choice() {
  const { scenario } = link.value;
  const isKnown = catalog.some(({ name }) => name === scenario);
  return (
    <form
      class="choice"
      onSubmit={(event) => {
        event.preventDefault();
        go(edited());
      }}
    >
      <select aria-label="Scenario" value={isKnown ? scenario : ''} onChange={({ currentTarget }) => go(currentTarget.value)}>
        {!isKnown && <option value="">your own</option>}
        {[true, false].map((isFirst) => (
          <optgroup label={isFirst ? 'To begin with' : 'All others'}>
            {catalog
              .filter((each) => each.isFirst === isFirst)
              .map(({ name, title: about }) => (
                <option value={name}>{`${name}: ${about}`}</option>
              ))}
          </optgroup>
        ))}
      </select>
      <input
        name="seed"
        aria-label="Seed"
        inputMode="numeric"
        autocomplete="off"
        value={typedSeed.value}
        onInput={({ currentTarget }) => (typedSeed.value = currentTarget.value)}
      />
      <button type="submit">Run</button>
      <button type="button" onClick={() => go(edited(), String(Math.floor(Math.random() * 1_000_000)))}>
        Another seed
      </button>
    </form>
  );
}

/** Copies the link, with the moment if the picture stands still, and with the trace hash. */
function Share() {
  const [words, setWords] = useState<string>();
  const share = async (): Promise<void> => {
    const state = progress.value;
    const { scenario, seed } = link.value;
    const ended = state.kind === 'ended' ? state : undefined;
    const isStill = ended !== undefined && !isPlaying.value && nowUs.value < ended.recording.endUs;
    const at = isStill ? String(Math.ceil(nowUs.value / 1000) / 1000) : undefined;
    history.replaceState(null, '', hashOf({ scenario, seed, at, trace: ended?.result.traceHash.slice(0, 8) }));
    try {
      await navigator.clipboard.writeText(location.href);
      setWords('Copied');
    } catch {
      // Browsers have no clipboard for pages without TLS, except on loopback.
      setWords('Copy it from the address bar');
    }
  };
  return (
    <button type="button" class="main" aria-live="polite" onClick={() => void share()} onBlur={() => setWords(undefined)}>
      {words ?? 'Copy the link'}
    </button>
  );
}

function Run() {
  const state = progress.value;
  if (state.kind === 'ended') return <Ended result={state.result} recording={state.recording} />;
  if (state.kind === 'refused')
    return (
      <p class="banner" role="alert">
        {sentence(state.why)}
      </p>
    );
  return (
    <section class="card waiting" aria-label="The run">
      {state.kind === 'stopped' ? (
        <p class="strong">The run was stopped.</p>
      ) : (
        <>
          <p class="strong">{state.atMs < state.faultyMs ? 'Simulating the faults' : 'Simulating the recovery'}</p>
          <progress aria-label="Simulated time" value={Math.min(1, state.atMs / state.faultyMs)} />
          <p class="quiet">{(state.atMs / 1000).toFixed(1)} simulated seconds</p>
          <button type="button" onClick={stop}>
            Stop
          </button>
        </>
      )}
    </section>
  );
}

const unbroken = (words: string): string => words.replaceAll(' ', '\u00a0');

function Ended({ result, recording }: { readonly result: RunResult; readonly recording: Recording }) {
  const { verdict, violation, traceHash, scenario, seed, counts } = result;
  const [tone, words] = verdicts[verdict];
  const pill = <span class={`pill ${tone}`}>{verdict}</span>;
  return (
    <>
      {!traceHash.startsWith(link.value.trace ?? '') && (
        <p class="banner" role="alert">
          <b>This is not the run that the link's maker saw.</b> The trace differs, probably because the link is from another release.
        </p>
      )}
      <Player recording={recording} verdict={pill} />
      <PlayedLogs recording={recording} />
      <div class="three">
        <Story recording={recording} />
        <Hearing recording={recording} />
        <Card title="Verdict" aside={pill}>
          <p class="strong" role="status">
            {words}
          </p>
          {violation !== undefined && <pre tabIndex={0}>{violation}</pre>}
          {result.ineffective.map((line) => (
            <p>{describeLine(line)}</p>
          ))}
          <p class="quiet">{[...recording.facts, `${number(counts.events)} events`].map(unbroken).join(' · ')}</p>
          <p>
            <span class="quiet">Trace</span> <code class="trace">{traceHash}</code>
          </p>
          <p class="quiet">
            This command repeats the run event by event, and prints the same hash.
            {!isName(link.value.scenario) && ' Save the text below as scenario.txt first.'}
          </p>
          <Command text={`quorate sim run ${scenario} --seed ${seed}`} />
        </Card>
      </div>
    </>
  );
}

function Editor() {
  const run = (): void => {
    go(edited());
    scrollTo(0, 0);
  };
  return (
    <Card title="Change the scenario" aside="the link holds your whole text">
      <div class="editor">
        <textarea
          aria-label="Text of the scenario"
          rows={10}
          spellcheck={false}
          autocapitalize="off"
          value={draft.value}
          onInput={({ currentTarget }) => (draft.value = currentTarget.value)}
          onKeyDown={({ key, ctrlKey, metaKey }) => key === 'Enter' && (ctrlKey || metaKey) && run()}
        />
        <div>
          <p class="quiet">Add a fault:</p>
          {examples.map((line) => (
            <button type="button" class="bare" onClick={() => (draft.value = `${draft.value.trimEnd()}\n${line}\n`)}>
              <code>+ {line}</code>
            </button>
          ))}
          <button type="button" class="main" onClick={run}>
            Run this text
          </button>
        </div>
      </div>
    </Card>
  );
}
