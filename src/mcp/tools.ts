import * as z from 'zod';
import { failure, QuorateError } from '../core/errors.ts';
import { maxToolIds, type McpTool, toolFields } from './tool.ts';
import { colleaguesTool, joinTool } from './tools/agents.ts';
import { finishTool, reportTool, takeWorkTool } from './tools/holding.ts';
import { notesTool, writeNoteTool } from './tools/notes.ts';
import { eraseWorkTool } from './tools/past-work.ts';
import { reserveTool, sayTool } from './tools/together.ts';
import { askVoteTool, voteTool } from './tools/votes.ts';
import { waitTool } from './tools/wait.ts';
import { submitWorkTool, workTool } from './tools/work.ts';

/** The order is fixed, because clients cache their prompts. */
export const mcpTools: readonly McpTool[] = [
  joinTool,
  colleaguesTool,
  takeWorkTool,
  reportTool,
  finishTool,
  submitWorkTool,
  workTool,
  waitTool,
  sayTool,
  notesTool,
  writeNoteTool,
  reserveTool,
  askVoteTool,
  voteTool,
];

/** A model gets a tool that destroys data only if its user names it. */
const nameable: readonly McpTool[] = [...mcpTools, eraseWorkTool];

const core: readonly McpTool[] = [joinTool, takeWorkTool, reportTool, finishTool, waitTool];

/** The tools of a comma-separated list of `all`, `core` and names. @throws QuorateError for an unknown name. */
export function toolsNamed(list = 'all'): readonly McpTool[] {
  const chosen = list.split(',').flatMap((word) => {
    const found = word === 'all' ? mcpTools : word === 'core' ? core : nameable.filter(({ name }) => name === word.trim());
    if (found.length > 0) return found;
    const known = ['all', 'core', ...nameable.map(({ name }) => name)].join(', ');
    throw new QuorateError(failure('invalid_argument', `there is no tool ${JSON.stringify(word)}; choose from ${known}`));
  });
  return nameable.filter((each) => chosen.includes(each));
}

const schemas = new Map<McpTool, z.core.JSONSchema.BaseSchema>();

/** A tool as `tools/list` shows it. */
export function toolView(each: McpTool, usesHandles: boolean): Readonly<Record<string, unknown>> {
  const { name, description, effect, needsAgent } = each;
  const schema = schemas.getOrInsertComputed(each, () =>
    z.toJSONSchema(each.input, { io: 'input', override: ({ jsonSchema }) => shorten(jsonSchema) }),
  );
  const hasMe = usesHandles && each !== joinTool;
  const required = [...(schema.required ?? []), ...(hasMe && needsAgent === true ? ['me'] : [])];
  const properties = { ...schema.properties, ...(hasMe ? { me: { type: 'string' } } : {}) };
  return {
    name,
    description,
    inputSchema: { type: 'object', ...(required.length === 0 ? {} : { required }), properties },
    annotations: {
      readOnlyHint: effect === 'read',
      destructiveHint: effect === 'destructive',
      idempotentHint: effect !== 'write',
      openWorldHint: false,
    },
  };
}

/** Drops what tells a model nothing, because every session pays for the list. */
function shorten(schema: z.core.JSONSchema.BaseSchema): void {
  delete schema.minLength;
  if (schema.maxLength === toolFields.id.maxLength) delete schema.maxLength;
  if (schema.minItems === 1) delete schema.minItems;
  if (schema.maxItems === maxToolIds) delete schema.maxItems;
  delete schema.pattern;
  delete schema.propertyNames;
  // Neither `false` nor the schema of any value has a key.
  if (Object.keys(schema.additionalProperties ?? {}).length === 0) delete schema.additionalProperties;
}
