import { createContext, Script } from 'node:vm';

const scope: { work?: () => void } = createContext({});
const call = new Script('work()');

/**
 * Runs synchronous work without side effects. Returns undefined if that takes more than so much processor time. Only
 * `node:vm` can interrupt a regular expression, and its timeout counts wall-clock time. So on a busy or sleeping
 * machine, the work begins again with more time.
 */
export function withinTime<Value>(limitMs: number, work: () => Value): { readonly value: Value } | undefined {
  let outcome: { readonly value: Value } | undefined;
  scope.work = () => void (outcome = { value: work() });
  for (let timeout = 2 * limitMs; ; timeout *= 2) {
    const before = process.threadCpuUsage();
    try {
      call.runInContext(scope, { timeout });
      return outcome;
    } catch (error) {
      if (Reflect.get(Object(error), 'code') !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
      const { user, system } = process.threadCpuUsage(before);
      if (user + system >= 1000 * limitMs) return undefined;
    }
  }
}
