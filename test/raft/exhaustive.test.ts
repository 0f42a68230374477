import { expect } from 'chai';
import * as fc from 'fast-check';
import { defined } from '../../src/core/assert.ts';
import { Script } from '../support/raft/transcript.ts';
import type { TranscriptNode } from '../support/raft/transcript-node.ts';
import { sayEntries, sayHardState, sayStatus } from '../support/raft/transcript-words.ts';
import { placeOf } from '../../tools/exhaustive/inputs.ts';
import { type Build, openBuild } from '../../tools/exhaustive/open-build.ts';
import { faultOf, sayBounds, sayCounts } from '../../tools/exhaustive/report.ts';
import { type Failure, search } from '../../tools/exhaustive/search.ts';
import { type Situation, situations } from '../../tools/exhaustive/situations.ts';

const named = (start: string): Situation =>
  defined(
    situations.find(({ name }) => name.startsWith(start)),
    `there is the situation "${start}"`,
  );

const sayNode = ({ raft, disk }: TranscriptNode): string =>
  [...sayStatus(raft.status()), sayHardState(disk.hardState), sayEntries(disk.entries)].join('\n');

/** Takes one step for each choice, on nodes of the ordinary build: at most one timeout, one restart and one loss. */
function walk({ preparation }: Situation, choices: readonly number[]): Script {
  const script = new Script();
  for (const command of preparation) script.run(command);
  const inFlight = new Set(script.travelling.map(({ message }) => message));
  const prepared = script.sent.length;
  const used = new Set<string>();
  for (const choice of choices) {
    const copies = script.sent.flatMap(({ from, to, message }, at) => {
      const place = script.sent.slice(0, at + 1).filter((one) => one.from === from && one.to === to).length;
      return at >= prepared || inFlight.has(message) ? [`copy ${placeOf(from) + 1} ${placeOf(to) + 1} ${place}`] : [];
    });
    const events = script.nodes
      .flatMap(({ raft }, at) => [`restart ${at + 1}`, `lose ${at + 1} lost-disk`, ...(raft.role === 'leader' ? [] : [`tick ${at + 1} 2`])])
      .filter((command) => !used.has(command.slice(0, 4)));
    // The newest messages lead furthest, so they get more chances.
    const commands = [...copies, ...copies.slice(-2), ...copies.slice(-2), ...events];
    const command = defined(commands[choice % commands.length], 'a message is in flight');
    used.add(command.slice(0, 4));
    script.run(command);
  }
  return script;
}

describe('raft: the exhaustive check within its small bounds @slow', () => {
  let build: Build;

  before(async () => {
    build = await openBuild();
  });

  for (const situation of situations) {
    it(`finds no violation, and reaches its goals: ${situation.name}`, () => {
      const outcome = search(build, situation, situation.small);

      process.stdout.write(`${sayBounds(situation, situation.small)}\n${sayCounts(outcome)}\n`);
      const fault = faultOf(outcome);
      if (fault !== undefined) expect.fail(`\n${fault}`);
    });
  }

  it('visits no state twice, and every state that the ordinary build reaches by chance', async () => {
    const situation = named('the rejoin entry of n2 is in flight');
    const bounds = { steps: 6, timeouts: 1, crashes: 1, losses: 1 };
    const visited = new Set<string>();
    const said = new Map<number, string>();
    const reached = new Set<string>();

    const { states } = search(build, situation, bounds, {
      onState: (state, graph) => {
        visited.add(JSON.stringify(state));
        for (const node of state.nodes) if (!said.has(node)) said.set(node, sayNode(graph.nodes.nodeIn(node)));
        reached.add(state.nodes.map((node) => said.get(node)).join('\n'));
      },
    });

    expect(visited.size).to.equal(states);
    const walks = fc.array(fc.nat(), { minLength: bounds.steps, maxLength: bounds.steps });
    await fc.assert(
      fc.property(walks, (choices) => reached.has(walk(situation, choices).nodes.map(sayNode).join('\n'))),
      { numRuns: 300 },
    );
  });
});

describe('raft: the exhaustive check with a planted bug @slow', () => {
  /** The bug, a situation that shows it, the rule that it breaks, and the harm that follows. */
  const bugs = [
    ['o9-two-votes-in-a-term', 'a new cluster', 'a second vote in one term', 'election safety'],
    ['a1-commit-earlier-term', 'figure 8', "a commit of an earlier term's entry by counting", 'leader completeness'],
    ['o1-ack-before-durable', 'a new cluster', 'an acknowledgement before the save', 'durability'],
    ['a2-vote-before-durable', 'a new cluster', 'a vote before the save', 'election safety'],
    ['o3-rejoin-votes', 'a committed entry is on the disks', 'a vote after a lost disk', 'leader completeness'],
  ] as const;

  function failureOf(build: Build, situation: Situation, checksRules: boolean): Failure {
    return defined(search(build, situation, situation.small, { checksRules }).failure, 'the search finds the bug');
  }

  for (const [bug, name, rule, harm] of bugs) {
    it(`finds ${rule}, and without that rule a violation of ${harm}`, async () => {
      const build = await openBuild(bug);

      const breach = failureOf(build, named(name), true);
      const damage = failureOf(build, named(name), false);

      expect(breach.violation).to.match(new RegExp(`^${rule}: `));
      expect(damage.violation).to.match(new RegExp(`^${harm}: `));
    });
  }

  it('finds a leader that counts a node for its own rejoin entry', async () => {
    const build = await openBuild('o19-late-answer-believed');

    const { violation } = failureOf(build, named('the rejoin entry of n2 is in flight, and so'), true);

    expect(violation).to.match(/^readmission: /);
  });

  it('prints a shortest trace, as a transcript that ends in the violation', async () => {
    const build = await openBuild('o9-two-votes-in-a-term');
    const situation = named('a new cluster');

    const { steps, transcript } = failureOf(build, situation, false);

    expect(search(build, situation, { ...situation.small, steps: steps - 1 }, { checksRules: false }).failure).to.equal(undefined);
    expect(transcript.match(/is leader in term 1/g)).to.have.length(2);
    expect(build.runTranscript(transcript)).to.equal(transcript);
  });

  it("reports an assertion of Raft's own, with the command that ends in it", async () => {
    const build = await openBuild('a5-commit-beyond-append');

    const { violation, transcript } = failureOf(build, named('figure 8'), false);

    expect(violation).to.include('InvariantError');
    expect(transcript).to.match(/> copy .*\n {2}InvariantError: .*\n$/);
  });
});
