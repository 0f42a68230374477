import { signal } from '@preact/signals';

// A click acts only on what the person was looking at, and only once. An action often moves the next row under the
// pointer, or opens the next change. So all actions pause after one has begun or ended, and a button that has come
// under the pointer by itself pauses too.

/** The usual limit of a double click. No one reads a new row in less time. */
const pauseMs = 500;
/** A hand moves the pointer this far between the clicks of a double click. */
const slipPixels = 5;

type Point = Pick<MouseEvent, 'clientX' | 'clientY'>;

export const isPausing = signal(false);
/** The button of an action that has just come under the pointer. */
export const arrivedButton = signal<Element | undefined>(undefined);

let pauseTimer: ReturnType<typeof setTimeout> | undefined;
let arrivalTimer: ReturnType<typeof setTimeout> | undefined;
let pointer: Point | undefined;
/** The button under the pointer. It may stay, and get another label. */
let pointed: { readonly button?: Element | undefined; readonly label?: string | undefined } = {};
/** The last click on an action. */
let lastClick: Point | undefined;

export function pauseActions(): void {
  isPausing.value = true;
  clearTimeout(pauseTimer);
  pauseTimer = setTimeout(() => {
    isPausing.value = false;
    lastClick = undefined;
  }, pauseMs);
}

const buttonAt = ({ clientX, clientY }: Point): Element | undefined =>
  document.elementFromPoint(clientX, clientY)?.closest('.action button') ?? undefined;

function onPointer(event: PointerEvent): void {
  pointer = event;
  const button = buttonAt(event);
  pointed = { button, label: button?.textContent };
}

function onPageChange(): void {
  const button = pointer && buttonAt(pointer);
  if (button === pointed.button && button?.textContent === pointed.label) return;
  pointed = { button, label: button?.textContent };
  arrivedButton.value = button;
  clearTimeout(arrivalTimer);
  arrivalTimer = setTimeout(() => (arrivedButton.value = undefined), pauseMs);
}

/** Drops the second click of a double click, also if a link or a box has taken the place of the button. */
function onClick(event: MouseEvent): void {
  // A key has pressed the button.
  if (event.detail === 0) return;
  const isAction = buttonAt(event) !== undefined;
  const slip = lastClick === undefined ? Infinity : Math.hypot(event.clientX - lastClick.clientX, event.clientY - lastClick.clientY);
  if ((isPausing.peek() && slip <= slipPixels) || (isAction && event.detail > 1)) {
    event.preventDefault();
    event.stopPropagation();
  } else if (isAction) lastClick = event;
}

export function followGestures(): void {
  addEventListener('pointermove', onPointer, { passive: true });
  addEventListener('pointerdown', onPointer, { passive: true });
  addEventListener('click', onClick, { capture: true });
  new MutationObserver(onPageChange).observe(document.body, { childList: true, characterData: true, subtree: true });
}
