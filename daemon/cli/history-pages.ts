import * as z from 'zod';
import { gapsText, joinedGaps } from '../../src/client/calls/pages.ts';
import type { HttpQuery } from '../../src/client/link/http-options.ts';
import type { HistoryGap } from '../../src/client/types.ts';
import { endsAnswer } from '../../src/contract/history.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { CliError, exitCodes } from './errors.ts';
import type { Session } from './session.ts';

const pageSchema = pickFields(endsAnswer, 'cursor', 'gaps').extend({ items: z.array(z.unknown()) });
const maxPageItems = 1000;

/** Reads a listing of any length that rests on the history, no faster than stdout is read, and collects its gaps. */
export class HistoryPages {
  readonly #session: Session;
  gaps: readonly HistoryGap[] = [];
  /** Where the listing goes on. */
  cursor: string | undefined;

  constructor(session: Session, cursor?: string) {
    this.#session = session;
    this.cursor = cursor;
  }

  /** Yields the items of each page that has some, `most` in all. */
  async *read(path: string, filter: HttpQuery, most = Infinity): AsyncGenerator<readonly unknown[]> {
    const { http, settings, context } = this.#session;
    let left = most;
    do {
      const query = { ...filter, consistency: settings.consistency, limit: Math.min(left, maxPageItems), cursor: this.cursor };
      const { items, cursor, gaps } = pageSchema.parse(await http.persistent('GET', path, { query }));
      this.gaps = joinedGaps(this.gaps, gaps);
      this.cursor = cursor;
      left -= items.length;
      if (items.length > 0) yield items;
      await context.drained();
    } while (this.cursor !== undefined && left > 0);
  }

  /** @throws CliError if items may have lacked. */
  failOnGaps(): void {
    if (this.gaps.length > 0) throw new CliError(exitCodes.unavailable, gapsText(this.gaps), 'see the gaps with `quorate history status`');
  }
}
