import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Operator } from './operator.ts';

/**
 * Writes through the Service, in turn with the library and with plain HTTP, and repeats nothing. After a lost write, the
 * next one has a wrong version.
 */
const program = `
  const { createClient } = await import('/opt/quorate/dist/src/quorate.js');
  const url = (process.env.CA ? 'https' : 'http') + '://quorate:7401';
  if (process.env.CA) (await import('node:tls')).setDefaultCACertificates([process.env.CA]);
  const token = process.env.TOKEN.trim();
  const client = createClient({ endpoints: [url], token, learnVoters: false });
  const key = crypto.randomUUID();
  const byLibrary = (ifVersion) => client.kv.put(key, '', { ifVersion });
  const byHttp = async (ifVersion) => {
    const init = { method: 'PUT', headers: { authorization: 'Bearer ' + token }, body: JSON.stringify({ value: '', ifVersion }) };
    const response = await fetch(url + '/v1/kv/' + key, init);
    return response.ok ? await response.json() : Promise.reject(await response.text());
  };
  for (let version = 0; ; ) {
    for (const write of [byLibrary, byHttp]) {
      const beganMs = performance.now();
      const outcome = await write(version).then((answer) => ((version = answer.version), 'ok'), String);
      console.log(JSON.stringify({ by: write.name, outcome, ms: performance.now() - beganMs, at: new Date() }));
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }`;

const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'writer' },
  spec: {
    restartPolicy: 'Never',
    shareProcessNamespace: true,
    securityContext: { runAsNonRoot: true, runAsUser: 10_001, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [
      {
        name: 'writer',
        image: 'quorate',
        command: ['node', '--input-type=module', '-e', program],
        env: [
          { name: 'TOKEN', valueFrom: { secretKeyRef: { name: 'quorate', key: 'admin.token' } } },
          { name: 'CA', valueFrom: { secretKeyRef: { name: 'quorate', key: 'ca.pem', optional: true } } },
        ],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
      },
    ],
  },
};

/** Runs the job beside a writer, which must lose no request. Prints its longest wait. */
export async function besideWriter(operator: Operator, job: () => Promise<unknown>): Promise<void> {
  writeFileSync(join(operator.folder, 'writer.json'), JSON.stringify(pod));
  await operator.run('kubectl create -f writer.json');
  await operator.waitFor(`kubectl logs writer | grep '"ok"'`);

  await job();

  // A write that has begun by now must end too.
  const count = await operator.run('kubectl logs writer | wc -l');
  await operator.waitFor(`[ $(kubectl logs writer | wc -l) -gt $((${count} + 1)) ]`);
  const lines = (await operator.run('kubectl logs writer; kubectl delete pod writer >&2')).split('\n');
  const writes = lines.map((line) => JSON.parse(line) as { outcome: string; ms: number });
  process.stdout.write(`      ${writes.length} writes, the slowest in ${Math.round(Math.max(...writes.map(({ ms }) => ms)))} ms\n`);
  expect(writes.filter(({ outcome }) => outcome !== 'ok')).to.deep.equal([]);
}
