import * as z from 'zod';
import { sentAnswer } from '../../contract/answers/messages.ts';
import { reservationAnswer, reservedAnswer } from '../../contract/answers/reservations.ts';
import { taskChangeAnswer } from '../../contract/answers/tasks.ts';
import { pickFields } from '../../contract/lenient.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { counted } from '../../core/text.ts';
import { segment, unless } from '../cluster.ts';
import { agentPath, workPath } from '../standing.ts';
import { mcpTool, toolFields } from '../tool.ts';

const { id } = toolFields;
const sentSchema = pickFields(sentAnswer, 'number', 'recipients', 'full');

export const sayTool = mcpTool({
  name: 'say',
  description: "Send a message to a colleague or a swarm. It waits until it is read. Inform, don't ask.",
  effect: 'write',
  needsAgent: true,
  input: z.strictObject({
    to: id.describe('an agent or a swarm'),
    text: z.string().min(1),
    work: id.optional(),
    signal: id.optional().describe('then `to` is work'),
  }),
  async run({ to, text, work, signal }, call) {
    if (signal !== undefined) {
      const { state } = await call.ask.write(pickFields(taskChangeAnswer, 'state'), 'POST', `${workPath(to)}/signals/${segment(signal)}`, {
        value: text,
      });
      return { text: `Work ${to} has the signal ${signal}, and is ${state}.`, data: { state } };
    }
    const { name, swarms } = call.joined();
    const send = (path: string) => call.ask.write(sentSchema, 'POST', `${path}/messages`, { text, from: name, task: work });
    const sent =
      (swarms.includes(to) ? undefined : await send(agentPath(to)).catch(unless('unknown_agent'))) ??
      (await send(`/v1/swarms/${segment(to)}`).catch(unless('not_found')));
    if (sent === undefined || (sent.recipients.length === 0 && !swarms.includes(to)))
      throw new QuorateError(failure('not_found', `no agent has the name ${to}, and no colleague is in such a swarm`));
    const { number, recipients, full } = sent;
    const missed = full === undefined ? '' : ` It did not reach ${counted(full.length, 'colleague')} with a full inbox.`;
    return {
      text: `Message ${number} waits for ${counted(recipients.length, 'colleague')}.${missed}`,
      data: { number, willBeReadBy: recipients, notReached: full },
    };
  },
});

const grantedSchema = z.array(pickFields(reservationAnswer, 'id', 'path', 'fence', 'until'));
const reservedSchema = z.object({
  granted: grantedSchema,
  held: z.array(pickFields(reservedAnswer.shape.held.element, 'path', 'by').loose()),
});

/** Models name files like this. Paths are compared as text, so it misses the same file in another checkout. */
const isAbsolute = (path: string): boolean => /^(?:~|[a-z]:)?[/\\]/i.test(path);

/** Limit of the remaining reservations that a release names. */
const maxKept = 5;

/** Equal for all spellings of one pattern, such as `./lib/` and `lib`. */
const plainPath = (path: string): string =>
  path
    .split(/[/\\]/)
    .filter((part) => part !== '' && part !== '.')
    .join('/') || '.';

export const reserveTool = mcpTool({
  name: 'reserve',
  description: 'Reserve files before you edit them, so that colleagues keep off. Again: renews. Tells you who has them.',
  effect: 'idempotent',
  needsAgent: true,
  input: z.strictObject({
    paths: z.array(z.string().min(1).max(1024)).min(1).max(50).describe('relative globs, like src/api/**'),
    minutes: z.number().positive().max(240).optional().describe('default 60'),
    shared: z.boolean().optional(),
    release: z.boolean().optional(),
    why: z.string().max(256).optional(),
  }),
  async run({ paths, minutes = 60, shared, release, why }, call) {
    const { ask } = call;
    const { name: agent, generation, index } = call.joined();
    // The cluster renews a pattern only in the same spelling.
    const named = new Set(paths.map(plainPath));
    const body = { agent, generation, paths: [...named], ttlMs: Math.ceil(minutes * 60_000), shared, why };
    const take = (changes = {}) => ask.write(reservedSchema, 'POST', '/v1/reservations', { ...body, ...changes });
    if (release === true) {
      const listed = await ask
        .get(z.object({ items: grantedSchema }), '/v1/reservations', { agent, limit: 1000 })
        .catch(unless('forbidden'));
      // A token that may not read learns the ids by a renewal. A pattern that a colleague shares renews only as shared.
      const renewal = listed === undefined ? await take() : { granted: listed.items, held: [] };
      const refused = renewal.held.map(({ path }) => path);
      const all = [...renewal.granted, ...(refused.length === 0 ? [] : (await take({ paths: refused, shared: true })).granted)];
      const own = all.filter(({ path }) => named.has(plainPath(path)));
      await Promise.all(own.map((each) => ask.send(z.unknown(), 'DELETE', `/v1/reservations/${each.id}`).catch(unless('not_found'))));
      const kept = all.filter((each) => !own.includes(each)).map(({ path }) => path);
      const rest = kept.length === 0 ? '' : ` You still have ${kept.slice(0, maxKept).join(', ')}${kept.length > maxKept ? ', …' : ''}.`;
      // The renewal also grants a file of a wider pattern, which then counts as released.
      const warning = listed === undefined ? ' If you have a wider pattern, it stays reserved until you release that.' : '';
      return {
        text: `Released ${counted(own.length, 'path')}.${rest}${warning}`,
        data: { granted: [], held: [], released: own.map(({ path }) => path) },
      };
    }
    const absolute = paths.find(isAbsolute);
    if (absolute !== undefined)
      throw new QuorateError(failure('invalid_argument', `${absolute} is absolute; give it from the project's root`));
    const { granted, held } = await take();
    // From before the refusal, so that a wait misses no release after it.
    const cursor = held.length === 0 ? undefined : `${index}.${Date.now()}`;
    const taken = held.map(({ path, by }) => `${path} (${by} has it)`).join(', ');
    return {
      text: `Reserved ${counted(granted.length, 'path')}.${held.length === 0 ? '' : ` Don't edit ${taken}.`}`,
      data: { granted: granted.map(({ path, fence, until }) => ({ path, fence, until })), held, cursor },
      next: held.length === 0 ? 'edit, then reserve with release' : 'edit other files, or wait for a reservation with this cursor',
    };
  },
});
