import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { defined } from '../../src/core/assert.ts';
import { RealWaitError } from './ambient.ts';
import { SimulationFailure } from './failure.ts';
import { defaults, type Settings } from './options.ts';
import { drawTrial } from './picture.ts';
import { cut, wordsOf } from './story.ts';
import type { Trial } from './trial.ts';

export interface Finding {
  /** The failed run with the fewest faults. */
  readonly trial: Trial;
  readonly faults: readonly string[];
  /** Number of faults that the failure doesn't need. */
  readonly dropped: number;
  /** False if the same seed took another course the second time. */
  readonly repeats: boolean;
  /** True if the faults, as a script, don't lead to the failure. */
  readonly isSeedOnly?: true;
}

/** Makes the error for a failed run, and saves its picture. */
export function failureOf(settings: Settings, seed: number, { trial, faults, dropped, repeats, isSeedOnly }: Finding): SimulationFailure {
  const { pictures } = settings;
  const { blame, error, where } = defined(trial.failureCause, 'the run has failed');
  const reason = `${where === undefined ? '' : `${where}: `}${wordsOf(error)}`;
  const headline =
    blame === 'quorate' ? `seed ${seed} found a bug in Quorate, not in your code: ${reason}` : `seed ${seed} fails: ${reason}`;
  const isReal = error instanceof RealWaitError;
  const { path, trouble } = pictures === false || isReal ? {} : save(pictures, seed, trial, headline);
  const unfinished = blame === 'test' && where === undefined && !isReal ? trial.story.unfinished() : '';
  const script = optionsOf(settings, seed, isSeedOnly ? undefined : faults);
  const notes = [
    unfinished === '' ? '' : `Not finished at ${(trial.nowMs / 1000).toFixed(3)} s: ${unfinished}. settle() waits for all work.`,
    repeats ? '' : unrepeatable,
    blame === 'quorate' ? 'Please report it, with this message and the test.' : '',
    `Replay:   QUORATE_SEED=${seed} npm test`,
    dropped === 0 ? '' : `Shrunk:   ${script} (shown above; ${dropped} of ${dropped + faults.length} faults were not needed)`,
    dropped === 0 && faults.length > 0 && !isReal ? `Faults:   ${script}` : '',
    (path ?? trouble) === undefined ? '' : `Picture:  ${path ?? `not saved: ${trouble}`}`,
  ];
  const message = [headline, ...detailsOf(error), '', ...trial.story.table(), '', ...notes.filter((note) => note !== ''), ''].join('\n');
  return new SimulationFailure(message, { seed, blame, faults, picture: path, cause: error });
}

/** The options with which another test repeats the failure. */
function optionsOf(settings: Settings, seed: number, faults: readonly string[] | undefined): string {
  const from = settings.from?.path;
  const options = [
    ...(from === undefined ? [] : [`from: ${inspect(from instanceof URL ? fileURLToPath(from) : from)}`]),
    `seed: ${seed}`,
    ...(faults === undefined ? [] : [`faults: [${faults.map((line) => `'${line}'`).join(', ')}]`]),
    ...(settings.nodes === defaults.nodes ? [] : [`nodes: ${settings.nodes}`]),
    ...(settings.limitMs === defaults.limitMs ? [] : [`limit: ${settings.limitMs}`]),
  ];
  const isUnchecked = settings.seed !== undefined && settings.faults === 'random';
  return `{ ${options.join(', ')} }${faults === undefined ? ' (no script repeats it)' : isUnchecked ? ' (not tried as a script)' : ''}`;
}

const maxDetails = 20;

/** The further lines of a message. node:assert and jest put the values there, and not every reporter prints a cause. */
function detailsOf(error: unknown): readonly string[] {
  const lines = error instanceof Error ? error.message.trimEnd().split('\n').slice(1) : [];
  return [...lines.slice(0, maxDetails).map((line) => cut(line, 200)), ...(lines.length > maxDetails ? ['…'] : [])];
}

const unrepeatable =
  'This failure is not repeatable: a seed took another course the second time. Declare all state within the test, ' +
  'or reset it there, and take time and random numbers from Date, performance.now, Math.random or randomUUID.';

function save(folder: string, seed: number, trial: Trial, headline: string): { readonly path?: string; readonly trouble?: string } {
  // The hash keeps the pictures of different tests apart.
  const path = resolve(folder, `seed-${seed}-${trial.world.trace.hash().slice(0, 8)}.svg`);
  const svg = drawTrial(trial, headline);
  try {
    mkdirSync(folder, { recursive: true });
    writeFileSync(path, svg);
    return { path };
  } catch (error) {
    return { trouble: wordsOf(error) };
  }
}
