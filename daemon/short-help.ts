/** The commands that a first week needs, by heading. Each has one line in `quorate --help`. */
const firstCommands: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Run a cluster:': {
    dev: 'try Quorate on a cluster in this folder',
    up: "start this machine's lasting node and its workers",
    down: 'stop them, and keep their data',
    invite: 'print the line with which another machine joins',
    join: 'add this machine to a cluster',
    cluster: 'create the keys and settings of a cluster of servers',
    start: 'run one node in the foreground',
  },
  'Share work:': {
    task: 'submit and follow tasks',
    batch: 'submit a list of tasks, and collect its results',
    agent: 'run workers, and find agents by capability',
    waiting: 'list all that waits for a person',
    approve: 'approve a task that waits for a person',
    land: 'put approved changes on a branch',
  },
  'Agree:': {
    kv: 'read and write replicated keys',
    lock: 'run a command under a lock, or elect a leader',
    vote: 'hold Byzantine fault-tolerant votes, and verify certificates',
    sim: 'simulate a cluster under splits, crashes and liars',
  },
  'See what happens:': {
    status: 'show the members, the leader and their health',
    ui: 'open the dashboard in a browser',
    explain: 'say why a task, an agent or the cluster is in its state',
    doctor: 'check the cluster, and say how to repair it',
  },
};

const section = (heading: string, lines: Readonly<Record<string, string>>): string =>
  [heading, ...Object.entries(lines).map(([name, summary]) => `  ${name.padEnd(9)}${summary}`)].join('\n');

/** The text of `quorate --help`, which fits a screen. `quorate help --all` has every command and option. */
export const shortHelp = (description: string): string =>
  [
    'Usage: quorate [options] [command]',
    description,
    ...Object.entries(firstCommands).map(([heading, lines]) => section(heading, lines)),
    'Begin with `quorate dev up --detach`. `quorate COMMAND --help` explains one\ncommand, and `quorate help --all` lists all commands and their common options.\n',
  ].join('\n\n');
