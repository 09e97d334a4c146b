import type { ComponentChildren, JSX } from 'preact';
import { CHAPTERS } from '../../src/chapters';
import type { Flight } from '../../src/model/scene';
import type { Topic } from '../../src/model/topics';
import { useWords } from './context';
import type { Playback } from './playback';

/** Matches a comment, a string or a keyword. Each kind has its own group. */
const TOKEN =
  /(\/\/.*|^\/\*.*|^\*(?!\w).*)|('[^']*'|`[^`]*`)|\b(async|await|break|case|const|continue|else|export|for|function|if|let|new|of|private|return|switch|throw|while|yield)\b/g;
const TOKEN_CLASSES = ['comment', 'string', 'keyword'];

/** Shows the code that handles the selected message, the step of the tour or the latest event. After a violation, shows the planted bug. */
export function Source({ playback, message }: { playback: Playback; message: Flight | undefined }): JSX.Element | null {
  const { labels } = useWords();
  const { script, frame } = playback;
  const patch = frame?.violation && script.bug && PATCHES[script.bug];
  if (patch) {
    return (
      <Listing title={labels.patch} {...patch}>
        <del>- {patch.find}</del>
        <ins>+ {patch.replace}</ins>
      </Listing>
    );
  }
  const excerpt = EXCERPTS[message?.topic ?? topicOf(playback)];
  if (excerpt === undefined) return null;
  return (
    <Listing key={excerpt.code} title={labels.source} {...excerpt}>
      {excerpt.code.split('\n').map((line, index) => (
        <span key={index} style={{ '--indent': Math.max(0, line.search(/\S/)) }}>
          {highlight(line.trimStart())}
        </span>
      ))}
    </Listing>
  );
}

function Listing(props: { title: string; file: string; line: number; children: ComponentChildren }): JSX.Element {
  return (
    <section class="source">
      <h2>{props.title}</h2>
      <p class="path">{`${props.file}:${props.line}`.split(/(?<=\/)/).map((part) => [part, <wbr />])}</p>
      <pre tabIndex={0}>{props.children}</pre>
    </section>
  );
}

function topicOf({ script, frame, focus }: Playback): Topic {
  const step = CHAPTERS[script.chapter].steps[Math.max(0, (frame?.tour.begun ?? 0) - 1)];
  const note = frame?.notes.findLast(({ topic }) => topic in EXCERPTS);
  return (focus === 'tour' ? (step ?? note) : (note ?? step))?.topic ?? 'commit-request';
}

function highlight(line: string): ComponentChildren[] {
  // `split` returns the plain text before each match, followed by the match's groups.
  return line.split(TOKEN).map((part, index) => {
    const kind = TOKEN_CLASSES[(index % (TOKEN_CLASSES.length + 1)) - 1];
    return kind === undefined || !part ? part : <i class={kind}>{part}</i>;
  });
}
