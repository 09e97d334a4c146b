import { useEffect, useState } from 'preact/hooks';
import { keepOwnerKey } from './server';

export const PAGES = [
  'overview',
  'coordination',
  'store',
  'collections',
  'queues',
  'jobs',
  'shards',
  'nodes',
  'traces',
  'top',
  'usage',
] as const;
export type PageName = (typeof PAGES)[number];

/** Current page and its parameters. Both are stored in the URL, as in `#store?prefix=user/`, so every view has a link. */
export interface Place {
  readonly page: PageName;
  readonly query: Readonly<Record<string, string | undefined>>;
}

export function linkTo(page: PageName, query: Place['query'] = {}): string {
  const given = Object.entries(query).flatMap(([name, value]) => (value ? [[name, value]] : []));
  return given.length === 0 ? `#${page}` : `#${page}?${new URLSearchParams(given)}`;
}

/** Returns a link that may scroll out of the window. Without the slash, accessibility tools take it for a hidden jump within the page. */
export function scrollingLinkTo(page: PageName, query: Place['query']): string {
  return linkTo(page, query).replace('#', '#/');
}

export function usePlace(): Place {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => {
      keepOwnerKey();
      setHash(location.hash);
    };
    addEventListener('hashchange', follow);
    follow();
    return () => removeEventListener('hashchange', follow);
  }, []);
  const [, name, query] = /^#\/?(\w*)\??(.*)$/.exec(hash) ?? [];
  return {
    page: PAGES.find((page) => page === name) ?? 'overview',
    query: Object.fromEntries(new URLSearchParams(query)),
  };
}
