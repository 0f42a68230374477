import type { Command } from 'commander';
import { broadcastAnswer, swarmsAnswer } from '../../src/contract/answers/swarms.ts';
import { itemOf, pageWith, pickFields } from '../../src/contract/lenient.ts';
import { counted } from '../../src/core/text.ts';
import { type PageFlags, withPages } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { example } from '../cli/example.ts';
import { wordsOf } from '../cli/payload.ts';
import { readRegistry } from '../cli/registry-reads.ts';
import { openSession } from '../cli/session.ts';
import { type AgentFilter, listAgents, withAgentFilter } from './agent/agent.ts';
import { drain, withinFlag } from './agent/drain.ts';
import { addMessageCommand } from './agent/messages.ts';

const swarmsSchema = pageWith(pickFields(itemOf(swarmsAnswer), 'name', 'agents', 'up'));
const deliverySchema = pickFields(broadcastAnswer, 'delivered', 'reachable');

/** `swarm list`, `members`, `broadcast`, `message`, `drain`. */
export function addSwarmCommands(program: Command, context: Context): void {
  const swarm = program.command('swarm').description('named sets of agents');
  withPages(swarm.command('list'))
    .description('list swarms')
    .addHelpText('after', example('quorate swarm list'))
    .action((flags: PageFlags, command: Command) =>
      readRegistry(openSession(command, context), async ({ http, printer, settings }) => {
        const answer = await http.request('GET', '/v1/swarms', { query: { ...flags, consistency: settings.consistency } });
        const { items, cursor } = swarmsSchema.parse(answer);
        printer.rows(answer, items, ['SWARM', 'AGENTS', 'UP'], ({ name, agents, up }) => [name, String(agents), String(up)]);
        printer.more(cursor);
      }),
    );
  withAgentFilter(swarm.command('members').description('list the agents of a swarm').argument('<swarm>'))
    .addHelpText('after', example('quorate swarm members crawlers --status available'))
    .action(async (name: string, filter: AgentFilter, command: Command) =>
      listAgents(openSession(command, context), { ...filter, swarm: name }),
    );
  swarm
    .command('broadcast')
    .description('send a message to the agents of a swarm, best effort')
    .argument('<swarm>')
    .argument('<message>', 'text or JSON, @file, or - for stdin')
    .addHelpText('after', example(`quorate swarm broadcast crawlers '{"pause":true}'`))
    .action(async (name: string, message: string, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      const body = { message: await wordsOf(message, context) };
      const answer = await http.request('POST', `/v1/swarms/${encodeURIComponent(name)}/broadcast`, { body });
      const { delivered, reachable } = deliverySchema.parse(answer);
      printer.value(answer, () => `delivered to ${delivered} of ${reachable} reachable agents`);
      if (reachable === 0)
        printer.note('No agent of the swarm listens: that needs `onCommands`. `quorate swarm message` waits until it is read');
    });
  addMessageCommand(swarm, context, 'swarm', "quorate swarm message crawlers 'the API has a new limit'");
  swarm
    .command('drain')
    .description('assign no more tasks to the agents of a swarm until they register again')
    .argument('<swarm>')
    .option(...withinFlag)
    .addHelpText('after', example('quorate swarm drain crawlers --within 5m'))
    .action(async (name: string, { within: withinMs }: { readonly within?: number }, command: Command) => {
      const text = (agents: readonly string[]): string => `draining ${counted(agents.length, 'agent')} of the swarm ${name}`;
      await drain({ path: `/v1/swarms/${encodeURIComponent(name)}/drain`, body: { withinMs }, text }, openSession(command, context));
    });
}
