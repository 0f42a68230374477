import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { taskAnswer } from '../../contract/answers/tasks.ts';
import { voteAnswer } from '../../contract/answers/votes.ts';
import { pickFields } from '../../contract/lenient.ts';
import { failure, failureCode, QuorateError } from '../../core/errors.ts';
import { type Asker, unless } from '../cluster.ts';
import { workPath } from '../standing.ts';
import { mcpTool, toolFields, type ToolOutcome, waitingTool } from '../tool.ts';
import { hasEnded, submitAll } from './work.ts';

/** How long operators have for their ballots. The default of a vote, 5 s, is for policies. */
const openMs = 600_000;

const voteSchema = pickFields(voteAnswer, 'state', 'outcome', 'ballots', 'certificate').extend({
  ballots: z.array(z.unknown()).optional(),
  certificate: z.unknown().optional(),
});
const questionSchema = pickFields(taskAnswer, 'state', 'requires', 'result');

/** A vote of the members, or a question to a person in the same form. */
export async function decisionOf(ask: Asker, id: string, waitMs = 0) {
  const query = waitMs === 0 ? {} : { wait: Math.ceil(waitMs) };
  if (/^[\da-f]{64}(\.\d+)?$/.test(id)) {
    const { certificate, ...vote } = await ask.get(voteSchema, `/v1/votes/${id}`, query);
    return { id, ...vote, certificate: certificate === undefined ? undefined : `quorate://votes/${id}` };
  }
  const task = await ask.get(questionSchema, workPath(id), query);
  if (!task.requires.includes('person')) throw new QuorateError(failure('not_found', `${id} is neither a vote nor a question`));
  return { id, state: task.state === 'succeeded' ? 'decided' : hasEnded(task) ? task.state : 'open', outcome: task.result, ballots: [] };
}

function told(decision: Awaited<ReturnType<typeof decisionOf>>): ToolOutcome {
  const { id, state, outcome } = decision;
  const text = `Vote ${id} is ${state}${outcome === undefined ? '' : `: ${JSON.stringify(outcome).replace(/(?<=^.{200}).+/su, '…')}`}.`;
  return { text, data: decision, rest: { call: 'vote with this id' }, next: state === 'open' ? 'vote with this id, later' : undefined };
}

/** Longest wait of one request: it must end within the client's timeout, of which each node gets its share. */
const sliceMs = 1000;

export const askVoteTool = waitingTool({
  name: 'ask_vote',
  description: 'Ask for a decision that is not yours to make: a vote of the operators of the cluster, or a person. Waits for it.',
  effect: 'write',
  input: z.strictObject({
    subject: z.string().min(1).max(256),
    details: z.string().optional(),
    options: z.array(z.string().min(1).max(64)).min(2).max(8).optional().describe('default: approve, reject'),
    by: z.enum(['cluster', 'person']).optional().describe('default: cluster'),
    waitSeconds: toolFields.seconds,
  }),
  ticket: z.string(),
  async run({ subject, details, options = ['approve', 'reject'], by, waitSeconds: seconds }, call) {
    if (by !== 'person') {
      const body = { subject, payload: details, options, timeoutMs: openMs };
      return { ticket: (await call.ask.write(pickFields(voteAnswer, 'id'), 'POST', '/v1/votes', body)).id, seconds };
    }
    const id = `question-${randomUUID().slice(0, 13)}`;
    const payload = { subject, details, options, from: call.agent?.name };
    const [{ code, detail = '' } = {}] = await submitAll([{ id, type: 'question', title: subject, requires: ['person'], payload }], call);
    if (code !== undefined) throw new QuorateError(failure(failureCode(code), detail));
    return { ticket: id, seconds };
  },
  async look(id, { ask }, waitMs) {
    const decision = await decisionOf(ask, id, Math.min(waitMs, sliceMs)).catch(unless('forbidden'));
    if (decision === undefined) return { text: `Vote ${id} is open. Your token may not read its outcome.`, data: { id, state: 'open' } };
    return decision.state === 'open' ? undefined : told(decision);
  },
  nothing: async (id, { ask }) => told(await decisionOf(ask, id)),
});

export const voteTool = mcpTool({
  name: 'vote',
  description: 'Show the state and outcome of a vote or question. Only operators and people can decide it.',
  effect: 'read',
  input: z.strictObject({ id: toolFields.id, part: toolFields.part }),
  run: async ({ id }, { ask }) => ({ ...told(await decisionOf(ask, id)), rest: 'parts' }),
});
