import { type ComponentChildren, options, render } from 'preact';
import { pageText } from '../src/core/text.ts';
import { restoreTrial } from './data/draft.ts';
import { followEvents } from './data/stream.ts';
import { followVisits } from './data/visit.ts';
import { followGestures } from './gestures.ts';
import { onKey } from './keyboard.ts';
import { onFileDrag } from './parts/new-batch.tsx';
import { Shell } from './shell.tsx';

const visible = (children: ComponentChildren): ComponentChildren =>
  typeof children === 'string' ? pageText(children) : Array.isArray(children) ? children.map(visible) : children;

/** Escapes invisible characters in every text that is rendered, so that no page can forget it. */
function showUnseenCharacters(): void {
  const next = options.vnode?.bind(options);
  options.vnode = (node) => {
    if (node.type !== null) node.props.children &&= visible(node.props.children);
    next?.(node);
  };
}

showUnseenCharacters();
addEventListener('keydown', onKey);
followEvents();
followVisits();
followGestures();
void restoreTrial();
document.body.replaceChildren();
render(<Shell />, document.body);
for (const type of ['dragover', 'drop'] as const) addEventListener(type, onFileDrag);
