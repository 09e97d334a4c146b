import { type Guard, guardedService, type Permit } from '@synod/access';
import { Namespace, ORDERED_PREFIX, type Row } from '@synod/messages';
import {
  CollectionReader,
  jsonOf,
  Layout,
  namedQueryOf,
  PAGE_RECORDS,
  parseOperators,
  parseRecord,
  queryOf,
  readDefinitions,
  readPage,
  REQUEST_FIELDS,
  type RowView,
  sortOptionOf,
  sortsInMemory,
  withAdviceIn,
} from '@synod/records';
import { OrderedSpan, rangeOf } from '@synod/routing';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { callWithin, originOfCall, SynodError, systemClock } from '@synod/runtime';
import { PresentView, SnapshotReader } from '@synod/store-client';
import type { ServedNode } from './service';

export const COLLECTIONS_SERVICE = 'synod.collections.v1.Collections';

const TIMEOUT_US_MAX = 10_000_000;
/** With one more record, a page stays below the 4 MiB that gRPC clients accept by default. */
const PAGE_BYTES_MAX = 2 << 20;
/** A sort in memory holds a whole page of records at this node, whatever their size. */
const SORTED_PAGE_RECORDS_MAX = 100;

/** Returns the gRPC handlers that read collections. The node reads the shards as any client does. */
export function collectionsService(
  { router, timestamps }: ServedNode,
  guard: Guard,
  clock = systemClock,
): ServiceHandlers<typeof COLLECTIONS_SERVICE> {
  /** Returns undefined if the cluster has never had a collection. */
  async function snapshotOf(
    prefix: Buffer | string,
    context: CallContext,
    permit: Permit,
  ): Promise<RowView | undefined> {
    const { start, end } = rangeOf({ prefix });
    permit.checkScan(start, end);
    const call = callWithin(
      clock,
      Math.min(context.remainingMs * 1_000, TIMEOUT_US_MAX),
      undefined,
      originOfCall(context),
    );
    if (!(await new OrderedSpan(router).exists(call))) return undefined;
    return new PresentView(new SnapshotReader(router), await timestamps.nextFor(call), () => call);
  }

  async function open(name: string, context: CallContext, permit: Permit): Promise<[Layout, RowView]> {
    const namespace = Namespace.ofCall(context);
    // Without the header, a stored name such as `@staging:orders` works too.
    const layout = namespace.isDefault ? new Layout(name) : Layout.in(namespace, name);
    const view = await snapshotOf(layout.prefix, context, permit);
    if (view === undefined) throw layout.error('not-found', 'it does not exist', { reason: 'collection-not-found' });
    return [layout, view];
  }

  return guardedService(guard, COLLECTIONS_SERVICE, {
    List: async (_request, context, permit) => {
      const prefixes = permit.user?.rights.collectionPrefixes();
      const view = await snapshotOf(prefixes?.[0] ?? ORDERED_PREFIX, context, permit);
      const collections = [...(view ? await readDefinitions(view, prefixes, Namespace.ofCall(context)) : [])].map(
        ([name, { key, indexes, restoring }]) => ({
          name,
          key: [...key],
          indexes: indexes.map(
            ({
              name,
              fields,
              unique,
              state,
              where = '',
              ignoreCase = [],
              descending = [],
              nullsHigh = [],
              words = [],
            }) => ({
              name,
              fields: [...fields],
              unique,
              where,
              ignoreCase: [...ignoreCase],
              descending: [...descending],
              nullsHigh: [...nullsHigh],
              words: [...words],
              ready: state === 'ready' && !restoring,
            }),
          ),
        }),
      );
      return { collections };
    },
    Get: async ({ collection, key }, context, permit) => {
      const [layout, view] = await open(collection, context, permit);
      const definition = await new CollectionReader(layout).definition(view);
      const [row] = await view.read([layout.keyAt(layout.recordPlace(definition.key, parseRecord(key, 'key')))]);
      return row === undefined ? {} : { record: recordToWire(row) };
    },
    Find: async ({ collection, index, where, limit, reverse, cursor }, context, permit) => {
      const [layout, view] = await open(collection, context, permit);
      const query = namedQueryOf(layout, index || 'key', parseRecord(where || '{}', 'where'));
      const request = {
        limit: limitOf(limit),
        reverse,
        after: cursor || undefined,
        bytesMax: PAGE_BYTES_MAX,
      };
      const page = await new CollectionReader(layout).run(view, query, (scope, plan) => readPage(scope, plan, request));
      return { records: page.rows.map(recordToWire), cursor: page.cursor ?? '' };
    },
    Query: async (request, context, permit) => {
      const { condition, sort, select, scan, index, reverse, after, before } = request;
      const [layout, view] = await open(request.collection, context, permit);
      if (after !== '' && before !== '') throw new SynodError('invalid-argument', 'set after or before, not both');
      const limit = limitOf(request.limit);
      const query = queryOf(layout, parseOperators(condition || '{}'), {
        sort: sortOptionOf(sort.map(({ descending, ...order }) => ({ ...order, isDescending: descending }))),
        select: select.length > 0 ? select : undefined,
        scan,
        index: index || undefined,
      });
      const reading = new CollectionReader(layout).run(view, query, (scope, plan) =>
        readPage(scope, plan, {
          limit: sortsInMemory(plan) ? Math.min(limit, SORTED_PAGE_RECORDS_MAX) : limit,
          reverse,
          after: after || undefined,
          before: before || undefined,
          bytesMax: PAGE_BYTES_MAX,
        }),
      );
      const { rows, cursor = '', previous = '' } = await withAdviceIn(REQUEST_FIELDS, reading);
      return { records: rows.map(recordToWire), cursor, previous };
    },
  });
}

function limitOf(limit: number): number {
  if (limit <= PAGE_RECORDS.max) return limit || PAGE_RECORDS.default;
  throw new SynodError('invalid-argument', `limit is ${limit}: at most ${PAGE_RECORDS.max}`);
}

function recordToWire(row: Row): { json: string; version: string; deadline?: string } {
  return {
    json: jsonOf(row),
    version: String(row.version),
    ...(row.deadline !== undefined && { deadline: String(row.deadline) }),
  };
}
