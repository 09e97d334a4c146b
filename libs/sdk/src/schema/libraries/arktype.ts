import type { Fields } from '@synod/records';
import { instancesOf, type Library } from './library';

/** Part of a type that JSON Schema lacks. */
interface Gap {
  readonly code: string;
  /** Schema without that part. */
  readonly base: Fields;
  readonly domain?: string;
  readonly proto?: unknown;
}

export const ARKTYPE: Library = { options: { fallback: fill }, hasWideObjects: true };

function fill({ code, base, domain, proto }: Gap): Fields {
  switch (code) {
    case 'date':
      return { type: 'date' };
    case 'domain':
      return domain === 'bigint' ? { type: 'bigint' } : {};
    case 'proto':
      return instancesOf(proto);
    case 'arrayPostfix':
      return { type: 'array' };
    case 'predicate':
    case 'patternFlags':
    case 'patternIntersection':
    case 'defaultValue':
      return base;
    default:
      return {};
  }
}
