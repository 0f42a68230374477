/**
 * The sizes of a part's queues and tables, by name. Without clients, agents and tasks each returns to 0, which the
 * simulator checks.
 */
export type Sizes = Readonly<Record<string, number>>;
