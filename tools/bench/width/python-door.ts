import { fileURLToPath } from 'node:url';
import { byWorker, cronOf, type Door, type DoorSetting, features, idOf, type Job } from './features.ts';
import { LineProcess } from './line-process.ts';

const pathTo = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));

/** Hands each run to `python_door.py`. */
export async function pythonDoor(setting: DoorSetting): Promise<Door> {
  const args = ['-B', '-X', 'utf8', pathTo('tools/bench/width/python_door.py'), setting.door, setting.genesis];
  const python = new LineProcess(process.env['PYTHON'] ?? 'python3', args, setting, { PYTHONPATH: pathTo('sdk') });
  await python.line();
  const runOf = (feature: string) => async (job: Job) => {
    const items = job.texts.map((text, at) => ({ id: idOf(job, at), text, cron: cronOf(idOf(job, at)) }));
    return JSON.parse(await python.ask({ feature, name: job.name, items }));
  };
  return {
    runs: { ...Object.fromEntries(Object.keys(features).map((feature) => [feature, runOf(feature)])), ...byWorker },
    [Symbol.asyncDispose]: () => python.end(),
  };
}
