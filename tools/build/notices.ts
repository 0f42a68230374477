import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';

const manifest = z.object({ name: z.string(), version: z.string(), license: z.string() });
const heading = 'The files in this folder contain code of the packages below.\nApache-2.0: https://www.apache.org/licenses/LICENSE-2.0';

/** The directory of the innermost package that has the file. Undefined for the project's own files. */
const packageOf = (file: string): string | undefined => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];

function noticeOf(directory: string): string {
  const { name, version, license } = manifest.parse(JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')));
  const texts = readdirSync(directory)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .toSorted()
    .map((file) => readFileSync(join(directory, file), 'utf8').trim());
  if (texts.length === 0) texts.push(`The package has no licence file. See https://www.npmjs.com/package/${name}.`);
  return [`${name} ${version} (${license})`, ...texts].join('\n\n');
}

/** The licences of the packages that these inputs of a bundle come from. */
export function noticesOf(inputs: readonly string[]): string {
  const notices = [...new Set(inputs.flatMap((input) => packageOf(input) ?? []))].map(noticeOf).toSorted();
  return `${[heading, ...notices].join(`\n\n${'-'.repeat(80)}\n\n`)}\n`;
}
