// `npm run test:guards [-- WORDS]`: takes each guard of landings out of the compiled code, and expects the seeded
// worlds of `properties.test.ts` to fail. A hook of the module loader makes the edit, so no file changes.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** `plot` has words of the world that notices the loss. It only saves time. */
type Guard = readonly [name: string, file: string, text: string, replacement: string, plot: string];

const shown = 'coding/landing/shown-change';
const gate = 'coding/landing/gate';
const presence = 'coding/landing/presence';
const holder = 'api/coding/landings/holder';

const guards: readonly Guard[] = [
  ['the diff is computed again', shown, '!isSameOrAbsent(patch, diff.patch)', 'false', 'forged files'],
  ['a missing diff must be too large', shown, 'shown === real', 'true', 'forged files'],
  ['the base is the only parent', shown, 'parents.join() !== base', 'false', 'forged files'],
  ['the size is computed again', shown, '!isSameSize(shown,', 'false && (', 'forged files'],
  ['a resolution is computed again', shown, 'isSameOrAbsent(patch, real.patch)', 'true', 'forged resolutions'],
  ['the change before a resolution is verified', shown, 'await this.verified(before, hasLanded)', 'before', 'gives changes back'],
  ['a pruned change is rebuilt', shown, 'hasLanded ? await', 'false ? await', 'its pruning'],
  ["a resolution's base is in the target", gate, 'await this.#hasFilesOf(base, tip)', 'true', 'forged resolutions'],
  ['a change stays in its repository', gate, '!isSamePlace(', 'false && (', 'forged files'],
  ['a message is made inert', gate, 'inertMessage(task, written)', 'written', 'forged files'],
  ['the approval is asked for before the push', gate, 'await this.#link.confirmed(item)', 'item', 'during the check'],
  [
    'the check decides',
    'coding/landing/merge-queue',
    'await repeatedCheck(parts, execution, candidate.commit, tip)',
    '{}',
    'fails the check',
  ],
  [
    'a push expects the tip',
    'coding/git/remote',
    'this.push(commit, ref, `--force',
    'this.push(commit, ref) ?? (`--force',
    'before a push',
  ],
  ['a trailer is compared with its commit', presence, 'copy === change.id', 'true', 'false trailer'],
  ['a noted commit is compared with the change', presence, 'await addsNothing(repository, change, noted.commit)', 'true', 'reports merges'],
  ['a revert is noticed', presence, 'await isUndone(repository, change, commit, tip)', 'false', 'its pruning'],
  [
    'notes are reconciled at the end',
    'coding/landing/landing-task',
    'const items = await reconciler.run(',
    'const items = (',
    'between two',
  ],
  ['a push without a note is looked for', 'coding/landing/note-reconciler', 'item.mayBePushed === true', 'false', 'just after the push'],
  ["Quorate's branch loses dropped commits", 'coding/landing/own-target', 'landed.length < ahead.length', 'false', 'person drops'],
  ['a dropped change returns as a copy', 'coding/landing/merge-queue', 'await target.takes(change.commit)', 'true', 'person drops'],
  ['a join passes the check', 'coding/landing/own-target', 'await this.#check(commit, users)', 'undefined', 'removes what'],
  ['a landing fails on a red join', 'coding/landing/landing-task', 'target.refusal !== undefined', 'false', 'removes what'],
  ['dropped edits are noticed', 'coding/change/resolution', 'dropped.length || undefined', 'undefined', 'take sides'],
  ['text is shown as text', 'coding/git/diff', 'await hiddenTextIn(git, sections)', '[]', 'forged files'],
  ['an empty change passes its predecessors on', 'api/coding/landings/items', 'predecessors.add(earlier)', '', 'an empty one'],
  ['a holder names only a branch', holder, '!isBranchName(ownBranch)', 'false', 'an empty one'],
  ['a repeated landing asks a worker', 'api/coding/landings/starting', '!isRepeat ||', '!isRepeat || false &&', 'its pruning'],
  ['only a review makes a revision', 'api/coding/changes/find-change', 'at < 0', 'false', 'looks like a resolution'],
  ['a resolution needs an approval', 'api/coding/landings/items', 'return acceptResolutions ?', 'return true ?', 'no one approves'],
  ['a holder reports only what may land', holder, 'version === lineage.newest &&', 'true ||', 'reports merges'],
  ['a holder gives back only what may land', holder, '!mayLand ||', '', 'gives changes back'],
  ["a holder's words reach no tool", holder, 'return cause ===', 'return request ? request : cause ===', 'gives changes back'],
  ['feedback needs a pull request', holder, '!order.pullRequest || pullRequestOf', 'false && pullRequestOf', 'gives changes back'],
];

const asModule = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;

function isNoticed([, file, text, replacement, plot]: Guard): boolean {
  const url = new URL(`../../src/${file}.js`, import.meta.url);
  const source = readFileSync(url, 'utf8');
  if (!source.includes(text)) throw new Error(`${file} doesn't have the text ${text}`);
  const edited = JSON.stringify(source.replace(text, () => replacement));
  const hook = `export const load = (url, context, next) => url === '${url.href}' ? { format: 'module', shortCircuit: true, source: ${edited} } : next(url, context);`;
  // Mocha loads tests with `require`, which calls no hook. It then finds the edited module in the cache.
  const register = `import { register } from 'node:module'; register(${JSON.stringify(asModule(hook))}); await import('${url.href}');`;
  const mocha = fileURLToPath(import.meta.resolve('mocha/bin/mocha.js'));
  const test = fileURLToPath(new URL('../../test/coding/landing/properties.test.js', import.meta.url));
  const flags = ['--no-config', '--exit', '--bail', '--timeout', '600000', '--reporter', 'json', '--grep', plot];
  const { stdout } = spawnSync(process.execPath, ['--import', asModule(register), mocha, ...flags, test], { encoding: 'utf8' });
  const { failures } = JSON.parse(stdout) as { failures: { err: { name?: string; message: string; stack: string } }[] };
  // Any other error would come from the edit itself.
  return failures.some(({ err }) => err.stack.startsWith('AssertionError'));
}

for (const guard of guards.filter(([name]) => name.includes(process.argv[2] ?? ''))) {
  const noticed = isNoticed(guard);
  process.stdout.write(`${noticed ? 'noticed' : 'MISSED '}  ${guard[0]}\n`);
  if (!noticed) process.exitCode = 1;
}
