// A local run keeps the invariant `one-result-for-each-key` in memory, where its results are anyway.
import { Layout } from '@synod/records';
import { addKeyOnce, keyName } from '../output/result-keys';
import { anObject, rule, type Rule } from '../settings/rules';

/** Key fields of each collection, by its name. */
type CollectionKeys = Readonly<Record<string, readonly string[]>>;

const someFields = rule(
  'a list of the key fields',
  (it) => Array.isArray(it) && it.length > 0 && it.every((name) => typeof name === 'string'),
);

export const someKeys: Rule = (keys, path) => {
  anObject(keys, path);
  for (const [name, key] of Object.entries(keys as object)) someFields(key, `${path}.${name}`);
};

/** Keys of the results of a local run. */
export class LocalKeys {
  private readonly inStore = new Set<string>();
  private readonly inCollections = new Map<string, Set<string>>();

  constructor(private readonly keyFields: CollectionKeys = {}) {}

  /** @throws {SynodError} `invalid-argument` if an earlier result has the key */
  addKey(key: Buffer): void {
    addKeyOnce(this.inStore, keyName(key));
  }

  /** Adds the key of a record, if the caller has named its fields. @throws {SynodError} `invalid-argument` if it is missing or repeated */
  addRecord(collection: string, record: Record<string, unknown>): void {
    if (!Object.hasOwn(this.keyFields, collection)) return;
    const key = this.keyFields[collection]!;
    const layout = new Layout(collection);
    const names = this.inCollections.get(collection) ?? new Set();
    this.inCollections.set(collection, names);
    addKeyOnce(names, layout.keyText(key, layout.recordPlace(key, record)));
  }
}
