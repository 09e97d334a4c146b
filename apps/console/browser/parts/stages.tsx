import { useEffect, useRef } from 'preact/hooks';
import type { Stage } from '../../src/api';
import { layOut, type Point } from '../../src/stage-layout';
import { useWords } from '../context';
import { durationText, numberText } from '../format';
import { scrollingLinkTo } from '../place';
import { ENDED, JobState } from './job-state';
import { Progress } from './table';

/** Sizes in rem, so that the picture grows with the visitor's font. */
const SIZES = { width: 14, columnGap: 2.5, rowGap: 1, port: 1.25 };
const STAGE_REM = 4.5;
const PLACE_REM = 1.125;
/** Number of lines for the inputs of a stage. The last one takes all further inputs. */
const INPUT_LINES_MAX = 3;
/** Number of stages from which a strip gives an overview, because the graph may no longer fit. */
const STRIP_STAGES_MIN = 5;

/** Draws the stages of a pipeline as a graph. Large graphs scroll, so that the text keeps its size. */
export function Stages({ stages }: { stages: readonly Stage[] }) {
  const words = useWords().job;
  const frame = useRef<HTMLDivElement>(null);
  const boxes = stages.map((stage) => ({ ...stage, height: STAGE_REM + placesOf(stage).length * PLACE_REM }));
  const { width, height, corners, lines } = layOut(boxes, SIZES);
  const reveal = (index: number): void => {
    const [view, box] = [frame.current, frame.current?.querySelectorAll('li')[index]];
    if (!view || !box) return;
    view.scrollTo(
      box.offsetLeft - (view.clientWidth - box.offsetWidth) / 2,
      box.offsetTop - (view.clientHeight - box.offsetHeight) / 2,
    );
  };
  // Only at first, because the visitor may have scrolled since.
  useEffect(() => {
    const failed = stages.findIndex(({ state }) => state === 'failed');
    reveal(failed >= 0 ? failed : stages.findIndex(({ state }) => state !== 'succeeded'));
  }, []);
  return (
    <>
      {stages.length >= STRIP_STAGES_MIN && (
        // A shortcut for the mouse. The list below has the same facts, and the keyboard scrolls it.
        <div class="stage-strip" aria-hidden="true">
          {stages.map(({ name, state }, index) => (
            <i
              key={name}
              class={phaseOf(state)}
              title={`${name} · ${words.states[state]}`}
              onClick={() => reveal(index)}
            />
          ))}
        </div>
      )}
      <div ref={frame} class="stage-frame" tabIndex={0} role="group" aria-label={words.graph}>
        <div style={{ width: `${width}rem`, height: `${height}rem` }}>
          <svg viewBox={`0 0 ${width} ${height}`} aria-hidden="true">
            <path d={lines.map(pathOf).join('')} />
          </svg>
          <ol>
            {boxes.map((box, index) => (
              <Box key={box.name} stage={box} corner={corners[index]!} />
            ))}
          </ol>
        </div>
      </div>
    </>
  );
}

function Box({ stage, corner: [x, y] }: { stage: Stage & { height: number }; corner: Point }) {
  const words = useWords().job;
  const { name, state, jobId, after, progress, rows, elapsedMs, height } = stage;
  const style = { left: `${x}rem`, top: `${y}rem`, width: `${SIZES.width}rem`, height: `${height}rem` };
  return (
    <li class={phaseOf(state)} style={style}>
      <p class="stage-name">
        <span class="line" title={name}>
          {jobId === '' ? name : <a href={scrollingLinkTo('jobs', { job: jobId })}>{name}</a>}
        </span>
        <JobState job={stage} />
      </p>
      <Progress share={progress} label={`${words.progress} ${name}`} />
      <p class="faint line">
        {jobId === '' ? '\u00a0' : `${words.rows(numberText(rows))} · ${durationText(elapsedMs)}`}
      </p>
      {after.length > 0 && <p class="spoken">{words.after(after.join(', '))}</p>}
      {placesOf(stage).map(([role, place]) => (
        <p class={`stage-place ${role}`} title={place}>
          <span class="faint">{words[role]}</span>{' '}
          <code class="line">
            <bdi dir="ltr">{place}</bdi>
          </code>
        </p>
      ))}
    </li>
  );
}

function placesOf({ inputs, output }: Stage): (readonly [role: 'reads' | 'writes', place: string])[] {
  const lines = [...inputs.slice(0, INPUT_LINES_MAX - 1), inputs.slice(INPUT_LINES_MAX - 1).join(', ')];
  const places = [...lines.map((line) => ['reads', line] as const), ['writes', output] as const];
  return places.filter(([, place]) => place !== '');
}

function phaseOf(state: Stage['state']): string {
  if (state === 'waiting' || state === 'unstarted') return 'idle';
  return ENDED[state] === undefined ? 'running' : state;
}

/** Curves through each gap, runs straight through each column, and ends with an arrow. */
function pathOf(points: readonly Point[]): string {
  const steps = points.map(([x, y], at) => {
    if (at % 2 === 0) return `${at === 0 ? 'M' : 'L'}${x} ${y}`;
    const [middle, end] = [x - SIZES.columnGap * 0.6, x - SIZES.columnGap * 0.2];
    return `C${middle} ${points[at - 1]![1]} ${middle} ${y} ${end} ${y}H${x}`;
  });
  return `${steps.join('')}m-.35 -.25l.35 .25l-.35 .25`;
}
