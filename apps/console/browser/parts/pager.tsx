// Links between the pages of a list. One parameter of the address holds the list's position, so every page has a link.
import type { JSX } from 'preact';
import { type CountedPage, PAGE_ROWS } from '../../src/api';
import { useWords } from '../context';
import { numberText } from '../format';
import { linkTo, type Place } from '../place';

/** Number of earlier cursors that an address keeps. */
const TRAIL_MAX = 100;

type Query = Place['query'];

interface ListProps extends Place {
  /** Parameter with the position; `from` by default. A page with several lists has one for each. */
  readonly name?: string;
}

/** Returns the parameters that lead to the first page of a list. */
export function firstPage(name: string = 'from'): Query {
  return { [name]: '', [`${name}.trail`]: '', [`${name}.before`]: '' };
}

/** Returns the number of rows that the address skips in a list with a `CountPager`. */
export function skipIn(query: Query, name: string = 'from'): number {
  const skip = Number(query[name]);
  return Number.isSafeInteger(skip) && skip > 0 ? skip : 0;
}

/** Pager for a list whose cursors lead only forward, so the address also keeps those of the pages before. */
export function CursorPager({
  name = 'from',
  next,
  ...place
}: ListProps & { next: string | undefined }): JSX.Element | null {
  const from = place.query[name] ?? '';
  const trail = from === '' ? [] : trailIn(place.query[`${name}.trail`]);
  const at = (cursor: string, before: readonly string[]): Query => ({
    [name]: cursor,
    [`${name}.trail`]: before.length === 0 ? '' : JSON.stringify(before.slice(-TRAIL_MAX)),
  });
  const previous = trail.at(-1);
  return (
    <Links
      {...place}
      first={from === '' ? undefined : firstPage(name)}
      previous={previous === undefined ? undefined : at(previous, trail.slice(0, -1))}
      next={next === undefined ? undefined : at(next, [...trail, from])}
    />
  );
}

interface TwoWayProps extends Place {
  /** Cursors of the page; undefined while it loads, or if it cannot be read. */
  readonly of: { readonly previous?: string | undefined; readonly next?: string | undefined } | undefined;
}

/** Pager for a list whose cursors lead both ways. The address has one of `from` and `from.before`. */
export function TwoWayPager({ of, ...place }: TwoWayProps): JSX.Element | null {
  const { previous, next } = of ?? {};
  const hasCursor = Boolean(place.query['from'] || place.query['from.before']);
  const isAtStart = of !== undefined && previous === undefined;
  return (
    <Links
      {...place}
      first={hasCursor && !isAtStart ? firstPage() : undefined}
      previous={previous === undefined ? undefined : { ...firstPage(), 'from.before': previous }}
      next={next === undefined ? undefined : { ...firstPage(), from: next }}
    />
  );
}

interface CountProps extends ListProps {
  readonly of: CountedPage<unknown>;
  readonly size?: number;
}

/** Pager for a list that skips a number of rows. */
export function CountPager({ name = 'from', of, size = PAGE_ROWS, ...place }: CountProps): JSX.Element | null {
  const { skip, count } = of;
  const at = (rows: number): Query => ({ [name]: rows > 0 ? String(rows) : '' });
  return (
    <Links
      {...place}
      position={`${numberText(skip + 1)}–${numberText(Math.min(count, skip + size))}`}
      first={skip > 0 ? at(0) : undefined}
      previous={skip > 0 ? at(skip - size) : undefined}
      next={skip + size < count ? at(skip + size) : undefined}
    />
  );
}

type LinksProps = Place & Record<'first' | 'previous' | 'next', Query | undefined> & { readonly position?: string };

function Links({ page, query, position, first, previous, next }: LinksProps): JSX.Element | null {
  const words = useWords();
  if ((first ?? previous ?? next) === undefined) return null;
  const link = (target: Query | undefined, label: string): JSX.Element | undefined =>
    target && <a href={linkTo(page, { ...query, ...target })}>{label}</a>;
  return (
    <p class="pager">
      {position && <span class="faint">{position}</span>}
      {link(first, words.firstPage)}
      {link(previous, words.previousPage)}
      {link(next, words.nextPage)}
    </p>
  );
}

/** Returns no cursors for an address that was cut or changed. */
function trailIn(text: string | undefined): string[] {
  try {
    const trail: unknown = JSON.parse(text ?? '[]');
    return Array.isArray(trail) && trail.every((cursor) => typeof cursor === 'string') ? trail : [];
  } catch {
    return [];
  }
}
