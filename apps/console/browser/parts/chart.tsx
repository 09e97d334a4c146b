import { useState } from 'preact/hooks';
import type { Series } from '../../src/api';
import type { Scale } from '../../src/scale';
import { useWords } from '../context';
import { clockText } from '../format';
import type { Place } from '../place';
import { Choices } from './browse';

const RANGES_MS: Readonly<Record<string, number>> = { hour: 3_600_000, minutes: 300_000 };

export function rangeMsOf(query: Place['query']): number {
  return RANGES_MS[query['range'] ?? ''] ?? 3_600_000;
}

export function RangeChoice(place: Place) {
  return <Choices {...place} name="range" choices={useWords().ranges} />;
}

/** Tracks the point whose value a chart displays: the point under the pointer, or else the newest point. */
export function usePointer({ values }: Series) {
  const [share, setShare] = useState<number>();
  const index = Math.round((share ?? 1) * (values.length - 1));
  const events = {
    onPointerMove: ({ clientX, currentTarget }: PointerEvent & { currentTarget: Element }) => {
      const { left, width } = currentTarget.getBoundingClientRect();
      setShare(Math.min(1, Math.max(0, (clientX - left) / width)));
    },
    onPointerLeave: () => setShare(undefined),
  };
  return { index, marked: share === undefined ? undefined : index, events };
}

export interface PlotProps {
  /** Series that is drawn as an area. */
  readonly area: Series;
  /** Series that is drawn as a line inside the area. */
  readonly line?: Series;
  readonly scaleOf: (values: readonly number[]) => Scale;
  readonly format: (value: number) => string;
  readonly label: string;
  readonly marked: number | undefined;
}

/** Draws series with a vertical axis. A step without a measurement is a gap. */
export function Plot({ area, line, scaleOf, format, label, marked }: PlotProps) {
  const { ticks, share } = scaleOf([...area.values, ...(line?.values ?? [])].filter((value) => value !== null));
  const x = (index: number): number => (100 * index) / Math.max(1, area.values.length - 1);
  const y = (value: number): number => 100 - 100 * share(value);
  const trace = (run: Run): string =>
    run.map(([index, value]) => `${x(index).toFixed(1)},${y(value).toFixed(1)}`).join('L');
  const stroke = (series: Series): string =>
    runsOf(series)
      .map((run) => `M${trace(run)}`)
      .join('');
  const fill = runsOf(area).map((run) => `M${x(run[0]?.[0] ?? 0)},100L${trace(run)}V100Z`);
  return (
    <div class={line ? 'plot latency' : 'plot'}>
      <p class="ticks">
        {ticks.map((tick) => (
          <span>{format(tick)}</span>
        ))}
      </p>
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img" aria-label={label}>
        <path class="area" d={fill.join('')} />
        <path class="rules" d={ticks.map((tick) => `M0,${y(tick).toFixed(1)}H100`).join('')} />
        <path class="edge" d={stroke(area)} />
        {line && <path class="inner" d={stroke(line)} />}
        {marked !== undefined && <path class="mark" d={`M${x(marked)},0V100`} />}
      </svg>
    </div>
  );
}

/** Shows the times of the first, the middle and the last point. While the pointer marks a point, shows its time instead of the middle. */
export function Axis({ series: { endMs, stepMs, values }, marked }: { series: Series; marked: number | undefined }) {
  const timeOf = (at: number): string => clockText(endMs - (values.length - 1 - at) * stepMs);
  return (
    <p class="axis">
      <span>{timeOf(0)}</span>
      {marked === undefined ? <span class="middle">{timeOf((values.length - 1) / 2)}</span> : <b>{timeOf(marked)}</b>}
      <span>{timeOf(values.length - 1)}</span>
    </p>
  );
}

/** Consecutive points of a series without a gap, as pairs of index and value. */
type Run = (readonly [index: number, value: number])[];

function runsOf({ values }: Series): Run[] {
  const runs: Run[] = [];
  values.forEach((value, index) => {
    if (value === null) return;
    if ((values[index - 1] ?? null) === null) runs.push([]);
    runs.at(-1)?.push([index, value]);
  });
  // A single point would be invisible, so it becomes a short line.
  const beside = (index: number): number[] => [
    Math.max(0, index - 0.4),
    Math.min(Math.max(1, values.length - 1), index + 0.4),
  ];
  return runs.map((run) =>
    run.length > 1 ? run : run.flatMap(([index, value]) => beside(index).map((at) => [at, value] as const)),
  );
}
