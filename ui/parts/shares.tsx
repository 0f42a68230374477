import { number } from '../words.ts';

const tones = { succeeded: 'good', failed: 'bad', cancelled: 'warn', running: 'busy', waiting: 'plain' } as const;

/** The progress of many tasks: a bar with a part for each kind of state, and their numbers. */
export function Shares({ counts }: { readonly counts: Readonly<Record<keyof typeof tones, number>> }) {
  const all: Readonly<Record<string, number>> = counts;
  const parts = Object.entries(tones).flatMap(([name, tone]) => (all[name] ? { name, tone, count: all[name] } : []));
  const ended = counts.succeeded + counts.failed + counts.cancelled;
  return (
    <div class="shares">
      <div role="progressbar" aria-label="Ended" aria-valuenow={ended} aria-valuemax={ended + counts.running + counts.waiting}>
        {parts.map(({ tone, count }) => (
          <i class={tone} style={{ flexGrow: count }} />
        ))}
      </div>
      <p>
        {parts.length === 0 && 'no tasks'}
        {parts.map(({ name, tone, count }) => (
          <span class={tone}>
            <b>{number(count)}</b> {name}{' '}
          </span>
        ))}
      </p>
    </div>
  );
}
