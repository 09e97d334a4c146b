import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { parseSeed } from '../../src/model/link';
import { emptyScript, TICK_MS } from '../../src/model/script';
import { fill } from '../../src/text/types';
import { useWords } from './context';
import type { Playback } from './playback';

const SPEEDS = [0.25, 0.5, 1, 2, 4];
/** Time for which the button shows the result of copying. */
const FEEDBACK_MS = 2_000;

/** Outlines of the icons, on a grid of 16 by 16. */
const ICONS = {
  restart: 'M8 2a6 6 0 1 1-5.7 7.9l1.9-.6A4 4 0 1 0 5.2 5.2L7 7H2V2l1.8 1.8A6 6 0 0 1 8 2z',
  back: 'M3 3h2v10H3zM13 3v10L6 8z',
  play: 'M4 2v12l10-6z',
  pause: 'M3 2h4v12H3zM9 2h4v12H9z',
  forward: 'M11 3h2v10h-2zM3 3v10l7-5z',
};

/** Buttons and slider that move through time. */
export function Controls({ playback }: { readonly playback: Playback }): JSX.Element {
  const { labels } = useWords();
  const { script, frame, playing, furthest, speed } = playback;
  const atMs = frame?.atMs ?? 0;
  const time = fill(labels.seconds, { seconds: (atMs / 1_000).toFixed(2) });
  const button = (icon: keyof typeof ICONS, onClick: () => void): JSX.Element => (
    <button class="icon" aria-label={labels[icon]} title={labels[icon]} onClick={onClick}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <path d={ICONS[icon]} />
      </svg>
    </button>
  );
  const changeSpeed = (value: string): void => playback.setSpeed(Number(value));
  return (
    <div class="controls">
      {button('restart', () =>
        playback.open({ script: emptyScript(script.chapter, script.seed, script.bug), atMs: 0 }),
      )}
      {button('back', () => playback.previousEvent())}
      {playing ? button('pause', () => playback.pause()) : button('play', () => playback.play())}
      {button('forward', () => playback.nextEvent())}
      <select
        aria-label={labels.speed}
        title={labels.speed}
        value={speed}
        onChange={(event) => changeSpeed(event.currentTarget.value)}
      >
        {SPEEDS.map((value) => (
          <option key={value} value={value}>
            {value}×
          </option>
        ))}
      </select>
      <div class="timeline">
        <input
          type="range"
          aria-label={labels.time}
          aria-valuetext={time}
          max={furthest?.atMs ?? atMs}
          step={TICK_MS}
          value={atMs}
          onInput={(event) => playback.seek(event.currentTarget.valueAsNumber)}
        />
        <span>{time}</span>
      </div>
    </div>
  );
}

/** Seed, digest and link of the run. */
export function Sharing({ playback, updateAddress }: { playback: Playback; updateAddress: () => void }): JSX.Element {
  const { labels } = useWords();
  const { script, frame } = playback;
  const [copyLabel, setCopyLabel] = useState<'copyLink' | 'copied' | 'copyFailed'>('copyLink');
  /** Text of the seed field while the reader edits it. */
  const [draft, setDraft] = useState<string | undefined>(undefined);
  useEffect(() => {
    const timer = setTimeout(() => setCopyLabel('copyLink'), FEEDBACK_MS);
    return () => clearTimeout(timer);
  }, [copyLabel]);

  const copy = async (): Promise<void> => {
    updateAddress();
    await navigator.clipboard.writeText(location.href);
  };
  const reseed = (text: string): void => {
    const seed = parseSeed(text);
    setDraft(undefined);
    if (seed === undefined) playback.notify(['seed']);
    else playback.open({ script: emptyScript(script.chapter, seed, script.bug), atMs: 0 });
  };
  return (
    <div class="sharing">
      <div class="row">
        <label>
          {labels.seed}{' '}
          <input
            inputMode="numeric"
            size={9}
            value={draft ?? script.seed}
            onInput={(event) => setDraft(event.currentTarget.value)}
            onChange={(event) => reseed(event.currentTarget.value)}
          />
        </label>
        <button
          aria-live="polite"
          onClick={() =>
            void copy().then(
              () => setCopyLabel('copied'),
              () => setCopyLabel('copyFailed'),
            )
          }
        >
          {labels[copyLabel]}
        </button>
      </div>
      <p class="hint">
        {labels.digest} <code class="digest">{frame?.digest}</code>
      </p>
    </div>
  );
}
