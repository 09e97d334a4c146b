// Texts that the visitor has typed and not saved. They stay in the tab's memory while the visitor looks at other pages.
import { type ComponentChildren, createContext, type JSX } from 'preact';
import { useContext, useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { useWords } from '../context';

/** Thing that a draft is about. */
export interface Subject {
  /** Link to the page with the draft's form. */
  readonly href: string;
  /** Name of the form, if that page has several. */
  readonly form?: string;
  /** Text of the link. */
  readonly label: string;
}

interface Draft extends Subject {
  readonly user: string;
  readonly value: unknown;
}

interface Keeper {
  readonly user: string;
  readonly drafts: ReadonlyMap<string, Draft>;
  /** Ids of the drafts whose forms are on the screen. */
  readonly shown: ReadonlyMap<string, true>;
  readonly setDraft: (id: string, draft: Draft | undefined) => void;
  readonly setShown: (id: string, isShown: true | undefined) => void;
}

const KeeperContext = createContext<Keeper | undefined>(undefined);

/** Keeps the drafts of each user apart, and makes the browser ask before it unloads the page with those of `user`. */
export function DraftKeeper({ user, children }: { user: string; children: ComponentChildren }): JSX.Element {
  const [drafts, setDraft] = useEntries<Draft>();
  const [shown, setShown] = useEntries<true>();
  const hasDrafts = [...drafts.values()].some((draft) => draft.user === user);
  useLayoutEffect(() => {
    if (!hasDrafts) return undefined;
    const ask = (event: Event): void => event.preventDefault();
    addEventListener('beforeunload', ask);
    return () => removeEventListener('beforeunload', ask);
  }, [hasDrafts]);
  return (
    <KeeperContext.Provider value={{ user, drafts, shown, setDraft, setShown }}>{children}</KeeperContext.Provider>
  );
}

/** Returns the draft about a subject, and a function that replaces it. Undefined stands for no draft. */
export function useDraft<Value>(subject: Subject): [draft: Value | undefined, keep: (next: Value | undefined) => void] {
  const { user, drafts, setDraft, setShown } = useContext(KeeperContext) as Keeper;
  const id = JSON.stringify([user, subject.href, subject.form]);
  useEffect(() => {
    setShown(id, true);
    return () => setShown(id, undefined);
  }, [id]);
  const keep = (value: Value | undefined): void =>
    setDraft(id, value === undefined ? undefined : { ...subject, user, value });
  return [drafts.get(id)?.value as Value | undefined, keep];
}

/** Links to the drafts whose forms are not on the screen. */
export function OtherDrafts(): JSX.Element | null {
  const words = useWords();
  const { user, drafts, shown } = useContext(KeeperContext) as Keeper;
  const others = [...drafts].filter(([id, draft]) => draft.user === user && !shown.has(id));
  if (others.length === 0) return null;
  return (
    <p class="notice drafts">
      {words.drafts}
      {others.map(([id, { href, label }]) => (
        <a key={id} href={href}>
          <bdi>{label}</bdi>
        </a>
      ))}
    </p>
  );
}

function useEntries<Value>(): [ReadonlyMap<string, Value>, (id: string, value: Value | undefined) => void] {
  const [entries, setEntries] = useState<ReadonlyMap<string, Value>>(new Map());
  const set = (id: string, value: Value | undefined): void =>
    setEntries((old) => {
      const next = new Map(old);
      if (value === undefined) next.delete(id);
      else next.set(id, value);
      return next;
    });
  return [entries, set];
}
