// The *instructions* of a task are its prompt and the schema of its answer (docs/reference/models.md).

export interface Instructions {
  /** A template, which the worker fills with the payload. */
  readonly prompt?: string | undefined;
  /** JSON Schema, as JSON text. */
  readonly answerSchema?: string | undefined;
}

// In UTF-16 code units. A request with rows has room for both.
export const maxPromptLength = 100_000;
export const maxSchemaLength = 32_000;

// A task requires one capability for each of its instructions, so that no agent gets it which would ignore them.
export const promptsCapability = 'quorate.prompts';
export const fieldsCapability = 'quorate.fields';

export const instructionCapabilities: readonly string[] = [promptsCapability, fieldsCapability];

/** An agent with this capability would answer any text, so it gets only the tasks that are meant for it. */
export const modelCapability = 'quorate.model';

/** An agent with this capability hands its command the payload as JSON, so the command may never read a prompt. */
export const commandCapability = 'quorate.command';

export const isInstructionCapability = (name: string): boolean => instructionCapabilities.includes(name);

export const hasInstructions = (given: Instructions | undefined): boolean => (given?.prompt ?? given?.answerSchema) !== undefined;

export const instructionsIn = (given: Instructions | undefined): Instructions | undefined =>
  hasInstructions(given) ? { prompt: given?.prompt, answerSchema: given?.answerSchema } : undefined;

export const instructionsLength = (given: { readonly [Name in keyof Instructions]: Instructions[Name] | null } | undefined): number =>
  (given?.prompt?.length ?? 0) + (given?.answerSchema?.length ?? 0);

export const capabilitiesFor = ({ prompt, answerSchema }: Instructions): readonly string[] => [
  ...(prompt === undefined ? [] : [promptsCapability]),
  ...(answerSchema === undefined ? [] : [fieldsCapability]),
];
