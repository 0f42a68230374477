// A command has *stalled* if it prints nothing and changes no file for a time. Its worker says so in the note of the
// task's progress, which every node has in memory, and which ends with the attempt.

const mark = 'stalled: ';

export const stallNote = (detail: string): string => `${mark}${detail}`;

/** Undefined for any other note. */
export const stallIn = (note: string | undefined): string | undefined =>
  note?.startsWith(mark) === true ? note.slice(mark.length) : undefined;
