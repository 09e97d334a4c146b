import { asDeclared, type DeclaredIndex, type Definition, isHiddenIndex } from './definition';
import { asDeclaredReference, type DeclaredCheck, type DeclaredReference } from './rule';

interface Built {
  readonly state: 'building' | 'ready';
}

/** Definition as users see it. It lacks the ids, the hidden indexes and the secret. */
export interface Info extends Pick<Definition, 'key' | 'version' | 'shape' | 'derives' | 'referrers' | 'restoring'> {
  readonly name: string;
  readonly indexes: readonly (DeclaredIndex & Built)[];
  readonly checks?: readonly (DeclaredCheck & Built)[];
  readonly references?: readonly (DeclaredReference & Built)[];
}

/** Returns a copy of the public parts of a definition. */
export function infoOf(collection: string, definition: Definition): Info {
  const { key, indexes, version, shape, derives, checks, references, referrers, restoring } = definition;
  const built = ({ state }: { readonly state: string }): Built => ({ state: state === 'ready' ? state : 'building' });
  return {
    name: collection,
    key: [...key],
    indexes: indexes
      .filter((index) => !isHiddenIndex(index))
      .map((index) => ({ ...asDeclared(index), ...built(index) })),
    ...(version !== undefined && { version }),
    ...(shape !== undefined && { shape: JSON.parse(JSON.stringify(shape)) as typeof shape }),
    ...(derives && { derives }),
    ...(checks && {
      checks: checks.map((check) => ({ name: check.name, condition: check.condition, ...built(check) })),
    }),
    ...(references && { references: references.map((each) => ({ ...asDeclaredReference(each), ...built(each) })) }),
    ...(referrers && { referrers: [...referrers] }),
    ...(restoring && { restoring }),
  };
}
