import { nowMs } from '../data/stream.ts';
import { date, duration } from '../words.ts';

/** A stretch of time in a lane. Without an end, it lasts until now. */
interface Span {
  readonly fromAt: string;
  readonly toAt: string | undefined;
}

export interface Bar extends Span {
  readonly tone: string;
  readonly about: string;
}

/** A row of a timeline. Its own span is drawn as a line, which shows the waits between its bars. */
export interface Lane extends Span {
  readonly name: string;
  readonly href: string;
  readonly isCurrent: boolean;
  /** How far its name is indented. */
  readonly depth?: number;
  readonly bars: readonly Bar[];
}

const marks = [0.25, 0.5, 0.75, 1];

/** Lanes above one axis of time. */
export function Timeline({ lanes }: { readonly lanes: readonly Lane[] }) {
  // Only a timeline with an open end reads the clock, and so is drawn again each second.
  const endOf = ({ fromAt, toAt }: Span): number => (toAt === undefined ? Math.max(nowMs.value, Date.parse(fromAt)) : Date.parse(toAt));
  const lengthOf = (span: Span): number => endOf(span) - Date.parse(span.fromAt);
  const firstMs = Math.min(...lanes.map(({ fromAt }) => Date.parse(fromAt)));
  const wholeMs = Math.max(1, ...lanes.flatMap((lane) => [lane, ...lane.bars]).map((span) => endOf(span) - firstMs));
  const placeOf = (span: Span) => ({
    left: `${(100 * (Date.parse(span.fromAt) - firstMs)) / wholeMs}%`,
    width: `${(100 * lengthOf(span)) / wholeMs}%`,
  });
  return (
    <div class="timeline">
      <ul>
        {lanes.map((lane) => (
          <li key={lane.href} data-item>
            <a href={lane.href} aria-current={lane.isCurrent}>
              <bdi title={lane.name} style={{ paddingLeft: `${lane.depth ?? 0}em` }}>
                {lane.name}
              </bdi>
              <span class="track">
                <i style={placeOf(lane)} />
                {lane.bars.map((bar) => (
                  <span class={bar.tone} style={placeOf(bar)} role="img" title={`${bar.about}, ${duration(lengthOf(bar))}`} />
                ))}
              </span>
              <span class="figure">{lane.bars.length > 0 && duration(lane.bars.reduce((sum, bar) => sum + lengthOf(bar), 0))}</span>
            </a>
          </li>
        ))}
      </ul>
      <p>
        <span>{date(firstMs)}</span>
        <span class="marks">
          {marks.map((share) => (
            <span>{duration(share * wholeMs)}</span>
          ))}
        </span>
      </p>
    </div>
  );
}
