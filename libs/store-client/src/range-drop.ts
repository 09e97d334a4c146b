import {
  definitionKeyOf,
  isOrderedKey,
  type MutationResult,
  placeOfKey,
  rangeAfter,
  type ReadVersion,
  type ScanRange,
  STORAGE_REQUESTS,
} from '@synod/messages';
import { scanShards } from '@synod/routing';
import { type Call, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { StoreClient } from './store-client';
import { writeConditionally } from './writes';

type Store = Pick<StoreClient, 'direct' | 'router' | 'routing' | 'timestamps' | 'writes'>;

/** Limits of a page that is deleted key by key. Its write names each key twice, and must stay below `CONDITIONAL_BYTES_MAX`. */
const PAGE = { limit: 1_000, pageBytes: 512 << 10 };

/**
 * Deletes the keys of a range that were last written at or before `upTo`, by one command to each shard. Each shard drops its keys at once,
 * at a timestamp of its own. A repeat is safe, and so is a late copy (invariant `drops-spare-later-writes`).
 * @param range rows of one collection without its definition, or hashed keys
 * @param upTo timestamp after which nobody writes the old rows. If it is the version of the collection's definition, nobody may write the
 *   range while that definition stands.
 */
export async function dropRange(
  store: Store,
  range: ScanRange,
  upTo: Timestamp,
  nextCall: () => Call = () => UNLIMITED,
): Promise<void> {
  const { router, routing } = store;
  const call = nextCall();
  await router.ready({ call });
  if (routing.store.supports('range-drops')) {
    const whole = router.divider.whole(STORAGE_REQUESTS.list.keys, range, routing.map.rootsOf(range));
    const answers = await router.divider.byNodes([whole], { call }, async ({ shard, otherShards, epochs }) => {
      const request = { kind: 'drop-range', shard, epochs: epochs?.slice(0, 1), ...range, upTo } as const;
      // The request has one shard, so the divider must ask the node's other shards one by one.
      return { ...(await router.send(request, { call })), skippedShards: otherShards };
    });
    if (answers.every(({ answer }) => answer.ts !== undefined)) return;
  }
  await deleteByKey(store, range, upTo, nextCall);
}

/** Has the effect of a drop during an upgrade, and at a shard that has no room for another drop. */
async function deleteByKey(store: Store, range: ScanRange, upTo: Timestamp, nextCall: () => Call): Promise<void> {
  const definitionKey = definitionKeyOf(range.start);
  for (let rest = range; ;) {
    const call = nextCall();
    const readTs = (): Promise<Timestamp> => store.timestamps.nextFor(call);
    const { rows, more } = await scanShards(store.router, rest, { ...PAGE, keysOnly: true, readTs, call });
    const old = rows.filter(({ version }) => version <= upTo).map(({ key, version }) => ({ key, version }));
    // Every write of a collection must check its definition. Without a definition, no rows are left.
    const definition: ReadVersion[] = [];
    if (definitionKey !== undefined) {
      const { value, version } = await store.direct.get(definitionKey, call);
      if (value === undefined) return;
      definition.push({ key: definitionKey, version });
    }
    // One conditional write takes the keys of one collection, or of one slot.
    const groups = Map.groupBy(old, ({ key }) => (isOrderedKey(key) ? '' : placeOfKey(key)));
    const deleteAll = (group: ReadVersion[]): Promise<MutationResult> => {
      const [checks, writes] = [[...definition, ...group], group.map(({ key }) => ({ key, value: undefined }))];
      const { key } = group[0] as ReadVersion;
      return writeConditionally(store, { kind: 'conditional', key, checks, writes }, nextCall());
    };
    const results = await Promise.all([...groups.values()].map(deleteAll));
    // After a mismatch, the page is read again. One of its keys may belong to a new collection by now.
    if (results.some(({ outcome }) => outcome !== 'written')) continue;
    const last = rows.at(-1);
    if (!more || last === undefined) return;
    rest = rangeAfter(rest, last.key, { reverse: false });
  }
}
