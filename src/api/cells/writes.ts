import * as z from 'zod';
import { eraseBody } from '../../contract/history.ts';
import { tasksBody } from '../../contract/requests/tasks.ts';
import { cellOf, cellOfSubmission, cellsFrom } from '../../core/cell.ts';
import { type Failure, failure, isDefinite, QuorateError } from '../../core/errors.ts';
import { hashOf } from '../../node/client-token.ts';
import { apartFailure } from '../../state/cells.ts';
import { operatorId } from '../../state/tokens.ts';
import { parsePart, type RouteAnswer } from '../route.ts';
import { checkPayload } from '../submitting.ts';
import { type CellCall, type CellOutcome, isOutage, jsonOfAnswer, valuesIn, type Way } from './cell-call.ts';
import { withSums } from './listings.ts';

const object = z.looseObject({});
const itemsAnswer = z.object({ items: z.array(object) });

/** Gives each task to its cell. A list is split, and has its results in its own order. */
export const submitting: Way = async (call) => {
  const { body, context } = call;
  const parsed = parsePart(tasksBody, body, 'body');
  const tasks = [parsed].flat();
  call.parsedQuery();
  for (const [at, task] of tasks.entries()) {
    const apart = apartFailure('task', [...(task.id === undefined ? [] : [task.id]), ...(task.after ?? [])]);
    const prefix = Array.isArray(parsed) ? `${at}.` : '';
    if (apart !== undefined)
      throw new QuorateError(failure(apart.code, `body ${prefix}after: ${apart.detail}`, { path: `${prefix}after`, in: 'body' }));
    checkPayload(task.payload, `${prefix}payload`);
  }
  // A tool of MCP repeats only at this node, and its agent follows the events of this cell.
  const key = context.target === undefined ? context.header('idempotency-key') : undefined;
  const homes = tasks.map((task) => cellOfSubmission(task, key, call.own));
  return await splitAmong(call, tasks, homes);
};

const namedTasks = z.array(z.object({ id: z.string() }));

/** Gives each item of a list to the cell of its task. */
export const toEachTask: Way = async (call) => {
  const tasks = namedTasks.parse(parsePart(call.route.body, call.body, 'body'));
  call.parsedQuery();
  const homes = tasks.map(({ id }) => cellOf(id, call.own.of));
  return await splitAmong(call, tasks, homes);
};

/** Sends each cell its part of the body, and joins the answers. `homes` has the cell of each task. */
async function splitAmong(
  call: CellCall,
  tasks: readonly { readonly id?: string | undefined }[],
  homes: readonly number[],
): Promise<RouteAnswer> {
  const { body } = call;
  const cells = [...new Set(homes)];
  if (!Array.isArray(body) || cells.length <= 1) return await call.at(cells[0] ?? call.own.number);
  const outcomes = await Promise.all(
    cells.map((cell) => call.outcome(cell, itemsAnswer, { body: body.filter((_, at) => homes[at] === cell) })),
  );
  const failures = failuresIn(outcomes);
  const worst = failures.find((why) => !isDefinite(why)) ?? failures[0];
  if (worst !== undefined && failures.length === cells.length) throw new QuorateError(worst);
  const items = tasks.map(({ id }, at) => {
    const outcome = outcomes.find(({ cell }) => cell === homes[at]);
    return outcome !== undefined && 'why' in outcome
      ? { id, code: outcome.why.code, detail: outcome.why.detail }
      : outcome?.value.items.shift();
  });
  // Each cell knows the repeats of its part.
  return { body: { items }, isPartial: true };
}

const failuresIn = (outcomes: readonly CellOutcome<unknown>[]): Failure[] => outcomes.flatMap((each) => ('why' in each ? each.why : []));

/** The error of a write that some cells have and others lack. */
function unfinished(outcomes: readonly CellOutcome<unknown>[], next: string): QuorateError {
  const missingCells = outcomes.flatMap((each) => ('why' in each ? { cell: each.cell, code: each.why.code, detail: each.why.detail } : []));
  const [first] = missingCells;
  const code = first === undefined || isOutage(first) ? 'outcome_unknown' : first.code;
  const detail = `not done in cell ${missingCells.map(({ cell }) => cell).join(', ')}: ${first?.detail}; ${next}`;
  return new QuorateError(failure(code, detail, { missingCells, isPartial: true }));
}

