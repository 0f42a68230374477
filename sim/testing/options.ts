import { inspect } from 'node:util';
import { dayMs } from '../../src/core/time.ts';
import { maxNodes } from '../plan/plan.ts';
import { readScript } from './script.ts';
import { readTaskFile, type TaskFile } from './task-file.ts';
import type { Duration, SimulateOptions } from './types.ts';

/** The options of a test, checked and with their defaults. */
export interface Settings {
  readonly nodes: number;
  readonly seeds: number;
  readonly seed: number | undefined;
  /** True if the seed is that of `QUORATE_SEED`. */
  readonly isReplay: boolean;
  readonly faults: 'random' | readonly string[];
  readonly limitMs: number;
  readonly from: TaskFile | undefined;
  readonly pictures: string | false;
}

export const defaults = { nodes: 3, limitMs: 300_000 } as const;

const names = ['nodes', 'seeds', 'seed', 'faults', 'limit', 'from', 'pictures'];
const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };
const maxSeeds = 1_000_000;
/** The seed's higher bits choose the world's random streams. */
const maxSeed = 2 ** 32 - 1;
/** Longest run. */

/** @throws RangeError */
export function millisecondsOf(duration: Duration, maxDays = 1): number {
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?) ?([a-z]+)$/.exec(String(duration)) ?? [];
  const ms = typeof duration === 'number' ? duration : Number(count) * (unitsMs[unit] ?? Number.NaN);
  if (ms >= 0 && ms <= maxDays * dayMs) return ms;
  const most = maxDays === 1 ? '24 h (skip takes more)' : `${maxDays} d`;
  throw new RangeError(
    `${inspect(duration)} is not a duration from 0 to ${most}; write milliseconds, or '250 ms', '30 s', '10 min', '1 h'`,
  );
}

/** @throws TypeError, RangeError or ScenarioError */
export function settingsOf(options: SimulateOptions, environment: NodeJS.ProcessEnv): Settings {
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown !== undefined) throw new TypeError(`simulate has no option ${unknown}; it has ${names.join(', ')}`);
  const { faults = 'random', pictures = '.quorate/failures' } = options;
  if (pictures !== false && typeof pictures !== 'string') throw new TypeError(`pictures is ${inspect(pictures)}; name a folder, or false`);
  const chosen = (name: 'seed' | 'seeds', min: number, max: number): number | undefined => {
    const variable = `QUORATE_${name.toUpperCase()}`;
    const text = environment[variable] ?? '';
    return text === '' ? whole(name, options[name], min, max) : whole(variable, /^\d+$/.test(text) ? Number(text) : text, min, max);
  };
  const nodes = whole('nodes', options.nodes, 1, maxNodes) ?? defaults.nodes;
  return {
    nodes,
    seeds: chosen('seeds', 1, maxSeeds) ?? 50,
    seed: chosen('seed', 0, maxSeed),
    isReplay: (environment['QUORATE_SEED'] ?? '') !== '',
    faults: faults === 'random' ? 'random' : scriptOf(faults, nodes),
    limitMs: millisecondsOf(options.limit ?? defaults.limitMs),
    from: options.from === undefined ? undefined : readTaskFile(options.from),
    pictures,
  };
}

function scriptOf(faults: unknown, nodes: number): readonly string[] {
  const texts: readonly unknown[] = faults === 'none' ? [] : [faults].flat();
  if (!texts.every((text) => typeof text === 'string'))
    throw new TypeError(`faults is ${inspect(faults)}; write 'random', 'none', or lines such as 'at 2s for 3s crash leader'`);
  const lines = texts
    .flatMap((text) => text.split('\n'))
    .map((line) => line.replace(/#.*/, '').trim())
    .filter((line) => line !== '');
  readScript(lines, nodes);
  return lines;
}

function whole(name: string, value: unknown, min: number, max: number): number | undefined {
  if (value === undefined || (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max)) return value;
  throw new RangeError(`${name} is ${inspect(value)}; it must be a whole number from ${min} to ${max}`);
}
