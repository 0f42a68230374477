import { element, escape } from '../../../sim/picture/markup.ts';
import { isFailure, type RunResult } from '../../../sim/run.ts';

/** Formats runs as a JUnit report, with a test case for each. `describe` returns the text of a failure. */
export function junitOf(results: readonly RunResult[], describe: (result: RunResult) => string): string {
  const cases = results.map((result) => {
    const { scenario, seed, verdict, violation = '', wallMs = 0 } = result;
    const [message = ''] = violation.split('\n');
    const failure = isFailure(verdict) ? element('failure', { type: verdict, message }, escape(describe(result))) : '';
    return `${element('testcase', { classname: scenario, name: `seed ${seed}`, time: wallMs / 1000 }, failure)}\n`;
  });
  const failures = results.filter(({ verdict }) => isFailure(verdict)).length;
  const time = results.reduce((sum, { wallMs = 0 }) => sum + wallMs, 0) / 1000;
  const suite = element('testsuite', { name: 'quorate sim', tests: results.length, failures, errors: 0, time }, `\n${cases.join('')}`);
  return `<?xml version="1.0" encoding="UTF-8"?>\n${element('testsuites', {}, suite)}\n`;
}
