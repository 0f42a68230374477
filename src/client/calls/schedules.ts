import { inPath } from '../arguments.ts';
import type { ReadOptions, TaskSubmission, WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

export interface ScheduleSettings {
  readonly cron: string;
  /** `UTC` when absent. */
  readonly tz?: string;
  readonly task: Omit<TaskSubmission, 'id' | 'after' | 'afterFailure'>;
  readonly overlap?: 'skip' | 'queue';
  readonly missed?: 'last' | 'all' | 'none';
}

export interface ScheduleRecord extends Required<ScheduleSettings> {
  readonly name: string;
  readonly nextAt: string | null;
  readonly lastTask?: string;
  readonly paused?: true;
}

export const scheduleCalls = (via: Requester) => ({
  list: (options: ReadOptions = {}) => via.list<ScheduleRecord>('/v1/schedules', options),
  get: (name: string, options: ReadOptions = {}) => via.send<ScheduleRecord>('GET', `/v1/schedules/${inPath(name)}`, undefined, options),
  /** Creates or replaces the whole schedule. To change a part, pass what `get` gave, with that part changed. */
  set: (name: string, settings: ScheduleSettings | ScheduleRecord, options: WriteOptions = {}) =>
    via.send<ScheduleRecord>('PUT', `/v1/schedules/${inPath(name)}`, settings, options),
  /** Its dates make no task until `resume`, and are not made up for. */
  pause: (name: string, options: WriteOptions = {}) => via.send<ScheduleRecord>('POST', `/v1/schedules/${inPath(name)}/pause`, {}, options),
  resume: (name: string, options: WriteOptions = {}) =>
    via.send<ScheduleRecord>('POST', `/v1/schedules/${inPath(name)}/resume`, {}, options),
  delete: (name: string, options: WriteOptions = {}) =>
    via.send<{ index: number }>('DELETE', `/v1/schedules/${inPath(name)}`, undefined, options),
});