/** Gives each cell its ids. Each erases all of its own or none. */
export const erasing: Way = async (call) => {
  const { ids } = parsePart(eraseBody, call.body, 'body');
  const parts = call.cells.map((cell) => ({ cell, ids: ids.filter((id) => cellOf(id, call.own.of) === cell) }));
  const outcomes = await Promise.all(
    parts.filter((part) => part.ids.length > 0).map(({ cell, ...body }) => call.outcome(cell, object, { body })),
  );
  const failures = failuresIn(outcomes);
  const answers = valuesIn(outcomes);
  const worst = failures.find((why) => !isDefinite(why)) ?? failures[0];
  if (worst === undefined) return { body: withSums(answers, ['erased']) };
  throw answers.length === 0 ? new QuorateError(worst) : unfinished(outcomes, 'the other cells have erased theirs; repeat the request');
};

const isAbsence = ({ code }: Failure): boolean => code === 'not_found' || code === 'unknown_agent';

/** How long the others wait for cell 0. A client may leave before the request to a cell that hangs times out. */
const leadMs = 500;

/**
 * Writes to cell 0, then to all others. One that is down or hangs keeps no revocation or pause from the rest. It is
 * done when all have it, or lack what it changes. The answer is that of the first cell, with the sums of these fields.
 */
export const toAllCells =
  (...summed: string[]): Way =>
  async (call) => {
    const { ifVersion, ...unconditional } = object.safeParse(call.body).data ?? {};
    const leading = call.outcome(0, object);
    // A version is an index of cell 0, so only that cell can check it.
    const early = await (ifVersion === undefined ? call.within(leadMs, leading) : leading);
    const refusal = early !== undefined && 'why' in early ? early.why : undefined;
    // A token that cell 0 has revoked, or never got, may still have to do its work in the others.
    const mayGoOn = refusal === undefined || isAbsence(refusal) || isOutage(refusal) || refusal.code === 'unauthorized';
    if (refusal !== undefined && (ifVersion !== undefined || !mayGoOn)) throw new QuorateError(refusal);
    const others = call.cells.slice(1).map((cell) => call.outcome(cell, object, ifVersion === undefined ? {} : { body: unconditional }));
    const outcomes = await Promise.all([leading, ...others]);
    const lacking = outcomes.filter((each) => 'why' in each && !isAbsence(each.why));
    const first = outcomes.find((each) => 'value' in each);
    const [worst] = [...failuresIn(lacking).filter((why) => !isDefinite(why)), ...failuresIn(lacking), ...failuresIn(outcomes)];
    if (first === undefined && worst !== undefined) throw new QuorateError(worst);
    if (lacking.length > 0) throw unfinished(lacking, 'the other cells have it; repeat the request');
    const body = withSums(valuesIn(outcomes), summed);
    const { index = body['version'] } = body;
    const headers = { 'quorate-cell': String(first?.cell), ...(typeof index === 'number' && { 'quorate-index': String(index) }) };
    return { headers, body };
  };

const createdToken = z.looseObject({ id: z.string(), token: z.string() });

/** Creates the token in this cell, and gives the others its hash. No one learns a token that some cell lacks. */
export const creatingToken: Way = async (call: CellCall): Promise<RouteAnswer> => {
  const answer = await call.at(call.own.number);
  // An operator's token counts in no other cell. After an error, no one would know the new administrator.
  if (call.context.by === operatorId) return answer;
  const { id, token, ...rights } = createdToken.parse(jsonOfAnswer(answer));
  const copy = { method: 'PUT', path: `/v1/tokens/${id}`, body: { ...rights, hash: hashOf(token).toString('hex') } } as const;
  for (const cell of cellsFrom(call.own.number, call.own.of).slice(1)) {
    const outcome = await call.outcome(cell, object, copy);
    if ('why' in outcome) throw unfinished([outcome], `no one has the token ${id}: revoke it, and create another`);
  }
  return answer;
};
