import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ballotsStyle } from '../../sim/picture/ballots.ts';
import { matrixStyle } from '../../sim/picture/matrix.ts';
import { splitStyle } from '../../sim/picture/split.ts';
import { styleSheet } from '../../sim/picture/style.ts';
import { workStyle } from '../../sim/picture/timeline.ts';
import { pageText } from '../../src/core/text.ts';
import { linkTo } from '../data/place.ts';

/** The policy forbids style elements, so the styles of the pictures come as objects. The page's own rules go first. */
export function addPictureStyle(...styles: readonly string[]): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(`@layer pictures{.picture{${styles.join('')}}}`);
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
}

addPictureStyle(styleSheet, splitStyle, matrixStyle, ballotsStyle, workStyle);

/**
 * Shows a picture of `sim/picture` in the width that there is. This is the only place where a string becomes markup.
 * The drawing functions escape every text and attribute (`sim/picture/markup.ts`).
 */
export function Picture({ draw }: { readonly draw: (width: number) => string }) {
  const frame = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const measure = (): void => setWidth(frame.current?.clientWidth ?? 0);
    const observer = new ResizeObserver(measure);
    if (frame.current !== null) observer.observe(frame.current);
    measure();
    return () => observer.disconnect();
  }, []);
  return (
    <div class="picture" ref={frame} onClick={openTask} dangerouslySetInnerHTML={{ __html: width === 0 ? '' : pageText(draw(width)) }} />
  );
}

function openTask({ target }: MouseEvent): void {
  const task = target instanceof SVGElement ? target.dataset['task'] : undefined;
  if (task !== undefined) location.hash = linkTo('tasks', task);
}

/** Explains the colours of a picture. The keys are classes of `style.css`. */
export const Legend = ({ signs }: { readonly signs: Readonly<Record<string, string>> }) => (
  <ul class="legend">
    {Object.entries(signs).map(([sign, words]) => (
      <li class={`sign-${sign}`}>{words}</li>
    ))}
  </ul>
);
