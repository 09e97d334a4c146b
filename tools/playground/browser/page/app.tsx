import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { EN } from '../../src/text/en';
import { ZH } from '../../src/text/zh';
import { Actions } from './actions';
import { Boards } from './boards';
import { Checks } from './checks';
import { Language, Prose, useUpdates } from './context';
import { Controls, Sharing } from './controls';
import { Diagram, type Selection } from './diagram';
import { Events } from './events';
import { useFocusKeeper } from './focus';
import { ChapterMenu, Exercises, Introduction } from './lesson';
import type { Playback } from './playback';
import { Ring } from './ring';
import { Source } from './source';
import { Tour } from './tour';

const WORDS = { en: EN, 'zh-CN': ZH };
type Tag = keyof typeof WORDS;

interface Props {
  readonly playback: Playback;
  readonly updateAddress: () => void;
}

export function App({ playback, updateAddress }: Props): JSX.Element {
  useUpdates(playback, 'state');
  const [language, setLanguage] = useState(preferredLanguage);
  const { script, frame, notices } = playback;
  const words = WORDS[language];
  const other = language === 'en' ? 'zh-CN' : 'en';

  const [selection, select] = useState<Selection | undefined>(undefined);
  useLayoutEffect(() => select(undefined), [playback.openCount]);
  useLayoutEffect(() => {
    document.documentElement.lang = language;
    document.title = `${words.lessons[script.chapter].title} · ${words.labels.title}`;
  }, [language, script.chapter]);

  const stage = useFocusKeeper();

  const switchLanguage = (): void => {
    history.replaceState(null, '', `?lang=${other}${location.hash}`);
    setLanguage(other);
  };
  const ring = frame?.scene.boards.find((board) => board.kind === 'ring');
  const message = frame?.scene.flights.find(({ id }) => selection?.kind === 'message' && id === selection.id);

  return (
    <Language.Provider value={words}>
      <header class="masthead">
        <p>
          <strong>{words.labels.title}</strong> <span>{words.labels.tagline}</span>
        </p>
        <ChapterMenu chapter={script.chapter} />
        <button lang={other} onClick={switchLanguage}>
          {words.labels.otherLanguage}
        </button>
      </header>
      <main>
        <div class="notices" role="alert">
          {notices.map((notice) => (
            <p key={notice}>
              <Prose text={words.notices[notice]} />
            </p>
          ))}
        </div>
        <Introduction chapter={script.chapter} />
        <section
          ref={stage}
          class="stage"
          aria-label={words.labels.cluster}
          aria-busy={frame === undefined || playback.busy}
        >
          <Tour playback={playback} />
          <div class="canvas">
            {ring !== undefined && <Ring board={ring} />}
            {frame !== undefined && ring === undefined && (
              <Diagram playback={playback} scene={frame.scene} selection={selection} select={select} />
            )}
            {playback.busy && <p class="waiting">{frame ? words.labels.replaying : words.labels.starting}</p>}
          </div>
          <Actions playback={playback} selection={selection} select={select} />
          <Controls playback={playback} />
          <Boards boards={frame?.scene.boards ?? []} />
        </section>
        <div class="exercises">
          <Exercises key={script.chapter} chapter={script.chapter} />
          <Sharing playback={playback} updateAddress={updateAddress} />
        </div>
        <div class="inspector">
          <Checks playback={playback} />
          <Source playback={playback} message={message} />
          <Events playback={playback} />
        </div>
      </main>
    </Language.Provider>
  );
}

function preferredLanguage(): Tag {
  const wanted = new URLSearchParams(location.search).get('lang') ?? navigator.language;
  return wanted.toLowerCase().startsWith('zh') ? 'zh-CN' : 'en';
}
