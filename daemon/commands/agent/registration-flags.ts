import { type Command, Option } from 'commander';
import { durationFrom, list, pairs, wholeNumber } from '../../cli/arguments.ts';

export interface RegisterFlags {
  readonly capabilities?: readonly string[];
  readonly swarms?: readonly string[];
  readonly concurrency?: number;
  readonly weight?: number;
  readonly ttl?: number;
  readonly role?: 'primary' | 'backup';
  readonly group?: string;
  readonly account?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

/** Adds the flags that `agent register` and `agent run` share. */
export const withRegistration = (command: Command): Command =>
  command
    .option('--capabilities <names>', 'comma-separated capabilities, which tasks may require', list)
    .option('--swarms <names>', 'comma-separated swarms to join', list)
    .option('--labels <pairs>', 'comma-separated name=value pairs, which `agent query --where` finds', (text, earlier?: object) => ({
      ...earlier,
      ...pairs(text),
    }))
    .option('--account <name>', "any name for the provider's account: if one of its agents meets the usage limit, all rest")
    .option('--weight <n>', 'share of the work under the strategy weighted (default 1)', wholeNumber(1, 1_000_000))
    .option('--ttl <duration>', 'mark the agent down after this long without a heartbeat (default 10s)', durationFrom('1s', '5m'))
    .option('--group <name>', 'group to join; one member at a time holds its seat')
    .addOption(
      new Option('--role <role>', "get tasks only while holding the group's seat, which goes to a primary first").choices([
        'primary',
        'backup',
      ]),
    );
