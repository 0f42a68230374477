import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { FatalTaskError } from '../../../src/client/worker/handler.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { taskId } from '../../../src/core/ids.ts';
import { isTerminal } from '../../../src/tasks/task.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

/** A call of a service. Of the calls under way, that with the lowest rank is answered first. */
interface Call {
  readonly is: 'call';
  readonly rank: number;
  readonly fate: 'works' | 'declines' | 'fails once' | 'is down';
}

const forms = ['all', 'allSettled', 'race', 'any', 'sequence', 'await later', 'catch', 'finally'] as const;
type Code = Call | { readonly is: (typeof forms)[number]; readonly parts: readonly [Code, Code, ...Code[]] };

const calls: fc.Arbitrary<Call> = fc.record({
  is: fc.constant('call'),
  rank: fc.nat(20),
  fate: fc.constantFrom('works', 'works', 'declines', 'fails once', 'is down'),
});

function codeOf(depth: number): fc.Arbitrary<Code> {
  const part = depth === 0 ? calls : fc.oneof(calls, codeOf(depth - 1));
  return fc.record({ is: fc.constantFrom(...forms), parts: fc.oneof(fc.tuple(part, part), fc.tuple(part, part, part)) });
}

class Declined extends FatalTaskError {
  readonly code = 402;
}

/** The world outside. Its answers have the same order in all runs, so that the runs can be compared. */
class Service {
  readonly answered: string[] = [];
  readonly open: { readonly name: string; readonly rank: number; readonly answer: () => void }[] = [];

  async call(name: string, { rank, fate }: Call, attempt: number): Promise<string[]> {
    await new Promise<void>((answer) => this.open.push({ name, rank, answer }));
    this.answered.push(`${name}, attempt ${attempt}`);
    if (fate === 'declines') throw Object.assign(new Declined(name), { name: 'Declined' });
    if (fate === 'is down' || (fate === 'fails once' && attempt === 1)) throw Object.assign(new RangeError(name), { code: attempt });
    return [name];
  }

  answerNext(): void {
    this.open.sort((a, b) => a.rank - b.rank || a.name.localeCompare(b.name));
    this.open.shift()?.answer();
  }
}

const shown = (_: string, value: unknown): unknown =>
  value instanceof Error ? ['name', 'message', 'code', 'errors'].map((field) => Reflect.get(value, field)) : value;

/** Runs the code. Returns its outcome, and the order in which its parts have ended until then. */
async function outcomeOf(whole: Code, step: (name: string, call: Call) => Promise<string[]>): Promise<string> {
  const ended: string[] = [];
  const run = (code: Code, name: string): Promise<unknown> => evaluate(code, name).finally(() => ended.push(name));

  async function evaluate(code: Code, name: string): Promise<unknown> {
    if (code.is === 'call') {
      const value = await step(name, code);
      value.push('changed by the handler');
      return value;
    }
    const begin = (): Promise<unknown>[] => code.parts.map((part, at) => run(part, `${name}.${at}`));
    const first = () => run(code.parts[0], `${name}.0`);
    const second = () => run(code.parts[1], `${name}.1`);
    switch (code.is) {
      case 'all':
        return await Promise.all(begin());
      case 'allSettled':
        return await Promise.allSettled(begin());
      case 'race':
        return await Promise.race(begin());
      case 'any':
        return await Promise.any(begin());
      case 'sequence':
        return [await first(), await second()];
      case 'await later': {
        const early = Promise.allSettled([first()]);
        return [await second(), await early];
      }
      case 'catch':
        try {
          return await first();
        } catch (error) {
          return [error, await second()];
        }
      case 'finally':
        try {
          return await first();
        } finally {
          await second();
        }
    }
  }

  return JSON.stringify([await Promise.allSettled([run(whole, 'call')]), ended], shown);
}

async function asOrdinaryCode(code: Code): Promise<{ readonly outcome: string; readonly answered: readonly string[] }> {
  const service = new Service();
  const running = outcomeOf(code, (name, call) =>
    service
      .call(name, call, 1)
      .catch((error: unknown) => (error instanceof Declined ? Promise.reject(error) : service.call(name, call, 2))),
  );
  for (; ; service.answerNext()) {
    const outcome = await Promise.race([running, nextTurn(undefined)]);
    if (outcome !== undefined) return { outcome, answered: service.answered };
  }
}

/** Runs the code as a handler, whose worker is replaced after the chosen answers. A last sleep replays all steps. */
async function asHandler(code: Code, isResumedAfter: (answers: number) => boolean) {
  const cluster = new MemoryCluster(1);
  const service = new Service();
  const outcomes = new Set<string>();
  const start = async () => {
    const client = cluster.client();
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] }, onError() {} });
    worker.onTask('t', async (_, ctx) => {
      const step = (name: string, call: Call) =>
        ctx.step(name, ({ attempt }) => service.call(name, call, attempt), call.fate === 'works' ? undefined : { attempts: 2, backoff: 0 });
      outcomes.add(await outcomeOf(code, step));
      await ctx.sleep('replay', 0);
    });
    await cluster.outcome(worker.start());
    return client;
  };
  const state = () => cluster.state.tasks.get(taskId('p'))?.state ?? 'pending';
  let client = await start();
  await cluster.outcome(client.tasks.submit({ id: 'p', type: 't', maxAttempts: 100 }));
  await cluster.run(30);
  for (let answers = 1; answers < 200 && !isTerminal(state()); answers++) {
    service.answerNext();
    await cluster.run(5);
    if (outcomes.size > 0 || !isResumedAfter(answers)) continue;
    client.close();
    service.open.length = 0;
    client = await start();
    await cluster.run(30);
  }
  client.close();
  return { state: state(), outcomes: [...outcomes], answered: service.answered };
}

describe('client: a generated handler', () => {
  it('has the outcome and the effects of ordinary code, whether it runs through or is resumed after any step @slow', async () => {
    const property = fc.property(codeOf(2), fc.nat(), async (code, drawn) => {
      const { outcome, answered } = await asOrdinaryCode(code);

      for (const isResumedAfter of [() => false, () => true, (answers: number) => answers === 1 + (drawn % answered.length)]) {
        const run = await asHandler(code, isResumedAfter);

        expect([run.state, run.outcomes]).to.deep.equal(['succeeded', [outcome]]);
        // The losers of races go on beyond the outcome.
        expect(run.answered.slice(0, answered.length)).to.deep.equal(answered);
        expect(run.answered).to.deep.equal([...new Set(run.answered)]);
      }
    });

    await fc.assert(property, { numRuns: Number(process.env['SEEDS'] ?? 100) });
  });
});
