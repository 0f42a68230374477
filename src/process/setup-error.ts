/** An executor can't start, because no task could succeed in it until a person acts. */
export class SetupError extends Error {
  /** The next step for the user. */
  readonly next: string;

  constructor(why: string, next: string) {
    super(why);
    this.next = next;
  }
}
