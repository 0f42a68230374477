// Limits of single commands. The interfaces check them, and so does the log's codec, so no larger command enters the
// log. Lengths count UTF-16 code units.
import { dayMs } from '../core/time.ts';

export const maxKeyLength = 1024;
/** False for `.` and `..`: URL parsers remove these path segments, however they are escaped. */
export const isReachableKey = (key: string): boolean => key !== '.' && key !== '..';
/** A key's value. The interfaces count its bytes in UTF-8, because a command has no room for more. */
export const maxValueLength = 1024 * 1024;
/** Time to live of a key. */
export const keyTtlMs = { min: 100, max: 365 * 86_400_000 };
/** Limits of one lock. `tickets` are its holders and waiters; so many of the longest fit into a snapshot's record. */
export const lockBounds = {
  nameLength: 256,
  ownerLength: 128,
  valueLength: 512,
  tickets: 1000,
  minTtlMs: 1000,
  defaultTtlMs: 30_000,
  maxTtlMs: 86_400_000,
  maxHoldMs: 31 * 86_400_000,
  /** After a break, the time in which a holder that is told can stop: SIGTERM, and 2 s later SIGKILL. */
  graceMs: 5000,
};
/** Items of one `ExpireKeys` or `ExpireTickets`. So many of the longest keys fit into a command. */
export const maxExpiredKeys = 256;
/** Changes in one transaction; the limit of etcd. */
export const maxKeyChanges = 128;
/** Limits of a `Batch`: its commands, and the text of them all. */
export const batchBounds = { commands: 1000, textLength: 1024 * 1024 };
/** Limits of a list of payloads. The id of its batch leaves room for the number of a row. */
export const inputBounds = { rows: 100_000_000, idLength: 118, columns: 1000, columnText: 32 * 1024, formatLength: 80 };
/** The id of a race leaves room for the ends of its runners' ids. */
export const raceBounds = { minRunners: 2, maxRunners: 8, idLength: 110, comparedFields: 256, fieldLength: 256 };
/** JSON text of a payload. */
export const maxPayloadLength = 256 * 1024;
/** JSON text of the exact values of a row's cells. */
export const maxCellsLength = 256 * 1024;
/** The number format of one cell. This is Excel's limit. */
export const maxFormatLength = 255;
/** The name of a model. */
export const maxModelLength = 256;
/** JSON text of a result. */
export const maxResultLength = 256 * 1024;
export const maxErrorLength = 4 * 1024;
/** The stack of an error, with its causes. */
export const maxStackLength = 8 * 1024;
/** A secret in clear text, which release 0.1.0 stored. */
export const maxSecretLength = 64 * 1024;
/** A sealed value of 64 KiB with its tag, in base64url. */
export const maxSealedLength = 87_403;
/** A sealed share of a secret's key, in base64url. */
export const maxShareLength = 108;
/** Nodes that hold a share of one secret: the most voters. */
export const maxShares = 128;
/** Shares that a node may take of one secret, from splits by different nodes, until those of enough members fit. */
export const maxTakes = 8;
/** Approvals to open one secret at a time. */
export const maxOpenings = 16;
/** 32 bytes in base64url: a key or a digest. */
export const keyLength = 43;
/** 64 bytes in base64url. */
export const signatureLength = 86;
export const maxNameLength = 128;
export const maxIdempotencyKeyLength = 512;
/** Length of a hexadecimal SHA-256, for task bodies and tokens. */
export const digestLength = 64;
/** Capabilities, swarms or labels of one agent, or requirements of one task. */
export const maxTags = 64;
export const maxLabelLength = 256;
/** Tasks that one agent may hold. */
export const maxConcurrency = 10_000;
/** Tasks that an agent may hold in addition, which it hasn't begun. */
export const maxAhead = 1000;
export const maxWeight = 1_000_000;
/** Time without a heartbeat after which an agent is marked down. */
export const ttlMs = { min: 1000, max: 300_000 };
/** The longest time to live of a soft agent, which may be heard only when its model calls a tool. */
export const maxSoftTtlMs = 900_000;
export const softTtlRule = `more than ${ttlMs.max} needs a soft agent`;
export const maxMessageLength = 8 * 1024;
/** Agents of a swarm that gets a message. */
export const maxRecipients = 1000;
/** Limits of one request for reservations. */
export const reservationBounds = { paths: 50, pathLength: 512, minMs: 1000, maxMs: 4 * 3_600_000 };
export const maxAttempts = 1000;
export const leaseMs = { min: 100, max: dayMs };
/** So much output may wait for the next renewal at a crowded node. */
export const shortOutputBytes = 4096;
/** The lease of the tasks that a patient agent has begun. */
export const holdMs = { min: 5000, max: dayMs };
export const attemptTimeoutMs = { min: 100, max: 365 * dayMs };
/** A rest of an agent. The longest usage limits are monthly. */
export const maxRestMs = 31 * dayMs;
export const maxBackoffMs = 24 * 3_600_000;
export const maxBackoffFactor = 100;
/** Limit of deadlines, delays and the lifetime of join tokens. */
export const maxDelayMs = 365 * dayMs;
/** An agent's reported progress is between this and its negative. */
export const maxProgress = Number.MAX_SAFE_INTEGER;
export const maxProgressNoteLength = 4 * 1024;
/** The end of an attempt's output that is kept. One heartbeat may carry as many characters. */
export const maxOutputBytes = 64 * 1024;
/** The beginning of an attempt's output that is kept too. */
export const maxOutputHeadBytes = 4 * 1024 * 1024;
/** The files of one attempt. They pass through the log in pieces, so that heartbeats fit in between. */
export const fileBounds = { count: 16, bytes: 8 * 1024 * 1024, totalBytes: 32 * 1024 * 1024, pieceBytes: 256 * 1024 } as const;
/** Labels of a task: their number, and the lengths of names and values. */
export const taskLabels = { most: 16, name: 64, value: 256 };
/** Predecessors of one task. */
export const maxAfter = 256;
/** Predecessors of all tasks in one command, which take some 50 ms to apply. */
export const maxAfterInCommand = 20_000;
/** Steps of the rules for all tasks in one command (`stepsFor`), which take some 50 ms. */
export const maxRuleSteps = 5_000_000;
/** A title, or what a person says with an approval or a pause. */
export const maxNoteLength = 256;
/** Characters of the reason of a review, which may be the prompt of a revision. */
export const maxReviewLength = 16 * 1024;
/** An amount of usage, or the limit of a budget. */
export const maxAmount = 1e9;
/** A unit of usage. */
export const unitPattern = /^[A-Za-z][\w.-]{0,31}$/;
/** The header of W3C Trace Context. */
export const traceparentPattern = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/;
/** Limits of a queue's settings. */
export const queueBounds = {
  weight: 1000,
  maxWaiting: 1_000_000,
  maxRunning: 100_000,
  count: 1e9,
  perMs: 400 * dayMs,
  burst: 1_000_000,
  failures: 1000,
  breakerMs: 3_600_000,
};
/** The most dead tasks that a queue may keep before state version 10. */
export const earlierMaxKeep = 100_000;
/** Limits of the rule table. */
export const ruleBounds = { rules: 256, expressions: 32, conditions: 8, pattern: 256, targets: 16 };
/** A schedule's name, which leaves room for a date in the ids of its tasks. */
export const maxScheduleNameLength = 100;
/** The last date of a schedule: the end of the year 9999. */
export const maxDateTs = 253_402_300_799_000;
/** Items of one ExpireLeases or AgentsDown command. */
export const maxItems = 4096;

/** An agent's time to live, unless it names one. */
export const defaultTtlMs = 10_000;
