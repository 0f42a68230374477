import { render } from 'preact';
import { Page } from './page.tsx';
import { nowUs, seek, toggle } from './playback.ts';
import { progress, runAddress } from './runner.ts';

addEventListener('keydown', (event) => {
  const { key, target, ctrlKey, metaKey, altKey } = event;
  // Fields and buttons have their own use for these keys.
  const isTaken = target instanceof Element && target.matches(key === ' ' ? 'button, select, textarea, [name]' : 'select, textarea, input');
  if (isTaken || ctrlKey || metaKey || altKey || progress.value.kind !== 'ended') return;
  if (key === ' ') toggle();
  else if (key === 'ArrowLeft' || key === 'ArrowRight') seek(nowUs.value + (key === 'ArrowLeft' ? -1_000_000 : 1_000_000));
  else return;
  event.preventDefault();
});
addEventListener('hashchange', runAddress);
runAddress();
document.body.replaceChildren();
render(<Page />, document.body);
