export const dayMs = 86_400_000;

/** The date at a time that the caller gives. Pure code makes dates only here, so it can't read the clock by mistake. */
export const dateAt = (unixMs: number): Date => new Date(unixMs);
