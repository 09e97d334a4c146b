import { spanIncludes, type Span } from '../state/span';

/**
 * Finds the items whose ranges contain a key. Each item is filed under the prefix that all keys of its range share. A search therefore
 * tests only the items under the prefixes of the key.
 */
export class SpanIndex<T> {
  /** Items with their ranges, by the length of the prefix and then by the prefix as Latin-1 text. */
  private readonly byLength = new Map<number, Map<string, Map<T, Span>>>();

  add(span: Span, item: T): void {
    const prefix = sharedPrefix(span);
    const byPrefix = this.byLength.get(prefix.length) ?? new Map<string, Map<T, Span>>();
    const items = byPrefix.get(prefix) ?? new Map<T, Span>();
    this.byLength.set(prefix.length, byPrefix.set(prefix, items.set(item, span)));
  }

  delete(span: Span, item: T): void {
    const prefix = sharedPrefix(span);
    const byPrefix = this.byLength.get(prefix.length);
    const items = byPrefix?.get(prefix);
    items?.delete(item);
    if (items?.size === 0) byPrefix?.delete(prefix);
    if (byPrefix?.size === 0) this.byLength.delete(prefix.length);
  }

  /** Calls `visit` for each item whose range contains `key`. */
  forEachAt(key: Buffer, visit: (item: T) => void): void {
    for (const [length, byPrefix] of this.byLength) {
      const items = length > key.length ? undefined : byPrefix.get(key.toString('latin1', 0, length));
      if (items !== undefined) for (const [item, span] of items) if (spanIncludes(span, key)) visit(item);
    }
  }
}

function sharedPrefix({ start, end }: Span): string {
  if (end === undefined) return '';
  let length = 0;
  while (length < start.length && start[length] === end[length]) length++;
  // The range of the prefix `a/` ends at `a0`. It contains no key with the last byte of its end.
  if (length === end.length - 1 && (start[length] ?? NaN) + 1 === end[length]) length++;
  return start.toString('latin1', 0, length);
}
