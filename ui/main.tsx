import { render } from 'preact';
import { isReadOnly } from './data/request.ts';
import { followEvents } from './data/stream.ts';
import { followVisits } from './data/visit.ts';
import { onKey } from './keyboard.ts';
import { onFileDrag } from './parts/new-batch.tsx';
import { Shell } from './shell.tsx';
import { showUnseenCharacters } from './visible.ts';

showUnseenCharacters();
addEventListener('keydown', onKey);
followEvents();
followVisits();
document.body.replaceChildren();
render(<Shell />, document.body);
if (!isReadOnly) for (const type of ['dragover', 'drop'] as const) addEventListener(type, onFileDrag);
