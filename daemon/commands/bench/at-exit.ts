import { exitCodes } from '../../cli/errors.ts';

/**
 * Runs a job if the process ends before the returned function is called. A closed pipe or terminal ends it at once, and
 * the servers that it has started would run on.
 */
export function atExit(job: () => void): () => void {
  const onHangup = (): void => process.exit(exitCodes.interrupted);
  process.once('exit', job).once('SIGHUP', onHangup);
  return () => void process.off('exit', job).off('SIGHUP', onHangup);
}
