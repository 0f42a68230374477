import { createClient, createWorker, type QuorateClient } from 'quorate';
import { investigate, readLogs, rollBack } from './tasks.ts';

export async function startPlanner(client: QuorateClient): Promise<void> {
  const worker = createWorker({ client, agent: { id: 'planner', capabilities: [] } });
  worker.onTask(investigate, async ({ payload }, ctx) => {
    const calls = payload.services.map((service) => ctx.call(`logs of ${service}`, readLogs, { service }));
    const findings = await Promise.all(calls);
    const { service } = findings.reduce((worst, finding) => (finding.errors > worst.errors ? finding : worst));
    const question = { kind: 'roll-back', subject: service, payload: { service }, openFor: '1h' };
    const { outcome } = await ctx.vote('roll back?', question);
    if (outcome === 'approve') await ctx.call('roll back', rollBack, { service });
    return { culprit: service, outcome };
  });
  await worker.start();
}

if (import.meta.main) await startPlanner(createClient());
