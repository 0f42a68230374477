import { isAscii, isUtf8 } from 'node:buffer';
import { statSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { schemaOfFields } from '../../../src/contract/answer-fields.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { maxPromptLength } from '../../../src/core/instructions.ts';
import { isObject } from '../../../src/core/object-of.ts';
import { usageError } from '../../cli/errors.ts';
import { jsonOf } from '../../cli/payload.ts';
import { markedTextIn, maxValueBytes, pathIn, type Reader, textIn, userFile, withPlainLines } from '../../cli/user-file.ts';

export interface PromptFlags {
  readonly prompt?: string | undefined;
  readonly fields?: string | undefined;
  readonly schema?: string | undefined;
}

export const withPromptFlags = (command: Command): Command =>
  command
    .optionsGroup('What a model or a coding agent is asked:')
    .option('--prompt <text>', 'a text, a file, or - for stdin; {{Name}} stands for the cell of that column')
    .option('--fields <list>', "fields of the answer, such as 'score: int, risk: low|high, why: text'; also number, bool and date")
    .addOption(new Option('--schema <json>', 'JSON Schema of the answer, as a text or a file').conflicts('fields'));

/** The fields `prompt` and `answerSchema` of a task. @throws CliError */
export async function instructionFieldsOf({ prompt, fields, schema }: PromptFlags, reader: Reader): Promise<object> {
  return {
    ...(prompt !== undefined && { prompt: await promptIn(prompt, reader) }),
    ...(fields !== undefined && { answerSchema: schemaOfFlag(fields) }),
    ...(schema !== undefined && { answerSchema: await schemaIn(schema, reader) }),
  };
}

function isFile(path: string): boolean {
  try {
    return !statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** A mistyped name of a file must not become the prompt of every row. */
const looksLikePath = (text: string): boolean =>
  !text.includes('{{') && /^(-$|@|\.{0,2}\/\S*$|\.{1,2}\/|[\w~.-]+\/[\w./-]*$|\S+\.[a-z][a-z\d]{0,7}$)/i.test(text);

/** `--encoding` is usually meant for the list beside this file, and must not garble a prompt that is UTF-8. */
async function textAt(argument: string, reader: Reader): Promise<string> {
  const file = await userFile(pathIn(argument), maxValueBytes, reader);
  const text = isUtf8(file.bytes) && !isAscii(file.bytes) ? markedTextIn(file) : textIn(file, reader);
  return withPlainLines(text).replace(/\n+$/, '');
}

async function promptIn(argument: string, reader: Reader): Promise<string> {
  const prompt = looksLikePath(argument) || isFile(argument) ? await textAt(argument, reader) : argument;
  if (prompt.trim() === '') throw usageError('the prompt is empty');
  if (prompt.startsWith('{\\rtf')) throw usageError(`${argument} is rich text (RTF)`, 'save it as plain text');
  if (prompt.length > maxPromptLength) throw usageError(`the prompt has ${prompt.length} characters; the limit is ${maxPromptLength}`);
  return prompt;
}

function schemaOfFlag(fields: string): object {
  try {
    return schemaOfFields(fields);
  } catch (error) {
    throw usageError(`--fields: ${messageOf(error)}`);
  }
}

async function schemaIn(argument: string, reader: Reader): Promise<object> {
  const given = jsonOf(/^\s*[[{]/.test(argument) ? argument : await textAt(argument, reader), '--schema');
  const next = `write for example {"type":"object","properties":{"score":{"type":"integer"}}}, or use --fields 'score: int'`;
  if (!isObject(given)) throw usageError('--schema is no JSON object', next);
  // OpenAI's examples wrap a schema with its name.
  const inner = isObject(given['schema']) ? given['schema'] : given;
  // Without a type, any text or number would pass a schema that has only properties.
  const schema = 'properties' in inner ? { type: 'object', ...inner } : inner;
  const { loadCheck } = await import('../../../src/executor/checked-answer.ts');
  await loadCheck(schema).catch((error: unknown) => {
    throw usageError(messageOf(error), next);
  });
  return schema;
}
