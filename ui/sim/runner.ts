import { batch, signal } from '@preact/signals';
import { catalog } from './catalog.ts';
import { flawOf, hashOf, isName, type Link, linkOf } from './link.ts';
import { begin, pause } from './playback.ts';
import type { News } from './worker.ts';

/** Set by tools/build/bundle-sim.ts. */
declare const builtWorker: string;

export const link = signal(linkOf(location.hash));
export const title = signal('');
/** The text of the run's scenario, and the text in the editor. */
export const source = signal('');
export const draft = signal('');
/** The text in the field of the seed. Every way to start a run takes it. */
export const typedSeed = signal('');
export const progress = signal<Exclude<News, { kind: 'planned' }> | { readonly kind: 'stopped' }>({ kind: 'stopped' });

/** Kept from run to run, because compiled code is several times as fast. */
let worker: Worker | undefined;

/** Goes to a run. The browser's history keeps the earlier ones. */
export function go(scenario: string, seed = typedSeed.value.trim()): void {
  const hash = hashOf({ scenario, seed });
  if (hash !== location.hash) history.pushState(null, '', hash);
  runAddress();
}

/** Runs what the address names. */
export function runAddress(): void {
  batch(() => {
    if (progress.value.kind === 'running') stop();
    pause();
    link.value = linkOf(location.hash);
    const { scenario, seed } = link.value;
    typedSeed.value = seed;
    const known = catalog.find(({ name }) => name === scenario);
    title.value = known?.title ?? '';
    draft.value = source.value = isName(scenario) ? (known?.text ?? '') : scenario;
    const why = location.protocol === 'file:' ? needsServer : flawOf(link.value);
    progress.value = why === undefined ? { kind: 'running', atMs: 0, faultyMs: 1 } : { kind: 'refused', why };
    if (why === undefined) ask(link.value);
  });
}

const needsServer = 'browsers run no worker for a page that is a file; serve this folder, such as with `python3 -m http.server`';

export function stop(): void {
  worker?.terminate();
  worker = undefined;
  progress.value = { kind: 'stopped' };
}

function ask(wanted: Link): void {
  if (worker === undefined) {
    const own = (worker = new Worker(builtWorker, { type: 'module' }));
    own.addEventListener('message', ({ data }: MessageEvent<News>) => own === worker && batch(() => onNews(data)));
    own.addEventListener('error', ({ message }) => {
      if (own !== worker) return;
      stop();
      progress.value = { kind: 'refused', why: `the simulator failed: ${message || "it can't be loaded; load the page again"}` };
    });
  }
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  worker.postMessage(wanted);
}

function onNews(news: News): void {
  if (news.kind === 'planned') {
    title.value = news.title;
    if (source.value === '') draft.value = source.value = news.text;
    return;
  }
  progress.value = news;
  if (news.kind === 'ended') begin(news.recording.endUs, Number(link.value.at) * 1_000_000);
}
