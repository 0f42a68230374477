import type { Preset } from './preset.ts';
import { claude } from './presets/claude.ts';
import { codex } from './presets/codex.ts';
import { gemini } from './presets/gemini.ts';
import { opencode } from './presets/opencode.ts';

/** The coding tools by the names of their programs. A new tool needs a file in `presets`, and its name here. */
export const presets = { claude, codex, gemini, opencode } as const satisfies Record<string, Preset>;

export type PresetName = keyof typeof presets;
export const presetNames: readonly PresetName[] = Object.keys(presets).filter((name): name is PresetName => name in presets);
