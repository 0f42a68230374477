import { type Command, InvalidArgumentError } from 'commander';
import type { AgentRegistration } from '../../../src/client/types.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { modelCapability } from '../../../src/core/instructions.ts';
import { isObject } from '../../../src/core/object-of.ts';
import { jsonIn } from '../../../src/core/parse-json.ts';
import type { Driver } from '../../../src/executor/drivers/driver.ts';
import type { Prices } from '../../../src/models/bill.ts';
import { ModelDriver } from '../../../src/models/model-driver.ts';
import { isTag } from '../../../src/state/input-rules.ts';
import { usageError } from '../../cli/errors.ts';

export interface ModelFlags {
  readonly model?: string;
  readonly concurrency?: number;
  readonly baseUrl?: string;
  readonly apiKeyEnv?: string;
  readonly price?: Prices;
  readonly params?: Readonly<Record<string, unknown>>;
}

const usualKeyVariable = 'OPENAI_API_KEY';
const manyRequests = 64;

/** For commander: `in=0.15,out=0.6`, or the amounts alone in that order. */
function prices(text: string): Prices {
  const parts = text
    .split(',')
    .map((part) => /^(?:(in|out|cached)(?:put)? *= *)?\$?(\d{1,6}(?:\.\d+)?|\.\d+)$/.exec(part.trim().toLowerCase()));
  const amounts = new Map(parts.map((part, at) => [part === null ? undefined : (part[1] ?? ['in', 'out'][at]), Number(part?.[2])]));
  const [input, output, cached] = ['in', 'out', 'cached'].map((name) => amounts.get(name));
  // `0,15` may be one price with a decimal comma.
  if (input === undefined || output === undefined || amounts.has(undefined) || amounts.size < parts.length || /^0,\d\d+$/.test(text))
    throw new InvalidArgumentError('Expected US dollars per million tokens, such as in=0.15,out=0.60 or in=2,out=8,cached=0.5.');
  return { input, output, cached: cached ?? input };
}

function requestFields(text: string): ModelFlags['params'] {
  const fields = jsonIn(text);
  if (!isObject(fields)) throw new InvalidArgumentError(`Expected a JSON object, such as '{"temperature":0}'.`);
  const reserved = ['model', 'messages', 'response_format', 'stream', 'n'].find((name) => name in fields);
  if (reserved !== undefined) throw new InvalidArgumentError(`The worker decides ${reserved} itself.`);
  return fields;
}

export const withModelFlags = (command: Command): Command =>
  command
    .optionsGroup('A model that answers:')
    .option('--model <name>', 'model to ask; takes the tasks with --prompt, --fields or --schema, or all those of --types or --queues')
    .option('--base-url <url>', 'its OpenAI-compatible server, such as http://127.0.0.1:8080/v1 (default: OPENAI_BASE_URL)')
    .option('--api-key-env <name>', `environment variable that has the key (default ${usualKeyVariable})`)
    .option('--price <prices>', 'US dollars per million tokens, such as in=0.15,out=0.60; budgets in usd need it', prices)
    .option('--params <json>', `further fields of each request, such as '{"max_completion_tokens":4000}'`, requestFields);

/** Undefined without `--model`. @throws CliError for flags that don't fit together. */
export function modelDriverOf(flags: ModelFlags, args: readonly string[], env: Environment): Driver | undefined {
  const { model, baseUrl, apiKeyEnv, price, params } = flags;
  if (model === undefined) {
    if ((baseUrl ?? apiKeyEnv ?? price ?? params) === undefined) return undefined;
    throw usageError('--base-url, --api-key-env, --price and --params need --model');
  }
  if (model.trim() === '') throw usageError('--model is empty', 'name the model as its server does');
  if ('preset' in flags) throw usageError('--model goes with no --preset', `to choose the tool's model, end with: -- --model ${model}`);
  if ('budget' in flags) throw usageError('--budget needs --preset', 'set --price here, and submit with --batch-budget usd=20');
  const other = ['exec', 'worktree', 'stdin', 'stdout'].find((name) => name in flags);
  if (other !== undefined) throw usageError(`--model goes with no --${other}, because it runs no command`);
  if (args.length > 0) throw usageError('--model takes no further arguments', 'put the fields of its requests in --params');
  const keyVariable = apiKeyEnv ?? usualKeyVariable;
  const url = serverUrl(baseUrl ?? env['OPENAI_BASE_URL']);
  const key = env[keyVariable]?.trim() || undefined;
  // The message doesn't repeat the flag's value, which may be the key itself.
  if (key === undefined && apiKeyEnv !== undefined)
    throw usageError('the variable that --api-key-env names is not set', 'export the key, and give the name of its variable without $');
  if (/[^ -~]/.test(key ?? '')) throw usageError(`${keyVariable} has a line break, or a character that is not ASCII`, 'copy the key again');
  return new ModelDriver({ model, baseUrl: url, key, keyVariable, env, prices: price, params, concurrency: flags.concurrency });
}

/**
 * A task takes three commits to begin, and those are slow when hundreds begin each second. So a worker with many
 * requests holds 50 % more tasks, which wait in its driver. Its label tells estimates the number of requests.
 */
export function modelSlotsOf({ model, concurrency = 0 }: ModelFlags): Pick<AgentRegistration, 'concurrency' | 'labels'> {
  if (model === undefined || concurrency < manyRequests) return {};
  return { concurrency: Math.floor(1.5 * concurrency), labels: { requests: `${concurrency}` } };
}

function serverUrl(text = ''): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw usageError('--model needs a --base-url that begins with http:// or https://', 'write for example http://127.0.0.1:8080/v1');
  if (url.username + url.password !== '') throw usageError('--base-url has a user or a password', `put the key in ${usualKeyVariable}`);
  return url;
}

/** `--race` and `--requires` name a worker by its model or its id. `--types` and `--queues` choose its tasks. */
export function modelCapabilitiesOf({
  model,
  id,
  types,
  queues,
}: ModelFlags & { readonly id?: string; readonly types?: unknown; readonly queues?: unknown }): readonly string[] {
  if (model === undefined) return [];
  return [model, id ?? model, ...((types ?? queues) === undefined ? [modelCapability] : [])].filter(isTag);
}
