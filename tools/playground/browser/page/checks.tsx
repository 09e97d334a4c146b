import type { JSX } from 'preact';
import { CHAPTERS } from '../../src/chapters';
import { type Bug, emptyScript } from '../../src/model/script';
import { useWords } from './context';
import type { Playback } from './playback';

/** Lists the invariants that the run watches, and offers the chapter's bugs. */
export function Checks({ playback }: { readonly playback: Playback }): JSX.Element {
  const { labels, invariants, bugs } = useWords();
  const { script, frame } = playback;
  const violation = frame?.violation;
  const names = new Set([...(frame?.checks ?? []), ...(violation ? [violation.invariant] : [])]);
  const offered = new Set([...CHAPTERS[script.chapter].bugs, ...(script.bug ? [script.bug] : [])]);
  const plant = (bug: Bug | undefined): void =>
    playback.open({ script: emptyScript(script.chapter, script.seed, bug), atMs: 0 });
  return (
    <section class="checks">
      <h2>{labels.invariants}</h2>
      <ul>
        {[...names].map((name) => {
          const broken = name === violation?.invariant;
          return (
            <li key={name} title={name}>
              <b class={broken ? 'no' : 'yes'} role="img" aria-label={broken ? labels.broken : labels.holds}>
                {broken ? '✗' : '✓'}
              </b>
              <span>
                {invariants[name] ?? name} {broken && <code class="violation">{violation.detail}</code>}
              </span>
            </li>
          );
        })}
      </ul>
      {[...offered].map((bug) => (
        <label key={bug} class="bug">
          <input
            type="checkbox"
            role="switch"
            checked={script.bug === bug}
            onChange={() => plant(script.bug === bug ? undefined : bug)}
          />
          <span>
            <b>{labels.plant}</b> {bugs[bug]}
          </span>
        </label>
      ))}
      {script.bug !== undefined && violation === undefined && <p class="hint">{labels.plantHint}</p>}
    </section>
  );
}
