import type { JSX } from 'preact';
import { CHAPTER_IDS, type ChapterId, type Part, PARTS } from '../../src/model/script';
import { Prose, useWords } from './context';

interface Props {
  readonly chapter: ChapterId;
}

const PART_LIST = Object.entries(PARTS) as [Part, readonly ChapterId[]][];

export function ChapterMenu({ chapter }: Props): JSX.Element {
  const { labels, parts, lessons } = useWords();
  return (
    <select
      aria-label={labels.chapters}
      value={chapter}
      onChange={({ currentTarget }) => (location.hash = `chapter=${currentTarget.value}`)}
    >
      {PART_LIST.map(([part, chapters]) => (
        <optgroup key={part} label={parts[part]}>
          {chapters.map((id) => (
            <option key={id} value={id}>
              {CHAPTER_IDS.indexOf(id) + 1}. {lessons[id].title}
            </option>
          ))}
        </optgroup>
      ))}
    </select>
  );
}

export function Introduction({ chapter }: Props): JSX.Element {
  const { parts, lessons } = useWords();
  const [part = 'sandbox'] = PART_LIST.find(([, chapters]) => chapters.includes(chapter)) ?? [];
  return (
    <div class="introduction">
      <p class="eyebrow">
        {parts[part]} · {CHAPTER_IDS.indexOf(chapter) + 1}/{CHAPTER_IDS.length}
      </p>
      <h1>{lessons[chapter].title}</h1>
      {lessons[chapter].intro.map((text) => (
        <p key={text}>
          <Prose text={text} />
        </p>
      ))}
    </div>
  );
}

export function Exercises({ chapter }: Props): JSX.Element {
  const { labels, lessons } = useWords();
  const { experiment, question, answer } = lessons[chapter];
  return (
    <>
      <h2>{labels.experiment}</h2>
      <p>
        <Prose text={experiment} />
      </p>
      <h2>{labels.question}</h2>
      <p>
        <Prose text={question} />
      </p>
      <details>
        <summary>{labels.showAnswer}</summary>
        <p>
          <Prose text={answer} />
        </p>
      </details>
    </>
  );
}
