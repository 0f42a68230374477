import { render } from 'preact';
import { followEvents } from './data/stream.ts';
import { followVisits } from './data/visit.ts';
import { onKey } from './keyboard.ts';
import { Shell } from './shell.tsx';
import { showUnseenCharacters } from './visible.ts';

showUnseenCharacters();
addEventListener('keydown', onKey);
followEvents();
followVisits();
document.body.replaceChildren();
render(<Shell />, document.body);
