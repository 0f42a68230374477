// An agent's loop with tools, a budget and a question to a person. Start `quorate dev up`, and then:
//
//   node agent-loop.js
//   quorate task submit assist --id trip --payload '"Plan a trip."' --budget usd=0.5
//   quorate waiting    # first its question, then its budget
import { createClient, createWorker } from 'quorate';

/** Stands for a language model: it chooses the next move from the conversation so far. Call your own here. */
async function askModel(messages) {
  const [, cities, city, fare] = messages;
  const moves = [
    { tool: 'search', input: 'warm cities' },
    { question: `Which of these: ${cities}?` },
    { tool: 'fare', input: city },
    { answer: `Go to ${city} for ${fare} euros.` },
  ];
  return { move: moves[messages.length - 1], usd: 0.2 };
}

const tools = {
  search: async () => 'Lisbon, Seville',
  fare: async (city) => 20 * String(city).length,
};

const client = createClient();
const worker = createWorker({ client, agent: { id: 'assistant', capabilities: [] } });

worker.onTask('assist', async ({ payload }, ctx) => {
  // Each run builds the conversation again from the saved steps, which costs nothing.
  const messages = [payload];
  for (let turn = 1; ; turn++) {
    const { answer, question, tool, input } = await ctx.step(`think-${turn}`, async ({ spend }) => {
      const { move, usd } = await askModel(messages);
      spend({ usd });
      return move;
    });
    if (answer !== undefined) return answer;
    if (question === undefined) messages.push(await ctx.step(`${tool}-${turn}`, () => tools[tool](input)));
    else messages.push(await ctx.ask(`question-${turn}`, question));
  }
});

await worker.start();
