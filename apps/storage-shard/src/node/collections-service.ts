import { type Guard, guardedService, type Permit } from '@synod/access';
import { ORDERED_PREFIX, type Row } from '@synod/messages';
import {
  CollectionReader,
  namedQueryOf,
  jsonOf,
  Layout,
  PAGE_RECORDS,
  parseRecord,
  readDefinitions,
  type RowView,
  readPage,
} from '@synod/records';
import { OrderedSpan, PresentView, rangeOf, SnapshotReader } from '@synod/routing';
import type { ServiceHandlers } from '@synod/rpc';
import { callWithin, SynodError, systemClock } from '@synod/runtime';
import type { ServedNode } from './service';

export const COLLECTIONS_SERVICE = 'synod.collections.v1.Collections';

const TIMEOUT_US_MAX = 10_000_000;
/** With one more record, a page stays below the 4 MiB that gRPC clients accept by default. */
const PAGE_BYTES_MAX = 2 << 20;

/** Returns the gRPC handlers that read collections. The node reads the shards as any client does. */
export function collectionsService(
  { router, timestamps }: ServedNode,
  guard: Guard,
  clock = systemClock,
): ServiceHandlers<typeof COLLECTIONS_SERVICE> {
  /** Returns undefined if the cluster has never had a collection. */
  async function snapshotOf(
    prefix: Buffer | string,
    remainingMs: number,
    permit: Permit,
  ): Promise<RowView | undefined> {
    const { start, end } = rangeOf({ prefix });
    permit.checkScan(start, end);
    const call = callWithin(clock, Math.min(remainingMs * 1_000, TIMEOUT_US_MAX));
    if (!(await new OrderedSpan(router).exists(call))) return undefined;
    return new PresentView(new SnapshotReader(router), await timestamps.nextFor(call), () => call);
  }

  async function open(name: string, remainingMs: number, permit: Permit): Promise<[Layout, RowView]> {
    const layout = new Layout(name);
    const view = await snapshotOf(layout.prefix, remainingMs, permit);
    if (view === undefined) throw layout.error('not-found', 'it does not exist');
    return [layout, view];
  }

  return guardedService(guard, COLLECTIONS_SERVICE, {
    List: {
      admits: ['store-user'],
      handle: async (_request, { remainingMs }, permit) => {
        const prefixes = permit.user?.rights.collectionPrefixes();
        const view = await snapshotOf(prefixes?.[0] ?? ORDERED_PREFIX, remainingMs, permit);
        const collections = [...(view ? await readDefinitions(view, prefixes) : [])].map(
          ([name, { key, indexes, restoring }]) => ({
            name,
            key: [...key],
            indexes: indexes.map(({ name, fields, unique, state }) => ({
              name,
              fields: [...fields],
              unique,
              ready: state === 'ready' && !restoring,
            })),
          }),
        );
        return { collections };
      },
    },
    Get: {
      admits: ['store-user'],
      handle: async ({ collection, key }, { remainingMs }, permit) => {
        const [layout, view] = await open(collection, remainingMs, permit);
        const definition = await new CollectionReader(layout).definition(view);
        const [row] = await view.read([layout.keyAt(layout.recordPlace(definition.key, parseRecord(key, 'key')))]);
        return row === undefined ? {} : { record: recordToWire(row) };
      },
    },
    Find: {
      admits: ['store-user'],
      handle: async ({ collection, index, where, limit, reverse, cursor }, { remainingMs }, permit) => {
        const [layout, view] = await open(collection, remainingMs, permit);
        if (limit > PAGE_RECORDS.max)
          throw new SynodError('invalid-argument', `limit is ${limit}: at most ${PAGE_RECORDS.max}`);
        const query = namedQueryOf(layout, index || 'key', parseRecord(where || '{}', 'where'));
        const request = {
          limit: limit || PAGE_RECORDS.default,
          reverse,
          after: cursor || undefined,
          bytesMax: PAGE_BYTES_MAX,
        };
        const page = await new CollectionReader(layout).run(view, query, (scope, plan) =>
          readPage(scope, plan, request),
        );
        return { records: page.rows.map(recordToWire), cursor: page.cursor ?? '' };
      },
    },
  });
}

function recordToWire(row: Row): { json: string; version: string; deadline?: string } {
  return {
    json: jsonOf(row),
    version: String(row.version),
    ...(row.deadline !== undefined && { deadline: String(row.deadline) }),
  };
}
