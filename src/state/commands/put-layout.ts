import { flawOfLayout } from '../../placement/layout.ts';
import { command } from '../command.ts';
import { optional, whole } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { layoutField } from '../placement.ts';

/**
 * Replaces the layout. With `ifVersion`, only if that is still its version; that of the genesis has version 0. It moves
 * no voter: that takes a change of the members, with its certificate where one is needed.
 */
export const putLayout = command({
  op: 'PutLayout',
  number: 60,
  since: 5,
  fields: { layout: layoutField, ifVersion: optional(whole(0)) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ placement, index }, { layout, ifVersion }) {
    const version = placement.layout?.version ?? 0;
    if ((ifVersion ?? version) !== version) return refused('version_mismatch', `the layout has version ${version}`, { version });
    // Only the genesis says whether certificates are needed, so the route checks their quorum.
    const flaw = flawOfLayout(layout, false);
    if (flaw !== undefined) return refused('invalid_argument', flaw);
    placement.layout = { value: layout, version: index };
    return done;
  },
});
