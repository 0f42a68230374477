import { type Command, InvalidArgumentError } from 'commander';
import { valuesAnswer } from '../../../src/contract/answers/agents.ts';
import { flawOfValues } from '../../../src/core/agent-values.ts';
import { isTemporaryCode } from '../../../src/core/retry.ts';
import { agentSchema } from '../../cli/answers/agents.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { ApiError } from '../../cli/http.ts';
import { openSession, type Session } from '../../cli/session.ts';

type ValueChange = readonly [name: string, value: string];

interface HeartbeatFlags {
  readonly generation?: number;
  readonly set?: readonly ValueChange[];
}

/** For commander: one value, and those of the same flag before it. */
function valueChange(text: string, earlier: readonly ValueChange[] = []): readonly ValueChange[] {
  const at = text.indexOf('=');
  const changes: readonly ValueChange[] = [...earlier, [text.slice(0, at), text.slice(at + 1)]];
  const flaw = at < 1 ? 'expected NAME=VALUE' : flawOfValues(Object.fromEntries(changes));
  if (flaw !== undefined) throw new InvalidArgumentError(`${flaw.replace(/^./, (first) => first.toUpperCase())}.`);
  return changes;
}

export function addHeartbeat(agent: Command, context: Context): void {
  agent
    .command('heartbeat')
    .description('send a heartbeat for an agent, and publish values of it')
    .argument('<id>')
    .option('--generation <n>', 'generation of its registration (default: the latest)', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('--set <name=value>', 'publish a value by gossip, also without a leader; an empty value removes it (repeatable)', valueChange)
    .addHelpText('after', example('quorate agent heartbeat worker-1 --set gpu=free'))
    .action((id: string, flags: HeartbeatFlags, command: Command) => heartbeat(id, flags, openSession(command, context)));
}

async function heartbeat(id: string, flags: HeartbeatFlags, { http, printer }: Session): Promise<void> {
  const path = `/v1/agents/${encodeURIComponent(id)}`;
  const beat = (generation: number): Promise<unknown> =>
    http.request('POST', `${path}/heartbeat`, { body: { generation }, isRepeatable: true });
  if (flags.set === undefined) {
    const answer = await beat(flags.generation ?? agentSchema.parse(await http.request('GET', path)).generation);
    return printer.value(answer, () => `heartbeat of agent ${id} sent`);
  }
  const body = { generation: flags.generation, values: Object.fromEntries(flags.set) };
  const { generation, values } = valuesAnswer.parse(await http.request('POST', `${path}/values`, { body, isRepeatable: true }));
  // The values have been published, and only the heartbeat needs a leader.
  const answer = await beat(generation).catch((error: unknown) => {
    if (!(error instanceof ApiError) || !isTemporaryCode(error.code, 'outage')) throw error;
    printer.note(`No leader has confirmed the heartbeat: ${error.message}.`);
  });
  const sent = answer === undefined ? `values of agent ${id} published` : `heartbeat of agent ${id} sent, and its values published`;
  return printer.value(Object.assign({}, answer, { values }), () => sent);
}
