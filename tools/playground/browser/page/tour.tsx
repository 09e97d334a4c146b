import type { JSX } from 'preact';
import { CHAPTER_IDS } from '../../src/model/script';
import { fill } from '../../src/text/types';
import { classes, Prose, useWords } from './context';
import type { Playback } from './playback';

/** Explains the latest step of the tour, and offers the next one. All states share one button, so that the keyboard's focus stays on it. */
export function Tour({ playback }: { readonly playback: Playback }): JSX.Element {
  const { labels, lessons } = useWords();
  const { script, frame } = playback;
  if (frame?.violation !== undefined) return <Verdict playback={playback} invariant={frame.violation.invariant} />;
  const { steps } = lessons[script.chapter];
  const { begun = 0, step = 'reached' } = frame?.tour ?? {};
  const [action = '', result = ''] = steps[begun - 1] ?? [];
  const [upcoming] = steps[begun] ?? [];
  const nextChapter = CHAPTER_IDS[CHAPTER_IDS.indexOf(script.chapter) + 1];

  const opening = steps.length === 0 ? labels.freePlay : labels.begin;
  const text = begun === 0 ? opening : { running: `${action}…`, reached: result, missed: labels.missed }[step];
  const [label, onClick] =
    step === 'running'
      ? [labels.skip, () => playback.finishStep()]
      : upcoming !== undefined
        ? [upcoming, () => playback.command({ verb: 'next' })]
        : [`${labels.nextChapter} →`, () => (location.hash = `chapter=${nextChapter}`)];
  return (
    <div class={classes('tour', steps.length === 0 && 'empty')} data-step={begun} data-state={step}>
      <p aria-live="polite">
        {begun > 0 && <span class="eyebrow">{fill(labels.step, { step: begun, steps: steps.length })}</span>}
        {script.bug !== undefined && begun > 0 && step === 'reached' && <b>{labels.withoutBug} </b>}
        <Prose text={text} />
      </p>
      {steps.length > 0 && (
        <button class={step === 'running' ? '' : 'primary'} onClick={onClick}>
          {label}
        </button>
      )}
    </div>
  );
}

function Verdict({ playback, invariant }: { readonly playback: Playback; readonly invariant: string }): JSX.Element {
  const { labels, invariants } = useWords();
  return (
    <div class="tour verdict" role="alert">
      <p>
        <strong>
          {playback.script.bug === undefined || invariant === 'uncaught' ? labels.unexpected : labels.caught}
        </strong>{' '}
        {labels.violated} <em>{invariants[invariant] ?? invariant}</em> {labels.interleaving}
      </p>
    </div>
  );
}
