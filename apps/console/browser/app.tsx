import type { FunctionComponent } from 'preact';
import { useEffect, useErrorBoundary, useRef, useState } from 'preact/hooks';
import { type PageProps, useWords, WordsContext } from './context';
import { Collections } from './pages/collections';
import { Coordination } from './pages/coordination';
import { Jobs } from './pages/jobs';
import { Nodes } from './pages/nodes';
import { Overview } from './pages/overview';
import { Queues } from './pages/queues';
import { Shards } from './pages/shards';
import { SignIn } from './pages/sign-in';
import { Store } from './pages/store';
import { Top } from './pages/top';
import { Traces } from './pages/traces';
import { Usage } from './pages/usage';
import { DraftKeeper, OtherDrafts } from './parts/drafts';
import { Namespaces } from './parts/namespaces';
import { Notice } from './parts/panel';
import { Verdict } from './parts/verdict';
import { linkTo, type PageName, PAGES, usePlace } from './place';
import { signOut, useLive } from './server';
import { EN } from './text/en';
import { ZH } from './text/zh';

const LANGUAGE = 'synod-language';
const VIEWS: Readonly<Record<PageName, FunctionComponent<PageProps>>> = {
  overview: Overview,
  coordination: Coordination,
  store: Store,
  collections: Collections,
  queues: Queues,
  jobs: Jobs,
  shards: Shards,
  nodes: Nodes,
  traces: Traces,
  top: Top,
  usage: Usage,
};

export function App() {
  const [language, setLanguage] = useState(() => localStorage.getItem(LANGUAGE) ?? navigator.language);
  const [words, other] = language.startsWith('zh') ? [ZH, EN] : [EN, ZH];
  useEffect(() => void (document.documentElement.lang = words.code), [words]);
  const switchLanguage = (): void => {
    localStorage.setItem(LANGUAGE, other.code);
    setLanguage(other.code);
  };
  return (
    <WordsContext.Provider value={words}>
      <Frame>
        <button lang={other.code} onClick={switchLanguage}>
          {other.name}
        </button>
      </Frame>
    </WordsContext.Provider>
  );
}

function Frame({ children }: { children: preact.ComponentChildren }) {
  const words = useWords();
  const { page, query } = usePlace();
  const [version, setVersion] = useState(0);
  const refresh = (): void => setVersion((old) => old + 1);
  const { result: cluster, failure } = useLive('cluster', {}, { version });
  const needsUser = failure?.kind === 'unauthenticated';
  const main = useRef<HTMLElement>(null);
  useEffect(() => void (document.title = `${words.pages[page]} · Synod`), [words, page]);
  useEffect(() => {
    addEventListener('keydown', followShortcut);
    return () => removeEventListener('keydown', followShortcut);
  }, []);
  // The drafts outlast the end of a session, for the next login of the same user.
  const lastUser = useRef('');
  if (cluster !== undefined) lastUser.current = cluster.user ?? '';
  const View = VIEWS[page];
  const problem = needsUser ? undefined : (failure ?? cluster?.failure);
  return (
    <DraftKeeper user={lastUser.current}>
      <header>
        <button class="skip" onClick={() => main.current?.focus()}>
          {words.skip}
        </button>
        <span class="brand">
          <svg viewBox="0 0 16 16" aria-hidden="true">
            <circle cx="8" cy="4" r="3" />
            <circle cx="3.5" cy="12" r="3" />
            <circle cx="12.5" cy="12" r="3" />
          </svg>
          Synod
        </span>
        <nav hidden={needsUser}>
          {PAGES.map((name, index) => (
            <a
              key={name}
              href={linkTo(name)}
              aria-current={name === page && 'page'}
              aria-keyshortcuts={index < 9 ? `${index + 1}` : undefined}
            >
              {words.pages[name]}
            </a>
          ))}
        </nav>
        <span class="tools">
          {cluster !== undefined && <Namespaces key={cluster.user} />}
          {cluster?.user !== undefined && (
            <button onClick={() => void signOut().then(refresh)}>{words.signOut(cluster.user)}</button>
          )}
          {children}
        </span>
      </header>
      <main ref={main} tabIndex={-1} data-page={page}>
        {needsUser ? (
          <SignIn done={refresh} />
        ) : (
          <>
            <div class="title">
              <h1>{words.pages[page]}</h1>
              <Verdict cluster={failure === undefined ? cluster : undefined} />
            </div>
            {problem && (
              <Notice
                failure={problem}
                sentence={failure ? undefined : words.noCoordination}
                isStale={!!cluster?.shards.length}
              />
            )}
            <OtherDrafts />
            {cluster ? (
              <Guarded key={page} news={cluster}>
                <View key={cluster.user} {...{ cluster, query, refresh }} />
              </Guarded>
            ) : (
              !problem && <p class="empty">{words.loading}</p>
            )}
          </>
        )}
      </main>
    </DraftKeeper>
  );
}

/** Error boundary that shows a notice if its children fail to render. It renders them again whenever the `news` prop changes. */
function Guarded({ news, children }: { news: unknown; children: preact.ComponentChildren }) {
  const [error, retry] = useErrorBoundary() as [Error | undefined, () => void];
  useEffect(() => void (error && retry()), [news]);
  return error ? <Notice failure={{ kind: 'internal', message: String(error) }} /> : <>{children}</>;
}

/** Handles keyboard shortcuts: `1` to `9` open a page, and `/` focuses the search field. */
function followShortcut(event: KeyboardEvent): void {
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (isTyping || event.altKey || event.ctrlKey || event.metaKey) return;
  const page = PAGES[Number(event.key) - 1];
  if (page !== undefined) location.hash = linkTo(page);
  const field = event.key === '/' ? document.querySelector<HTMLElement>('input[type=search]') : null;
  if (field === null) return;
  event.preventDefault();
  field.focus();
}
