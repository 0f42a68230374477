// The entry `quorate`. It loads no node code and has no global side effects.

export * from './client/index.ts';
export * from './legacy.ts';
