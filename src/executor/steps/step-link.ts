import { isUtf8 } from 'node:buffer';
import type { Socket } from 'node:net';
import * as z from 'zod';
import { boundedLines } from '../../client/bounded-lines.ts';

// The messages between `quorate step` and its worker. A connection has one request, and each message is a line of JSON:
//
//     request → [run → printed | failed]… → value | error | forbidden
//
// A request that ends the run gets no answer. The worker ends its process instead.

const name = z.string();
const names = z.array(name).readonly();

/** The worker checks its other fields. */
export const childSchema = z.looseObject({ type: z.string() });
export type ChildBody = z.infer<typeof childSchema>;

const callSchema = z.discriminatedUnion('is', [
  z.object({ is: z.literal('run'), name, attempts: z.number().optional(), backoff: z.number().optional() }),
  z.object({ is: z.literal('on-cancel'), name, task: childSchema.nullable() }),
  z.object({ is: z.literal('sleep'), name, ms: z.number() }),
  z.object({ is: z.literal('wait'), name, signals: names, ms: z.number().optional() }),
  z.object({ is: z.literal('ask'), name, question: z.string() }),
  z.object({ is: z.literal('vote'), name, vote: z.looseObject({ subject: z.string() }) }),
  z.object({ is: z.literal('call'), name, task: childSchema }),
  z.object({ is: z.literal('spawn'), name, tasks: z.array(childSchema), detached: z.boolean() }),
  z.object({ is: z.literal('join'), name, spawns: names, first: z.boolean() }),
  z.object({ is: z.literal('save'), value: z.unknown(), stay: z.boolean() }),
  z.object({ is: z.literal('saved') }),
  z.object({ is: z.literal('spend'), amounts: z.record(z.string(), z.number()) }),
]);
export type StepCall = z.infer<typeof callSchema>;

/** `within` is the key of the step whose command calls. `isBackground` is set for a call with `&`. */
export const stepRequestSchema = z.object({ call: callSchema, within: z.string().optional(), isBackground: z.boolean().optional() });

/** Set if the step's command has read its stdin to the end. */
const hasDrained = z.boolean().optional();

/** The end of a step's command. `exit` is a code, or the name of a signal. */
export const endSchema = z.discriminatedUnion('is', [
  z.object({ is: z.literal('printed'), value: z.unknown(), hasDrained }),
  z.object({ is: z.literal('failed'), exit: z.union([z.number(), z.string()]), isFatal: z.boolean(), hasDrained }),
]);
export type StepEnd = z.infer<typeof endSchema>;

const binarySchema = z.strictObject({ base64: z.string() });

/** Text stays readable in `task steps`. */
export const valueOfStdout = (bytes: Buffer): unknown => (isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') });

/** The reverse. Any other value is from another kind of worker, and becomes JSON. */
export function stdoutOfValue(value: unknown): Buffer {
  const { data } = binarySchema.safeParse(value);
  if (data !== undefined) return Buffer.from(data.base64, 'base64');
  return Buffer.from(typeof value === 'string' ? value : `${JSON.stringify(value)}\n`);
}

export const replySchema = z.discriminatedUnion('is', [
  z.object({ is: z.literal('run'), key: z.string(), attempt: z.number().optional() }),
  z.object({ is: z.literal('value'), value: z.unknown().optional(), hasDrained }),
  z.object({ is: z.enum(['error', 'forbidden']), why: z.string(), hasDrained }),
]);
export type StepReply = z.infer<typeof replySchema>;

/** `quorate step` reads a value of up to 4 MiB, and a byte has up to six characters in JSON. */
const maxLineLength = 6 * 4 * 2 ** 20;
const tooLong = (): Error => new Error(`a line of a step is larger than the limit of ${maxLineLength / 2 ** 20} MiB`);

/** One side of a connection. */
export class StepLink {
  readonly #socket: Socket;
  readonly #lines: AsyncGenerator<string>;

  constructor(socket: Socket) {
    // The next `read` meets the error.
    this.#socket = socket.on('error', () => {});
    this.#lines = boundedLines(socket.setEncoding('utf8'), maxLineLength, tooLong);
  }

  send(message: z.infer<typeof stepRequestSchema> | StepEnd | StepReply): void {
    this.#socket.write(`${JSON.stringify(message)}\n`);
  }

  /** @throws Error if the other side has gone, or sends something else. */
  async read<Message>(schema: z.ZodType<Message>): Promise<Message> {
    const line = await this.#lines.next();
    if (line.done === true || line.value === '') throw new Error('the connection has ended');
    return schema.parse(JSON.parse(line.value));
  }
}
