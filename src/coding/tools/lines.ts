/** Longest line or JSON value of a tool that is read. An event with the whole output of a command may be longer. */
const maxLength = 8 * 1024 * 1024;

/** Cuts text into lines as it arrives. */
export class Lines {
  /** The line that has not ended yet. */
  #open = '';

  take(text: string): string[] {
    const lines = text.split('\n');
    lines[0] = this.#open.length > maxLength ? '' : `${this.#open}${lines[0]}`;
    this.#open = lines.pop() ?? '';
    return lines;
  }
}

/** Finds the JSON values among other lines. Each is one line, or is indented and ends with a bracket at the margin. */
export class JsonValues {
  readonly #lines = new Lines();
  /** The lines of the value that has not ended yet. */
  #open = '';

  /** A list counts as its items. */
  take(text: string): unknown[] {
    // Gemini CLI ends its value without a line break.
    return this.#lines.take(text.endsWith('\n}') ? `${text}\n` : text).flatMap((line) => {
      if (/^[{[]/.test(line)) this.#open = '';
      if (this.#open.length <= maxLength) this.#open += `${line}\n`;
      if (!/^[{[}\]]/.test(line)) return [];
      try {
        const value: unknown = JSON.parse(this.#open);
        this.#open = '';
        return value;
      } catch {
        return [];
      }
    });
  }
}
