import type { Command } from 'commander';
import * as z from 'zod';
import { routesAnswer, routeTestAnswer } from '../../src/contract/answers/routes.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { counted } from '../../src/core/text.ts';
import { pairs, wholeNumber } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { readList } from '../cli/document.ts';
import { CliError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { ApiError } from '../cli/http.ts';
import { openSession } from '../cli/session.ts';

const ruleSchema = pickFields(routesAnswer.shape.rules.element, 'id', 'when', 'to', 'by');
const routesSchema = pickFields(routesAnswer, 'rules', 'version').extend({ rules: z.array(ruleSchema) });
const decisionSchema = pickFields(routeTestAnswer, 'queue', 'rule');

const ruleList = { field: 'rules', mark: 'to', example: '{"id":"gpu","when":{"type":"render"},"to":"gpu"}' };

function ruleRow({ id, when, to, by }: z.infer<typeof ruleSchema>): readonly string[] {
  const conditions = Object.entries(when).map(([name, is]) => (typeof is === 'string' ? `${name}=${is}` : `${name}=~${is.re}`));
  const targets = typeof to === 'string' ? to : to.map(({ queue, weight }) => `${queue} (${weight})`).join(', ');
  return [id, conditions.join(' and ') || 'always', by === undefined ? targets : `${targets}, by ${by}`];
}

/** `route list`, `set`, `test`. */
export function addRouteCommands(program: Command, context: Context): void {
  const route = program.command('route').description('rules that choose the queue of a task');
  route
    .command('list')
    .description('list the rules in their order; `route set` takes the output of -o json')
    .addHelpText('after', example('quorate route list'))
    .action(async (_flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/routes', { query: { consistency: settings.consistency } });
      const { rules, version } = routesSchema.parse(answer);
      printer.rows(answer, rules, ['RULE', 'WHEN', 'TO'], ruleRow);
      if (printer.format === 'table') printer.note(`Version ${version}. Tasks that no rule fits go to the queue default.`);
    });
  route
    .command('set')
    .description('replace all rules')
    .argument('<file>', 'YAML or JSON: a list of rules, or an object with them as `rules`; - for stdin')
    .option('--if-version <n>', 'only if the rules still have this version', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .addHelpText('after', example(`echo '[{"id": "acme", "when": {"tenant": "acme"}, "to": "research"}]' | quorate route set -`))
    .action(async (file: string, { ifVersion }: { readonly ifVersion?: number }, command: Command) => {
      const { http, printer } = openSession(command, context);
      const body = { rules: (await readList(file, ruleList, context)).map(({ value }) => value), ifVersion };
      const answer = await http.request('PUT', '/v1/routes', { body }).catch((error: unknown) => {
        if (!(error instanceof ApiError) || error.code !== 'version_mismatch') throw error;
        throw new CliError(error.exitCode, error.message, 'read them again with `quorate route list`');
      });
      const { rules, version } = routesSchema.parse(answer);
      printer.value(answer, () => `${counted(rules.length, 'rule')} set, version ${version}`);
    });
  route
    .command('test')
    .description('show the queue that a task would get, without submitting one')
    .option('--labels <pairs>', 'comma-separated name=value pairs', pairs)
    .option('--type <type>', 'type of the task')
    .option('--swarm <swarm>', 'its swarm')
    .option('--key <key>', 'its key, which chooses among several targets')
    .option('--id <id>', 'its id, which chooses among them otherwise')
    .addHelpText('after', example('quorate route test --labels tenant=acme --type render'))
    .action(async (body: object, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const query = { consistency: settings.consistency };
      const answer = await http.request('POST', '/v1/routes/test', { body, query, isRepeatable: true });
      const { queue, rule } = decisionSchema.parse(answer);
      printer.value(answer, () => `queue ${queue}, ${rule === null ? 'because no rule fits' : `by the rule ${rule}`}`);
    });
}
