import { createClient } from 'quorate';
import { investigate } from './tasks.ts';

const client = createClient();
const { id } = await client.task(investigate).submit({ services: ['cart', 'search', 'mail'] });
for await (const update of client.tasks.follow(id)) {
  if (update.kind === 'output') process.stdout.write(update.text);
  if (update.kind === 'state' && update.state === 'succeeded') console.log(`${update.type} has succeeded`);
}
console.log((await client.task(investigate).result(id)).result);
client.close();
