import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, type Command } from 'commander';
import { lenient } from '../../src/contract/lenient.ts';
import { notifierAnswer } from '../../src/contract/notifier.ts';
import { receiverKinds } from '../../src/state/notifier.ts';
import { durationFrom, durationText } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { factLines } from '../cli/facts.ts';
import { openSession, type Session } from '../cli/session.ts';
import { readDocument } from '../cli/user-file.ts';
import { readWebhookSecret } from '../cli/webhook-secret.ts';

const path = '/v1/notifier';
const statusSchema = lenient(notifierAnswer);
const maxFileBytes = 1024 * 1024;
/** Longer than the leader waits for a receiver. */
const testMs = 30_000;

interface SetFlags {
  readonly secretFile?: string;
  readonly stalledAfter?: number;
  readonly test?: boolean;
}

/** `notify …`. */
export function addNotifyCommands(program: Command, context: Context): void {
  const notify = program.command('notify').description('get one message when a batch has ended or stalled');

  notify
    .command('set')
    .description('name the receiver, for the whole cluster')
    .addArgument(new Argument('<kind>', 'the kind of receiver').choices(receiverKinds))
    .argument('<url>', 'its URL, or @FILE, or - for stdin')
    .option('--secret-file <file>', "the key of a webhook's signature (default: a new one, printed once)")
    .option('--stalled-after <duration>', 'how long a batch must be unable to go on (default: 5m)', durationFrom('1s', '1d'))
    .option('--test', 'send a test message, and exit with 1 unless it is accepted')
    .addHelpText('after', example('quorate notify set ntfy https://ntfy.sh/TOPIC --test'))
    .action((kind: string, url: string, flags: SetFlags, command: Command) => setUp(kind, url, flags, openSession(command, context)));

  notify
    .command('status')
    .description('show the receiver; exit with 1 if the last delivery has failed')
    .addHelpText('after', example('quorate notify status'))
    .action(async (_flags: unknown, command: Command) => {
      const session = openSession(command, context);
      show(await session.http.request('GET', path, { query: { consistency: session.settings.consistency } }), session);
    });

  notify
    .command('off')
    .description('send no more messages, and forget the receiver')
    .addHelpText('after', example('quorate notify off'))
    .action(async (_flags: unknown, command: Command) => {
      const session = openSession(command, context);
      show(await session.http.request('DELETE', path, { isRepeatable: true, idempotencyKey: randomUUID() }), session);
    });
}

async function setUp(kind: string, given: string, { secretFile, stalledAfter, test = false }: SetFlags, session: Session): Promise<void> {
  const { http, context } = session;
  const url = /^(@|-$)/.test(given) ? (await readDocument(given.replace(/^@/, ''), maxFileBytes, context)).text.trim() : given;
  const drawn = kind === 'webhook' && secretFile === undefined ? randomBytes(32).toString('base64') : undefined;
  const secret = secretFile === undefined ? drawn : (await readWebhookSecret(secretFile, '--secret-file')).toString('base64');
  const body = { kind, url, secret, stalledAfterMs: stalledAfter, test };
  let answer = await http.request('PUT', path, { body, isRepeatable: true, idempotencyKey: randomUUID() });
  const isAwaited = (): boolean => test && statusSchema.parse(answer).state === 'untried';
  for (const endMs = performance.now() + testMs; isAwaited() && performance.now() < endMs;) {
    await sleep(200);
    answer = await http.request('GET', path);
  }
  show(answer, session, drawn && `whsec_${drawn}`);
  if (isAwaited()) throw new CliError(exitCodes.error, 'the test message has not been sent yet', 'quorate notify status');
}

function show(answer: unknown, { printer }: Session, secret?: string): void {
  const status = statusSchema.parse(answer);
  const { state, kind, origin, stalledAfterMs, deliveredAt, failure } = status;
  const lines = factLines([
    ['state', state],
    ['receiver', kind && `${kind} at ${origin}`],
    ['stalled after', stalledAfterMs === undefined ? undefined : durationText(stalledAfterMs)],
    ['last delivery', deliveredAt],
    ['secret', secret],
  ]);
  printer.value({ ...status, secret }, () => lines.join('\n'));
  if (secret !== undefined) printer.note('Give the secret to the receiver. It is not shown again.');
  if (failure !== undefined)
    throw new CliError(
      exitCodes.error,
      `${failure}; the leader keeps trying`,
      'check the receiver, or correct its URL with `quorate notify set`',
    );
}
