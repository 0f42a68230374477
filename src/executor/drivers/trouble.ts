/** `task`: another task may succeed. `passing`: none can for a while. `setup`: none can until a person acts. */
export type TroubleFault = 'task' | 'passing' | 'setup';

/** An error of a tool. */
export interface Trouble {
  readonly message: string;
  readonly fault: TroubleFault;
  /** `account`: a limit that all users of the sign-in share. By default a passing fault is only this agent's. */
  readonly scope?: 'account' | undefined;
  readonly retryAfterMs?: number | undefined;
  /** The HTTP status of the provider's answer. */
  readonly status?: number | undefined;
}

/** No list of error texts is complete. So this prompt shows whether a task is at fault, or every task would fail. */
export const minimalPrompt = 'This is a test of the connection. Use no tool, and answer only with the JSON {}';

/** The failure of a run that may be the account's: the provider has refused a request, or the model has never begun. */
export class UnexplainedError extends Error {
  readonly status: number | undefined;
  /** The scope of the fault, if it is not the task's. A tool that crashes is a fault of its machine. */
  readonly scope: 'account' | 'agent';

  constructor(message: string, status: number | undefined, scope: UnexplainedError['scope']) {
    super(message);
    this.status = status;
    this.scope = scope;
  }
}

/** Providers refuse some requests for their size or content with the status of a limit or of a missing right. */
const ownFault = /(request|prompt|input) (is )?too (large|long)|context (window|length)|flagged|content.filter/i;
const noCredit =
  /credit balance|insufficient.(quota|credits|balance|funds)|out of credits|enable billing|^Quota exceeded\. Check|^To use Codex with your/i;
const noSignIn = /API key (is missing|not valid|expired)|^Missing environment variable|not logged in|(sign|log) in again/i;
const noModel = /\bmodels?\b.{0,80}\b(not found|does not exist|is not supported when)|^Requested entity was not found/i;
/** Codex also reports a used-up window as a spend cap or as a workspace without credits, and the window resets. */
const usageLimit =
  /(hit|reached) your (.{0,30}limit|spend cap)|workspace is out of credits|usage limit (has been )?reached|exhausted your daily quota|account's rate limit/i;
const anyLimit = /(rate|usage).limit|quota|too many requests/i;
const busy = /overloaded|at capacity|capacity is unavailable|high demand|internal server|service unavailable/i;
const unreachable = /fetch failed|cannot connect|connection (failed|error|reset)|stream disconnected|timed out/i;
/** The codes of Gemini CLI's `RETRYABLE_NETWORK_CODES`, and those of a machine that has lost its network. */
const networkCode = /\b(E(CONN|NOTFOUND|AI_AGAIN|TIMEDOUT|PIPE|PROTO|(NET|HOST)(UNREACH|DOWN))|UND_ERR_(\w+_TIMEOUT|SOCKET)|ERR_SSL_)/;
/** The messages of such errors, which often come without their code. */
const brokenStream =
  /premature.close|socket hang up|other side closed|(^|: )terminated\]?$|(headers|body|connect) timeout|bad.record.mac|wrong.version.number|incomplete json segment/i;

/** The wait at a usage limit whose end is unknown. */
export const unknownResetMs = 15 * 60_000;

/**
 * Judges an error by its HTTP status and its words. It must be the tool's own error, never a text of the model or of
 * a command. An unknown one is the task's, unless `minimalPrompt` fails alike.
 */
export function troubleOf(message = 'it reports an error', status?: number, nowMs = Date.now()): Trouble {
  const isUsedUp = usageLimit.test(message);
  return {
    message,
    status,
    fault: faultOf(message, status),
    scope: isUsedUp || status === 429 || anyLimit.test(message) ? 'account' : undefined,
    retryAfterMs: delayIn(message) ?? timeUntilDateIn(message, nowMs) ?? (isUsedUp ? unknownResetMs : undefined),
  };
}

function faultOf(message: string, status: number | undefined): TroubleFault {
  const says = (...patterns: RegExp[]): boolean => patterns.some((each) => each.test(message));
  if (says(ownFault)) return 'task';
  if (says(usageLimit)) return 'passing';
  if (says(noCredit, noSignIn, noModel)) return 'setup';
  // Words in quotes may come from the request.
  if (status === undefined)
    return [anyLimit, busy, unreachable, networkCode, brokenStream].some((each) => each.test(message.replaceAll(/"[^"]*"/g, '')))
      ? 'passing'
      : 'task';
  if (status >= 401 && status <= 404) return 'setup';
  return status === 408 || status === 429 || status >= 499 ? 'passing' : 'task';
}

const unitMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Reads "try again in 2 hours 5 minutes", "retry in 7.5s" and "reset after 2h5m3s". */
function delayIn(message: string): number | undefined {
  const delay = /(?:try again|retry|resets?) (?:in|after) ((?:[\d.]+ ?[a-z]+,? ?)+)/i.exec(message)?.[1] ?? '';
  const parts = [...delay.matchAll(/([\d.]+) ?(ms|[smhd])/g)];
  return parts.reduce((ms, [, count, unit = '']) => ms + Number(count) * (unitMs[unit] ?? 0), 0) || undefined;
}

/** Reads Codex's "try again at 8:01 PM" and "at Jan 2nd, 2027 8:01 AM", in local time, as the end of that minute. */
function timeUntilDateIn(message: string, nowMs: number): number | undefined {
  const [, day, year, time] = /try again at (?:(\w{3} \d+)\w\w, (\d{4}) )?(\d+:\d\d [AP]M)/i.exec(message) ?? [];
  if (time === undefined) return undefined;
  const date = day === undefined ? new Date(nowMs).toDateString() : `${day} ${year}`;
  return Date.parse(`${date} ${time}`) + 60_000 - nowMs;
}
