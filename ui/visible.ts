import { type ComponentChildren, options } from 'preact';
import { pageText } from '../src/core/unseen.ts';

const visible = (children: ComponentChildren): ComponentChildren =>
  typeof children === 'string' ? pageText(children) : Array.isArray(children) ? children.map(visible) : children;

/** Escapes invisible characters in every text that is rendered, so that no page can forget it. */
export function showUnseenCharacters(): void {
  const next = options.vnode?.bind(options);
  options.vnode = (node) => {
    if (node.type !== null) node.props.children &&= visible(node.props.children);
    next?.(node);
  };
}
