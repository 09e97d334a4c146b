import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Frame } from '../../src/model/scene';
import { TOPICS } from '../../src/model/topics';
import { classes, Sentence, useWords } from './context';
import type { Playback } from './playback';

/** Lists the latest events in order. A click on an event goes to its time; later events stay in the list, so the reader can return. */
export function Events({ playback }: { readonly playback: Playback }): JSX.Element {
  const { labels } = useWords();
  const { frame, furthest, script } = playback;
  const { notes = [], noteCount = 0 } = (covers(furthest, frame) ? furthest : frame) ?? {};
  const firstIndex = noteCount - notes.length;
  const nowMs = frame?.notes.at(-1)?.atMs ?? 0;
  const rows = useMemo(
    () =>
      notes.map((note, index) => (
        <li key={firstIndex + index}>
          <button
            class={classes(
              TOPICS[note.topic] === undefined && 'fault',
              note.atMs === nowMs && 'now',
              note.atMs > nowMs && 'future',
            )}
            onClick={() => playback.seek(note.atMs)}
          >
            <time>{(note.atMs / 1_000).toFixed(2)}</time>{' '}
            <span>
              <Sentence fact={note} />
            </span>
          </button>
        </li>
      )),
    [script, noteCount, nowMs],
  );
  return (
    <section class="events">
      <h2>{labels.events}</h2>
      <div class="scroller">
        <ol>{rows}</ol>
        {notes.length === 0 && <p class="hint">{labels.noEvents}</p>}
        {firstIndex > 0 && <p class="hint">{labels.earlierEvents}</p>}
      </div>
    </section>
  );
}

/** Reports whether the event list of `later` includes every event since `earlier`. */
function covers(later: Frame | undefined, earlier: Frame | undefined): boolean {
  return later !== undefined && earlier !== undefined && later.noteCount - later.notes.length <= earlier.noteCount;
}
