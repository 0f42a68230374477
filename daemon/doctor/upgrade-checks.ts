import { upgradeAnswer } from '../../src/contract/answers/upgrade.ts';
import { lenient } from '../../src/contract/lenient.ts';
import { floorRefusal, newestVersion } from '../../src/state/versions.ts';
import type { Status } from '../cli/answers/status.ts';
import type { CliHttp } from '../cli/http.ts';
import type { Check } from './cluster-checks.ts';

/** `status` must not wait long for a leader that has just gone. */
const timeoutMs = 2000;

/** Fails below the floor. Says when `upgrade finish` is due, but passes then: it keeps the way back open. */
export async function upgradeChecks({ stateVersion, leader }: Status, http: CliHttp): Promise<readonly Check[]> {
  const belowFloor = floorRefusal(stateVersion);
  if (belowFloor !== undefined) return [{ name: 'upgrade', ok: false, detail: belowFloor.detail }];
  if (stateVersion >= newestVersion || leader === null) return [];
  const upgrade = lenient(upgradeAnswer).safeParse(await http.request('GET', '/v1/upgrade', { timeoutMs }).catch(() => undefined)).data;
  if (upgrade?.members.every(({ knows, holds }) => knows > upgrade.version && !holds) !== true) return [];
  const detail = 'all members have the new release; `quorate upgrade finish` is due, which enables its features and ends the way back';
  return [{ name: 'upgrade', ok: true, detail }];
}
