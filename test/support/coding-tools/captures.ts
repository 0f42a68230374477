import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Home } from './home.ts';
import type { ToolName } from './tools.ts';

/** The output of one run of a real tool. */
export interface Capture {
  /** Undefined if the worker had to stop it. */
  readonly exit?: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

const fileOf = (tool: ToolName, name: string): URL => new URL(`../../../../test/fixtures/agents/${tool}/${name}.json`, import.meta.url);

export const capturesOf = (tool: ToolName, name: string): [Capture, ...Capture[]] =>
  JSON.parse(readFileSync(fileOf(tool, name), 'utf8')) as [Capture, ...Capture[]];

/** The output up to the end of the first line that has this text. */
export const upTo = (output: string, text: string): string => output.slice(0, output.indexOf('\n', output.indexOf(text)) + 1);

/** Puts a script in front of the tool that copies its output for each task. */
export function startCapturing(tool: ToolName, { root, env }: Home): void {
  const stem = `${root}/$QUORATE_TASK_ID`;
  const script = `#!/bin/bash
[ -e ${stem}.stdout ] && exit 1
set -o pipefail
{ PATH='${env['PATH']}' ${tool} "$@" 2>&1 >&3 | tee ${stem}.stderr >&2; } 3>&1 | tee ${stem}.stdout
exit $(echo $? | tee ${stem}.exit)`;
  writeFileSync(join(root, tool), script, { mode: 0o755 });
  env['PATH'] = `${root}:${env['PATH']}`;
}

/** Keeps the copies, without this machine's paths, stack frames, and Claude Code's lists of its features. */
export function saveCaptures(tool: ToolName, name: string, { root }: Home, tasks: readonly string[]): void {
  const read = (file: string): string =>
    readFileSync(join(root, file), 'utf8')
      .replaceAll(root, '/run')
      .replaceAll(root.replaceAll(/\W/g, '-'), '-run')
      .replaceAll(process.env['TOOLS'] ?? tmpdir(), '/tools')
      .replaceAll(tmpdir(), '/tools')
      .replaceAll(/^ +at .*[^{\n]\n|"(slash_commands|capabilities|skills|plugins)":\[[^\]]*\],/gm, '');
  const captures = tasks.map(
    (task): Capture => ({
      exit: existsSync(join(root, `${task}.exit`)) ? Number(read(`${task}.exit`)) : undefined,
      stdout: read(`${task}.stdout`),
      stderr: read(`${task}.stderr`),
    }),
  );
  mkdirSync(new URL('.', fileOf(tool, name)), { recursive: true });
  writeFileSync(fileOf(tool, name), `${JSON.stringify(captures, undefined, 2)}\n`);
}
