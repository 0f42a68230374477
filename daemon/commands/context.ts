import { resolve } from 'node:path';
import type { Command } from 'commander';
import { devName, endpointsIn, type KnownCluster } from '../../src/client/contexts/contexts-file.ts';
import { messageOf } from '../../src/core/errors.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { clusterNamed, forgetVoters, readClusters, removeCluster, writeClusters } from '../cli/known-clusters.ts';
import { printerOf } from '../cli/session.ts';
import { checkedEndpoint, type GlobalFlags } from '../cli/settings.ts';

interface AddFlags extends GlobalFlags {
  readonly tokenFile?: string;
  readonly genesis?: string;
  readonly clientCert?: string;
  readonly clientKey?: string;
}

/** `context add`, `use`, `list`, `remove`: named clusters. */
export function addContextCommands(program: Command, context: Context): void {
  const { env } = context;
  const contexts = program.command('context').description('named clusters');

  addStoring(contexts, context);

  contexts
    .command('use')
    .description('make a named cluster the default')
    .argument('<name>', `${devName} is the cluster of \`dev up\` in the working directory`)
    .addHelpText('after', example('quorate context use prod'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const known = readClusters(env);
      clusterNamed(name, known);
      await writeClusters(env, { ...known, current: name });
      printerOf(command, context).value({ current: name }, () => `commands ask ${name} by default`);
    });

  contexts
    .command('list')
    .description('list named clusters; * marks the default')
    .addHelpText('after', example('quorate context list'))
    .action((_flags: unknown, command: Command) => {
      const { current, clusters } = readClusters(env);
      const dev: KnownCluster = { endpoints: [] };
      const items = Object.entries({ [devName]: dev, ...clusters }).map(([name, one]) => ({ name, isCurrent: name === current, ...one }));
      printerOf(command, context).rows({ items }, items, ['', 'NAME', 'ENDPOINTS', 'GENESIS', 'TOKEN FILE', 'CA'], (one) => [
        one.isCurrent ? '*' : '',
        one.name,
        one.endpoints.join(',') || 'those of `dev up` in the working directory',
        one.genesis ?? '-',
        one.tokenFile ?? '-',
        one.ca ?? '-',
      ]);
    });

  contexts
    .command('remove')
    .description('remove a name; the cluster itself is not changed')
    .argument('<name>')
    .addHelpText('after', example('quorate context remove prod'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const known = readClusters(env);
      if (clusterNamed(name, known) === undefined) throw usageError(`${devName} can't be removed`);
      await removeCluster(name, known, env);
      printerOf(command, context).value({ removed: name }, () => `${name} is removed`);
    });
}

function addStoring(contexts: Command, context: Context): void {
  const { env } = context;
  contexts
    .command('add')
    .description('store a cluster under a name, with its --endpoints and --ca, or change it')
    .argument('<name>')
    .option(
      '--genesis <file>',
      "the cluster's genesis.json; `vote verify` checks certificates with it. Its members are the default --endpoints",
    )
    .option('--token-file <file>', 'file with a token of the cluster')
    .option('--client-cert <file>', "the client's certificate (PEM), for nodes that ask for one")
    .option('--client-key <file>', 'the key of --client-cert')
    .addHelpText('after', example('quorate context add prod --endpoints http://10.0.0.1:7401,http://10.0.0.2:7401 --genesis genesis.json'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      if (name === devName) throw usageError(`${devName} is the cluster of \`dev up\` in the working directory`, 'choose another name');
      const known = readClusters(env);
      const cluster = clusterOf(command.optsWithGlobals<AddFlags>());
      await writeClusters(env, { ...known, clusters: { ...known.clusters, [name]: cluster } });
      await forgetVoters(name, env);
      printerOf(command, context).value(
        { name, ...cluster },
        () => `${name} is stored; \`quorate context use ${name}\` makes it the default`,
      );
    });
}

/** @throws CliError if the flags name no nodes. */
function clusterOf({ endpoints, genesis, tokenFile, ca, clientCert: cert, clientKey: key }: AddFlags): KnownCluster {
  const paths = Object.entries({ genesis, tokenFile, ca, cert, key });
  const files = Object.fromEntries(paths.flatMap(([field, path]) => (path ? [[field, resolve(path)]] : [])));
  if (endpoints !== undefined) return { endpoints: endpoints.split(',').map((text) => checkedEndpoint(text, '--endpoints')), ...files };
  if (genesis === undefined) throw usageError('no nodes are given', 'set --endpoints or --genesis');
  try {
    return { endpoints: endpointsIn(genesis), ...files };
  } catch (error) {
    throw usageError(
      `${genesis} is not a genesis: ${messageOf(error)}`,
      'name the genesis.json of the cluster, or its nodes with --endpoints',
    );
  }
}
