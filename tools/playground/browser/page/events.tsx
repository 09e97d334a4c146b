import type { JSX } from 'preact';
import { TOPICS } from '../../src/model/topics';
import { classes, Sentence, useWords } from './context';
import type { Playback } from './playback';

/** Lists the latest events in order. A click on an event goes back to its time. */
export function Events({ playback }: { readonly playback: Playback }): JSX.Element {
  const { labels } = useWords();
  const { notes = [], noteCount = 0, atMs } = playback.frame ?? {};
  return (
    <section class="events">
      <h2>{labels.events}</h2>
      <div class="scroller">
        {notes.length === 0 && <p class="hint">{labels.noEvents}</p>}
        <ol>
          {notes.map((note, index) => (
            <li key={noteCount - notes.length + index}>
              <button
                class={classes(TOPICS[note.topic] === undefined && 'fault', note.atMs === atMs && 'now')}
                onClick={() => playback.seek(note.atMs)}
              >
                <time>{(note.atMs / 1_000).toFixed(2)}</time>{' '}
                <span>
                  <Sentence fact={note} />
                </span>
              </button>
            </li>
          ))}
        </ol>
      </div>
    </section>
  );
}
