import { constants } from 'node:os';
import type { QuorateClient } from '../../client/index.ts';
import type { Environment } from '../../core/environment.ts';
import type { Exit } from '../../process/exit-error.ts';
import type { SecretValues } from '../../process/secret-values.ts';
import type { ResultRules } from './result.ts';

/** The worker that an executor runs in, as all its executions see it. */
export interface ExecutorHost {
  readonly client: QuorateClient;
  /** The variables that commands inherit. */
  readonly env: Environment;
  readonly secrets: SecretValues;
  readonly rules: ResultRules;
  /** `prose`: a tool's answer or the summary of a change, in which secrets are masked. `data` is never altered. */
  readonly answers: 'prose' | 'data';
  /** As the driver's. */
  readonly files?: 'none' | undefined;
  /** Commands run in a sandbox, so they have fewer rights than the worker. */
  readonly isSandboxed: boolean;
  /** The attachments that readers take for the worker's. A command's file of such a name becomes `own-NAME`. */
  readonly workersFiles: readonly string[];
  /** Commands may submit children. */
  readonly maySpawn: boolean;
  /** Resolves once the variables lead a command that starts now to the cluster. Rejects if they can't. */
  readonly prepareAccess?: (() => Promise<void>) | undefined;
  /** A command that prints nothing and changes no file for this time fails its attempt. */
  readonly stallMs?: number | undefined;
  /** Aborted once the worker is told to stop. */
  readonly stop: AbortSignal;
  /** Aborted once the worker is told to stop at once. */
  readonly hurry: AbortSignal;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
  /** Prints only the first line about each topic. */
  readonly logOnce: (topic: string, text: string) => void;
}

/** A service manager sends SIGTERM to the worker and its commands together. */
export const hasEndedWithWorker = ({ stop, hurry }: ExecutorHost, { exit }: Exit): boolean =>
  hurry.aborted ? exit !== 0 : stop.aborted && (exit === 'SIGTERM' || exit === 128 + constants.signals.SIGTERM);
