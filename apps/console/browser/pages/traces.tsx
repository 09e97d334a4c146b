import { useLayoutEffect, useState } from 'preact/hooks';
import type { Story, StoryStep } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { durationText, numberText } from '../format';
import { Choices } from '../parts/browse';
import { Loaded, Panel } from '../parts/panel';
import { linkTo } from '../place';
import { useLive } from '../server';

/** Each answer costs a call to every node. */
const REFRESH_MS = 10_000;
/** Depth beyond which steps are indented no further, so that their text keeps some room. */
const INDENTS_MAX = 10;

/** Shows the story of the trace id that the URL names. */
export function Traces({ query }: PageProps) {
  const all = useWords();
  const words = all.traces;
  const id = query['id'] ?? '';
  const [typed, setTyped] = useState(id);
  const [version, setVersion] = useState(0);
  // An effect after the paint would erase what was typed meanwhile.
  useLayoutEffect(() => setTyped(id), [id]);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (typed.trim() === id) setVersion(version + 1);
    else location.hash = linkTo('traces', { ...query, id: typed.trim() });
  };
  const form = (
    <form role="search" onSubmit={submit}>
      <input
        type="search"
        value={typed}
        onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        aria-label={words.id}
        placeholder={words.id}
        autocapitalize="off"
        spellcheck={false}
      />
      <button>{all.show}</button>
    </form>
  );
  return (
    <div class="grid">
      <Panel name="story" title={words.title} aside={form}>
        {id === '' ? (
          <p class="empty">
            {words.intro} <code>synod kv put greeting hello --trace</code>
          </p>
        ) : (
          <LiveStory id={id} query={query} version={version} />
        )}
      </Panel>
    </div>
  );
}

function LiveStory({ id, query, version }: { id: string; query: PageProps['query']; version: number }) {
  const words = useWords().traces;
  const live = useLive('story', { id, inFull: query['calls'] === 'all' }, { everyMs: REFRESH_MS, version });
  return (
    <>
      <div class="head">
        <code class="subject">{live.result?.traceId}</code>
        <Choices page="traces" query={query} name="calls" choices={words.calls} />
      </div>
      <Loaded live={live}>
        {(story) => (
          <>
            <Notes {...story} />
            {story.steps.length > 0 && <Steps steps={story.steps} />}
          </>
        )}
      </Loaded>
    </>
  );
}

/** Says what a story lacks, in the visitor's language. The cluster's own notes follow, in English. */
function Notes({ steps, notes, silentNodes, droppedSteps }: Story) {
  const words = useWords().traces;
  if (notes.length === 0) return null;
  return (
    <p class="notice">
      <span role="status">
        {steps.length === 0 ? words.none : words.incomplete}{' '}
        {silentNodes.length > 0 && words.silent(silentNodes.join(', '))}{' '}
        {droppedSteps > 0 && words.dropped(numberText(droppedSteps))}
      </span>
      {notes.map((note) => (
        <small lang="en">{note}</small>
      ))}
    </p>
  );
}

function Steps({ steps }: { steps: readonly StoryStep[] }) {
  const words = useWords().traces;
  const endMs = Math.max(...steps.map(({ offsetMs, durationMs }) => offsetMs + durationMs));
  const percent = (ms: number): string => `${(100 * ms) / (endMs || 1)}%`;
  return (
    <>
      <p class="axis">
        <span>0</span>
        <span>{durationText(endMs)}</span>
      </p>
      <ol>
        {steps.map(({ depth, node, text, offsetMs, durationMs, running, failure }) => (
          <li aria-level={depth + 1} class={failure !== '' ? 'failed' : running ? 'running' : undefined}>
            <span class="faint">{node}</span>
            <span class="step" style={{ '--depth': Math.min(depth, INDENTS_MAX) }}>
              <span lang="en">{text}</span> {failure !== '' && <b class="tag silent">{words.failed(failure)}</b>}
            </span>
            <span class="number">{running ? words.running : durationText(durationMs)}</span>
            <span class="track">
              <i style={{ marginLeft: percent(offsetMs), width: percent(durationMs) }} />
            </span>
          </li>
        ))}
      </ol>
      <p class="hint">{words.clocks}</p>
    </>
  );
}
