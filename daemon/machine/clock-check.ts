import { spanText } from '../../src/tasks/gates/gate.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import type { CliHttp } from '../cli/http.ts';
import type { Invitation } from './invitation.ts';

/** Nodes can't connect if their clocks are an hour apart, because of the dates in the certificates of their links. */
const maxSkewMs = 55 * 60_000;
/** From here on, delays and deadlines are noticeably wrong. */
const notableSkewMs = 60_000;

/**
 * Compares this machine's clock with that of the inviting node. Returns a warning if they differ.
 *
 * @throws CliError if a node here couldn't connect to that one.
 */
export async function checkClock(http: CliHttp, { kind }: Invitation): Promise<string | undefined> {
  let aheadMs = Number.NaN;
  await http.request('GET', '/livez', { onAnswer: ({ rawHeaders }) => (aheadMs = Date.parse(String(rawHeaders?.['date'])) - Date.now()) });
  if (!(Math.abs(aheadMs) >= notableSkewMs)) return undefined;
  const span = spanText(Math.abs(aheadMs));
  const skew = `clock of the inviting machine is ${span} ${aheadMs > 0 ? 'ahead of' : 'behind'} the clock here`;
  if (kind !== 'node' || Math.abs(aheadMs) < maxSkewMs) return `The ${skew}. Correct the one that is wrong.`;
  throw new CliError(
    exitCodes.unhealthy,
    `the ${skew}, so their nodes couldn't connect`,
    'correct the clock that is wrong; if it was the inviting one, run `quorate down` and `quorate up` there; then repeat this line',
  );
}
