import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { layoutOf } from '../../sim/picture/layout.ts';
import { gutterOf, picture } from '../../sim/picture/markup.ts';
import { drawMatrix } from '../../sim/picture/matrix.ts';
import { drawRing, hearingOf, leadersOf, momentOf, ringStyle } from '../../sim/picture/moment.ts';
import type { Recording } from '../../sim/picture/recording.ts';
import { drawRunLanes } from '../../sim/picture/run-lanes.ts';
import { storyOf } from '../../sim/picture/story.ts';
import { Card } from '../parts/basics.tsx';
import { Logs } from '../parts/logs.tsx';
import { addPictureStyle, Legend, Picture } from '../parts/picture.tsx';
import { isPlaying, nowUs, seek, speed, toggle } from './playback.ts';

interface Shown {
  readonly recording: Recording;
}

addPictureStyle(ringStyle);

const speeds = [0.1, 0.25, 0.5, 1, 2, 5, 10];
/** Room around the lanes. */
const marginsOf = ({ nodes }: Recording) => ({ left: gutterOf(nodes), right: 36, top: 40 });
const shownEvents = 9;

const clock = (us: number): string => `${(us / 1_000_000).toFixed(2)} s`;

export const Player = ({ recording, verdict }: Shown & { readonly verdict: ComponentChildren }) => (
  <section class="card player" aria-label="The run">
    <Transport recording={recording} />
    <div class="stage">
      <Ring recording={recording} />
      <Lanes recording={recording} />
    </div>
    <div class="foot">
      <Legend
        signs={{
          running: 'leads; a colour for each term',
          follows: 'follows',
          silent: 'down',
          cut: 'links cut',
          hears: 'some of the messages',
        }}
      />
      {verdict}
    </div>
  </section>
);

const Transport = ({ recording: { endUs } }: Shown) => (
  <div class="transport">
    <button type="button" class="main" onClick={toggle}>
      {isPlaying.value ? 'Pause' : 'Play'}
    </button>
    <input
      type="range"
      aria-label="Moment"
      aria-valuetext={clock(nowUs.value)}
      max={Math.ceil(endUs / 50_000) * 50}
      step={50}
      value={nowUs.value / 1000}
      onInput={({ currentTarget }) => seek(currentTarget.valueAsNumber * 1000)}
    />
    <span class="figure time">
      {clock(nowUs.value)} <span class="quiet">of {clock(endUs)}</span>
    </span>
    <select aria-label="Speed" value={speed.value} onChange={({ currentTarget }) => (speed.value = Number(currentTarget.value))}>
      {speeds.map((each) => (
        <option value={each}>{each}×</option>
      ))}
    </select>
  </div>
);

function Ring({ recording }: Shown) {
  const moment = momentOf(recording, nowUs.value);
  return (
    <div class="now">
      <Picture draw={(width) => drawRing(moment, width)} />
      <p class="strong">{leadersOf(moment)}</p>
    </div>
  );
}

/** The lanes are drawn once. Only the veil over their future moves. */
function Lanes({ recording }: Shown) {
  const margins = marginsOf(recording);
  const draw = (width: number): string => {
    const layout = layoutOf(recording, { ...margins, width });
    return picture(width, layout.axisY + 24, `A lane for each node: ${recording.facts.join(', ')}`, drawRunLanes(recording, layout));
  };
  const scrub = ({ buttons, clientX, currentTarget }: PointerEvent): void => {
    if (buttons !== 1 || !(currentTarget instanceof Element)) return;
    const { left, width } = currentTarget.getBoundingClientRect();
    seek((recording.endUs * (clientX - left - margins.left)) / (width - margins.left - margins.right));
  };
  return (
    <div class="lanes" onPointerDown={(event) => event.pointerType === 'mouse' && scrub(event)} onPointerMove={scrub}>
      <Picture draw={draw} />
      <div class="track" style={{ left: `${margins.left}px`, right: `${margins.right}px` }}>
        <Veil recording={recording} />
      </div>
    </div>
  );
}

const Veil = ({ recording: { endUs } }: Shown) => <div style={{ left: `${(100 * nowUs.value) / Math.max(1, endUs)}%` }} />;

export function Hearing({ recording }: Shown) {
  const rows = hearingOf(momentOf(recording, nowUs.value));
  return (
    <Card title="Who hears whom" aside="rows hear columns">
      <Picture draw={(width) => drawMatrix(rows, width)} />
      <Legend signs={{ hears: 'hears', deaf: 'does not hear', unknown: 'down or paused' }} />
    </Card>
  );
}

export function PlayedLogs({ recording }: Shown) {
  const rows = momentOf(recording, nowUs.value).nodes.map(({ name, state, isPaused }, node) => ({
    node: name,
    log: recording.logs?.get(node)?.findLast(({ atUs }) => atUs <= nowUs.value),
    remark: isPaused ? 'paused' : state === 'follows' ? '' : state,
  }));
  return <Logs rows={rows} />;
}

/** The events around the played moment. Each is a button that goes there. */
export function Story({ recording }: Shown) {
  const story = useMemo(() => storyOf(recording), [recording]);
  const last = story.findLastIndex(({ atUs }) => atUs <= nowUs.value);
  const first = Math.max(0, Math.min(last - 5, story.length - shownEvents));
  return (
    <Card title="What happens" aside={`${last + 1} of ${story.length}`}>
      <ul class="story">
        {story.slice(first, first + shownEvents).map(({ atUs, words }, i) => (
          <li key={first + i}>
            <button type="button" class={first + i > last ? 'quiet' : ''} aria-current={first + i === last} onClick={() => seek(atUs)}>
              <span class="figure">{clock(atUs)}</span> <span>{words}</span>
            </button>
          </li>
        ))}
      </ul>
    </Card>
  );
}
