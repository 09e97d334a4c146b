import { rightOf } from '@synod/access';
import { spanIncludes, spanOf, spanWithin, type Span } from '../span';
import { type Access, encodePermission, type Permission } from './auth-space';

/** Kind of access that a request needs: reading or writing. */
export type Use = Exclude<Access, 'readwrite'>;

/** Permissions that one user has through all of its roles. */
export class Grants {
  private readonly spans: Readonly<Record<Use, readonly Span[]>>;
  private ofKeys: Grants | undefined;

  constructor(
    /** Whether the user has the root role, which permits everything. */
    readonly administrator: boolean,
    readonly permissions: readonly Permission[],
  ) {
    this.spans = { read: granted(permissions, 'read'), write: granted(permissions, 'write') };
  }

  /** Returns these grants without the permissions that stand for a right to the store, to jobs or to operate. */
  withoutRights(): Grants {
    this.ofKeys ??= new Grants(
      this.administrator,
      this.permissions.filter((permission) => rightOf(encodePermission(permission)) === undefined),
    );
    return this.ofKeys;
  }

  /** Reports whether the user has access to every key of a range. Several adjacent permissions can cover the range together. */
  allow(use: Use, key: Buffer, rangeEnd: Buffer): boolean {
    if (this.administrator) return true;
    const requested = spanOf(key, rangeEnd);
    // An empty range returns no data. It still needs permission for its first key, so that no caller can avoid the check with an empty
    // range.
    if (isEmpty(requested)) return this.spans[use].some((span) => spanIncludes(span, key));
    return this.spans[use].some((span) => spanWithin(requested, span));
  }
}

function isEmpty({ start, end }: Span): boolean {
  return end !== undefined && Buffer.compare(start, end) >= 0;
}

/** Returns the readable or writable key ranges for a set of permissions, sorted and merged. */
function granted(permissions: readonly Permission[], use: Use): Span[] {
  const spans = permissions
    .filter(({ access }) => access === use || access === 'readwrite')
    .map(({ key, rangeEnd }) => spanOf(key, rangeEnd))
    .filter((span) => !isEmpty(span))
    .sort((a, b) => Buffer.compare(a.start, b.start));
  const merged: Span[] = [];
  for (const span of spans) {
    const last = merged.at(-1);
    if (last !== undefined && reaches(last, span.start))
      merged.splice(-1, 1, { start: last.start, end: later(last, span) });
    else merged.push(span);
  }
  return merged;
}

function reaches({ end }: Span, start: Buffer): boolean {
  return end === undefined || Buffer.compare(end, start) >= 0;
}

function later(a: Span, b: Span): Buffer | undefined {
  if (a.end === undefined || b.end === undefined) return undefined;
  return Buffer.compare(a.end, b.end) >= 0 ? a.end : b.end;
}
