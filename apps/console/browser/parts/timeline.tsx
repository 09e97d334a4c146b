import type { Attempt } from '../../src/api';
import { useWords } from '../context';
import { durationText } from '../format';

const ROW_PX = 14;

/** Draws each attempt of a job as a bar, in a lane for its worker. */
export function Timeline({ attempts }: { attempts: readonly Attempt[] }) {
  const words = useWords().job;
  if (attempts.length === 0) return <p class="empty">{words.noTimeline}</p>;
  const fromMs = Math.min(...attempts.map(({ startedMs }) => startedMs));
  const spanMs = Math.max(1, ...attempts.map(({ endedMs }) => endedMs - fromMs));
  const percent = (ms: number): string => `${((100 * ms) / spanMs).toFixed(2)}%`;
  const nodes = [...new Set(attempts.map(({ node }) => node))].sort();
  const outcomes: Readonly<Record<string, string>> = words.outcomes;
  return (
    <>
      {nodes.map((node) => {
        const own = attempts.filter((attempt) => attempt.node === node);
        const rows = rowsOf(own);
        return (
          <div class="lane" key={node}>
            <span>{node}</span>
            <svg height={(Math.max(...rows) + 1) * ROW_PX} role="img" aria-label={words.attempts(own.length)}>
              {own.map(({ attempt, kind, outcome, startedMs, endedMs }, index) => (
                <rect
                  key={attempt}
                  class={`${kind} ${outcome}`}
                  x={percent(startedMs - fromMs)}
                  y={(rows[index] ?? 0) * ROW_PX}
                  width={percent(Math.max(endedMs - startedMs, spanMs / 250))}
                  height={ROW_PX - 1}
                  rx="2"
                >
                  <title>{`${attempt} · ${outcomes[outcome] ?? outcome} · ${durationText(endedMs - startedMs)}`}</title>
                </rect>
              ))}
            </svg>
          </div>
        );
      })}
      <div class="lane">
        <span />
        <p class="axis">
          <span>0</span>
          <span>{durationText(spanMs / 2)}</span>
          <span>{durationText(spanMs)}</span>
        </p>
      </div>
      <p class="legend">
        {Object.entries(words.bars).map(([kind, label]) => (
          <span>
            <i class={`swatch ${kind}`} />
            {label}
          </span>
        ))}
      </p>
    </>
  );
}

/** Assigns each attempt to the first timeline row that is free when the attempt starts. The attempts must be sorted by start time. */
function rowsOf(attempts: readonly Attempt[]): number[] {
  const freeAtMs: number[] = [];
  return attempts.map(({ startedMs, endedMs }) => {
    const free = freeAtMs.findIndex((atMs) => atMs <= startedMs);
    const row = free < 0 ? freeAtMs.length : free;
    freeAtMs[row] = endedMs;
    return row;
  });
}
