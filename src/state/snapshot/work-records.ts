import { taskId } from '../../core/ids.ts';
import type { Seat } from '../../registry/seats.ts';
import { fillLevels, type Queue } from '../../tasks/queues.ts';
import { excessOf, type Rule } from '../../tasks/rule.ts';
import { Flaw, group } from '../field.ts';
import { json } from '../json-field.ts';
import type { ApplyContext } from '../apply-context.ts';
import { type Schedule, scheduleFields } from '../schedules.ts';
import { rulesShape, settingsField } from '../work-fields.ts';
import { asAgent, asAmounts, asNumber, asText, RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';

export const workKinds = ['queue', 'routes', 'seat', 'schedule'] as const;

export type WorkTables = Pick<ApplyContext, 'queues' | 'rules' | 'seats' | 'schedules'>;

const settings = json(Infinity, settingsField);
const rulesField = json(Infinity, rulesShape);
const schedule = group(scheduleFields);

/** The records of queues, rules, seats and schedules as they are now. They may be read while the tables change. */
export function workRecords({ queues, rules, seats, schedules }: WorkTables): Iterable<SnapshotRecord> {
  const now = { queues: [...queues.values()].map((queue) => ({ ...queue })), seats: seats.all(), schedules: [...schedules.values()] };
  const { version, rules: table } = rules;
  return {
    *[Symbol.iterator]() {
      for (const queue of now.queues) yield writeQueue(queue);
      yield ['routes', version, JSON.stringify(table)];
      for (const seat of now.seats) yield writeSeat(seat);
      for (const each of now.schedules) yield writeSchedule(each);
    },
  };
}

export function readWork({ queues, rules, seats, schedules }: WorkTables, kind: (typeof workKinds)[number], fields: RecordFields): void {
  if (kind === 'queue') {
    const queue = readQueue(fields);
    queues.set(queue.name, queue);
  } else if (kind === 'routes') {
    const version = fields.number();
    const flaw = rules.replace(fields.field(rulesField), version);
    if (flaw !== undefined) throw new RangeError(flaw);
  } else if (kind === 'seat') {
    seats.put(readSeat(fields));
  } else {
    const read = readSchedule(fields);
    schedules.set(read.name, read);
  }
}

/** Rules that take too long to compile can only be left from state version 4 or before. @throws RangeError */
export function checkNewRules(record: SnapshotRecord, known: readonly Rule[]): void {
  if (record[0] !== 'routes' || record[2] === JSON.stringify(known)) return;
  const excess = excessOf(new RecordFields(record.slice(2)).field(rulesField));
  if (excess !== undefined) throw new RangeError(excess);
}

const writeQueue = ({ pause, failures, ...queue }: Queue): SnapshotRecord => [
  'queue',
  queue.name,
  JSON.stringify(queue.settings),
  pause === undefined ? null : [pause.by ?? null, pause.reason ?? null, pause.ts],
  queue.rateUs,
  queue.intakeUs,
  [...queue.spent],
  queue.spentTs,
  failures === undefined
    ? null
    : [failures.count, failures.lastTask, failures.lastError, failures.trialTs, ...trimmed([failures.sinceTs ?? null])],
  queue.level,
];

const readQueue = (fields: RecordFields): Queue => ({
  name: fields.text(),
  settings: fields.field(settings),
  pause: fields.within((pause) => ({ by: pause.maybe(asText), reason: pause.maybe(asText), ts: pause.number() })),
  rateUs: fields.number(),
  intakeUs: fields.number(),
  spent: asAmounts(fields),
  spentTs: fields.number(),
  failures: fields.within((row) => ({
    count: row.number(),
    lastTask: taskId(row.text()),
    lastError: row.text(),
    trialTs: row.number(),
    sinceTs: row.maybe(asNumber),
  })),
  level: fields.word(fillLevels),
});

const writeSeat = ({ checkpoint: saved, ...seat }: Seat): SnapshotRecord => [
  'seat',
  seat.group,
  seat.holder ?? null,
  seat.generation,
  seat.fence,
  saved === undefined ? null : [saved.seq, saved.digest, saved.ref, saved.ts],
  ...trimmed([seat.heirs?.map(({ agent, generation }) => [agent, generation]) ?? null]),
];

const readSeat = (fields: RecordFields): Seat => ({
  group: fields.text(),
  holder: fields.maybe(asAgent),
  generation: fields.number(),
  fence: fields.number(),
  checkpoint: fields.within((saved) => ({ seq: saved.number(), digest: saved.text(), ref: saved.text(), ts: saved.number() })),
  heirs: fields.maybe(() => fields.each((heir) => ({ agent: asAgent(heir), generation: heir.number() }))),
});

/** Its fields are those of the command that set it. */
function writeSchedule(given: Schedule): SnapshotRecord {
  const values: unknown[] = [];
  schedule.write(given, values);
  return ['schedule', given.lastTask ?? null, JSON.stringify(values), ...(given.paused ? [true] : [])];
}

function readSchedule(fields: RecordFields): Schedule {
  const lastTask = fields.maybe((each) => taskId(each.text()));
  const values: unknown = JSON.parse(fields.text());
  const read = schedule.read(Array.isArray(values) ? values : [], 0);
  if (read instanceof Flaw) throw new RangeError(`snapshot record "schedule": ${read.detail}`);
  return { ...read, lastTask, paused: fields.maybe((each) => each.boolean()) ?? false };
}
