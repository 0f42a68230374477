import * as z from 'zod';
import { keyAnswer, writtenKeyAnswer } from '../../contract/answers/keys.ts';
import { pageWith, pickFields } from '../../contract/lenient.ts';
import { QuorateError } from '../../core/errors.ts';
import { counted } from '../../core/text.ts';
import { type Asker, hasCode, segment, unless } from '../cluster.ts';
import { mcpTool, toolFields } from '../tool.ts';

const key = z.string().min(1).max(1024);
const noteSchema = pickFields(keyAnswer, 'key', 'value', 'version').transform(({ value, ...note }) => ({ ...note, text: value }));

export const notePath = (name: string): string => `/v1/kv/${segment(name)}`;

export const noteAt = async (ask: Asker, name: string): Promise<z.infer<typeof noteSchema> | undefined> =>
  ask.get(noteSchema, notePath(name)).catch(unless('not_found'));

export const notesTool = mcpTool({
  name: 'notes',
  description: 'Read notes that all agents share: one by key, or those with a prefix.',
  effect: 'read',
  input: z.strictObject({ key: key.optional(), prefix: z.string().max(1024).optional(), limit: toolFields.limit, part: toolFields.part }),
  async run({ key: name, prefix, limit = 20 }, { ask }) {
    if (name !== undefined) {
      const note = await noteAt(ask, name);
      if (note === undefined) return { text: `There is no note ${name}.`, data: { items: [] } };
      return { text: `Note ${name} has version ${note.version}.`, data: { items: [note] }, rest: 'parts' };
    }
    const { items, cursor } = await ask.get(pageWith(noteSchema), '/v1/kv', {
      prefix,
      limit,
    });
    return {
      text: `${counted(items.length, 'note')}.${cursor === undefined ? '' : ' There may be more: narrow the prefix.'}`,
      data: { items },
      rest: 'parts',
    };
  },
});

export const writeNoteTool = mcpTool({
  name: 'write_note',
  description: 'Write a note for all agents. It outlasts your session.',
  effect: 'idempotent',
  input: z.strictObject({
    key,
    text: z.string(),
    ifVersion: z.number().min(0).optional().describe('only if it still has this version; 0: only if absent'),
  }),
  async run({ key: name, text, ifVersion }, { ask }) {
    try {
      const { version } = await ask.write(pickFields(writtenKeyAnswer, 'version'), 'PUT', notePath(name), { value: text, ifVersion });
      return { text: `Note ${name} now has version ${version}.`, data: { key: name, version } };
    } catch (error) {
      if (!hasCode(error, 'version_mismatch')) throw error;
      const note = await noteAt(ask, name).catch(unless('forbidden'));
      throw new QuorateError({ ...error.failure, data: { version: error.failure.data?.['version'], ...note } });
    }
  },
});
