// A raiser is a process that takes a lock, reads a counter, and writes it back one higher. It prints three lines:
// `holds FENCE`, `read VALUE`, and `written`, `refused` or `unknown`. After each of the first two, it waits for a line.
// So the test knows a time before each call, and can put a fault between a read and its write.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Cable } from '../../../support/processes/cable.ts';
import { until } from '../../../support/polling.ts';
import { executable } from '../../../support/processes/executable.ts';
import { type Ledger, nowUs, type Raise } from './ledger.ts';

export type Language = 'shell' | 'TypeScript' | 'Python';

export interface Setup {
  readonly endpoints: readonly string[];
  /** The name of the key and of its lock. */
  readonly counter: string;
  readonly mode: 'fenced' | 'unfenced';
  /** raiser.ts as one file. */
  readonly program: string;
  readonly ledger: Ledger;
}

/** A raiser that has read the counter under the lock, and waits before its write. */
export interface Holder {
  readonly fence: number;
  readonly process: ChildProcess;
  /** Its only links to the nodes. */
  readonly cables: readonly Cable[];
  /** Lets it write. */
  readonly resume: () => Raise;
}

const ttlMs = 2000;
const inRepository = (path: string): string => fileURLToPath(new URL(`../../../../../${path}`, import.meta.url));

function commandOf(language: Language, { counter, mode, program }: Setup): readonly string[] {
  const script = (name: string): string => inRepository(`test/end-to-end/locks/counter/${name}`);
  if (language === 'shell')
    return [process.execPath, executable, 'lock', counter, '--ttl', `${ttlMs}ms`, '--', 'sh', script('raiser.sh'), counter, mode];
  const runner =
    language === 'Python' ? [process.env['PYTHON'] ?? 'python3', '-S', '-B', script('raiser.py')] : [process.execPath, program];
  return [...runner, counter, mode, String(ttlMs)];
}

/** Raisers of one counter. Each that ends is replaced, as a shell's is after each raise. */
export class Raisers {
  /** The stderr of library programs that have ended by themselves. */
  readonly crashes: string[] = [];
  readonly #setup: Setup;
  readonly #processes = new Set<ChildProcess>();
  readonly #places: Promise<void>[];
  /** Takes the next holder of a language. */
  readonly #traps = new Map<Language, (holder: Holder) => void>();
  #isOver = false;

  constructor(languages: readonly Language[], setup: Setup) {
    this.#setup = setup;
    this.#places = languages.map((language) => this.#keepRunning(language));
  }

  nextHolder(language: Language): Promise<Holder> {
    let caught: Holder | undefined;
    this.#traps.set(language, (holder) => (caught = holder));
    return until(`a holder in ${language}`, () => caught);
  }

  async end(): Promise<void> {
    this.#isOver = true;
    for (const child of this.#processes) child.kill('SIGKILL');
    await Promise.all(this.#places);
  }

  async #keepRunning(language: Language): Promise<void> {
    const cables = this.#setup.endpoints.map((url) => new Cable(url));
    const env = {
      ...process.env,
      QUORATE_ENDPOINTS: (await Promise.all(cables.map((cable) => cable.open()))).join(),
      QUORATE_LEARN_VOTERS: 'false',
      PYTHONPATH: inRepository('sdk'),
      NODE: process.execPath,
      QUORATE: executable,
    };
    const [command = '', ...args] = commandOf(language, this.#setup);
    while (!this.#isOver) {
      const child = spawn(command, args, { env });
      let stderr = '';
      this.#processes.add(child);
      child.stderr.on('data', (text) => (stderr += String(text)));
      child.stdin.on('error', () => {});
      createInterface({ input: child.stdout }).on('line', this.#listenerOf(language, child, cables));
      await once(child, 'close');
      this.#processes.delete(child);
      if (language !== 'shell' && child.signalCode !== 'SIGKILL') this.crashes.push(stderr);
    }
    for (const cable of cables) cable.close();
  }

  #listenerOf(language: Language, child: ChildProcess, cables: readonly Cable[]): (line: string) => void {
    const { ledger } = this.#setup;
    let grant = { fence: 0, sinceUs: 0 };
    let raise: Raise | undefined;
    const onRead = (count: number): void => {
      const { fence } = grant;
      const resume = (): Raise => {
        raise = ledger.beginRaise(language, fence, count + 1);
        child.stdin?.write('\n');
        return raise;
      };
      const trap = this.#traps.get(language) ?? resume;
      this.#traps.delete(language);
      trap({ fence, process: child, cables, resume });
    };
    return (line) => {
      const [word, ...rest] = line.split(' ');
      if (word === 'holds') {
        grant = { fence: Number(rest[0]), sinceUs: nowUs() };
        child.stdin?.write('\n');
      } else if (word === 'read') onRead(ledger.noteRead(rest.join(' '), grant.sinceUs));
      else if (raise !== undefined && (word === 'written' || word === 'refused' || word === 'unknown'))
        raise.end = { outcome: word, returnedUs: nowUs() };
    };
  }
}
