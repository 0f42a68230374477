import { render } from 'preact';
import { followEvents } from './data/stream.ts';
import { onKey } from './keyboard.ts';
import { Shell } from './shell.tsx';
import { showUnseenCharacters } from './visible.ts';

showUnseenCharacters();
addEventListener('keydown', onKey);
followEvents();
document.body.replaceChildren();
render(<Shell />, document.body);
