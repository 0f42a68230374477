import { signal } from '@preact/signals';

/** The played moment of the run, in virtual microseconds. */
export const nowUs = signal(0);
export const isPlaying = signal(false);
/** Simulated seconds for each real one. */
export const speed = signal(1);

let endUs = 0;
let frame = 0;

/** Shows a new run: still at `atUs`, or playing if that is NaN. A person who wants no motion sees the end. */
export function begin(lengthUs: number, atUs: number): void {
  endUs = lengthUs;
  seek(Number.isNaN(atUs) ? endUs : atUs);
  if (Number.isNaN(atUs) && !matchMedia('(prefers-reduced-motion: reduce)').matches) play();
}

/** Goes to a moment, and stays there. */
export function seek(atUs: number): void {
  pause();
  nowUs.value = Math.max(0, Math.min(endUs, atUs));
}

export function pause(): void {
  cancelAnimationFrame(frame);
  isPlaying.value = false;
}

export const toggle = (): void => (isPlaying.value ? pause() : play());

function play(): void {
  if (nowUs.value >= endUs) nowUs.value = 0;
  isPlaying.value = true;
  let lastMs: number | undefined;
  const step = (atMs: number): void => {
    // A hidden tab gets no frames. It goes on where it was.
    const passedMs = Math.min(250, atMs - (lastMs ?? atMs));
    lastMs = atMs;
    nowUs.value = Math.min(endUs, nowUs.value + passedMs * 1000 * speed.value);
    if (nowUs.value < endUs) frame = requestAnimationFrame(step);
    else pause();
  };
  frame = requestAnimationFrame(step);
}
