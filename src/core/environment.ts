/** The environment variables of a process. A variable that is undefined is not set. */
export type Environment = Readonly<Record<string, string | undefined>>;
