/** The presets whose real tools these suites install, and whose output they have captured. */
export const toolNames = ['claude', 'codex', 'gemini', 'opencode'] as const;
export type ToolName = (typeof toolNames)[number];
