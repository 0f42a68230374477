import { render } from 'preact';
import { restoreTrial } from './data/draft.ts';
import { followEvents } from './data/stream.ts';
import { followVisits } from './data/visit.ts';
import { followGestures } from './gestures.ts';
import { onKey } from './keyboard.ts';
import { onFileDrag } from './parts/new-batch.tsx';
import { Shell } from './shell.tsx';
import { showUnseenCharacters } from './visible.ts';

showUnseenCharacters();
addEventListener('keydown', onKey);
followEvents();
followVisits();
followGestures();
void restoreTrial();
document.body.replaceChildren();
render(<Shell />, document.body);
for (const type of ['dragover', 'drop'] as const) addEventListener(type, onFileDrag);
