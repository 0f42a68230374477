/** The refusal of a user's file. Its message names the file and the cause. */
export class ListError extends Error {
  override readonly name = 'ListError';
  /** The next step for the user. */
  readonly next: string | undefined;
  /** The sheets among which the user must choose, if that is the next step. */
  readonly sheets: readonly string[] | undefined;

  constructor(why: string, next?: string, sheets?: readonly string[]) {
    super(why);
    this.next = next;
    this.sheets = sheets;
  }
}

/** Tells the user something that doesn't stop the work, such as a guess. */
export type Remark = (text: string) => void;
