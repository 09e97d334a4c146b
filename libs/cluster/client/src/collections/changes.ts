import type { Change } from '@synod/messages';
import {
  type Definition,
  type Fields,
  type Filter,
  filterOf,
  type FoundPage,
  leadingElements,
  packed,
  type PageRequest,
  positionIn,
  recordOf,
  RECORDS,
  type Selection,
} from '@synod/records';
import { type Call, pause } from '@synod/runtime';
import type { RecordChange, RecordPage, RecordWatch } from '../api/collections';
import type { CallOptions } from '../api/options';
import type { KeyChange } from '../api/watches';
import { checkFields } from '../arguments';
import { endable, type Ending, relay } from '../iteration';
import { watchOf } from '../store/watch';
import { type Context, hasKind, inSnapshot } from './context';
import { beginSteps, PAGE_OPTIONS, pageRequestOf } from './options';

type Plan = (definition: Definition) => Selection;

/** Page that a live query shows. */
interface Shown extends FoundPage {
  readonly readTs: bigint;
  /** Keys of its records, and of the one that follows. */
  readonly keys: ReadonlySet<string>;
}

const RETRY_US = 250_000;

/** Implements `Collection.watch`. */
export function watchRecords(context: Context, key: unknown, options: unknown = {}): RecordWatch<Fields, string[]> {
  const { store, calls, pageRows, layout, declared } = context;
  checkFields(options, 'options', ['after', 'snapshot', 'progress', 'signal', 'timeoutMs']);
  const filter = filterOf(layout, key);
  if (filter.ranges.size > 0 || leadingElements(declared.key, filter).length < filter.equal.size)
    throw layout.error(
      'invalid-argument',
      `a watch takes values for leading fields of the key (${declared.key.join(', ')}), and then its options`,
    );
  const watch = watchOf(store.watches, calls, pageRows, prefixOf(context, filter), options);
  const changeOf = ({ keyBytes, bytes, version }: KeyChange): RecordChange<Fields, string[]> => {
    const change = { key: layout.keyFields(declared.key, layout.placeOf(keyBytes as Buffer)), version };
    if (bytes === undefined) return { type: 'delete', ...change, record: undefined };
    return { type: 'put', ...change, record: recordOf({ key: keyBytes as Buffer, value: bytes as Buffer }) };
  };
  return {
    ready: watch.ready,
    [Symbol.asyncIterator]: () =>
      relay(watch[Symbol.asyncIterator](), async function* () {
        for await (const batch of watch) yield { ...batch, changes: batch.changes.map(changeOf) };
      }),
  };
}

/** Implements `Query.live`: watches the records, and reads the page again after each change that can affect it. */
export function livePages(
  context: Context,
  filter: Filter,
  plan: Plan,
  options: CallOptions = {},
): AsyncIterable<RecordPage<Fields>> {
  return endable((ending) => followPage(context, filter, plan, options, ending));
}

async function* followPage(
  context: Context,
  filter: Filter,
  plan: Plan,
  options: CallOptions,
  ending: Ending,
): AsyncGenerator<RecordPage<Fields>, void> {
  const { store, calls } = context;
  const hasEnded = (): boolean => ending.isLeft || options.signal?.aborted === true || calls.closed.aborted;
  calls.checkOpen();
  if (hasEnded()) return;
  const nextStep = beginSteps(context, options, PAGE_OPTIONS);
  const nextCall = (): Call => ending.join(nextStep());
  const { signal } = nextCall();
  const request = pageRequestOf(options);
  const timeoutUs = options.timeoutMs === undefined ? undefined : nextCall().timeoutUs;
  const keys = { key: prefixOf(context, filter), isPrefix: true };
  let shown: Shown | undefined;
  while (!hasEnded()) {
    try {
      // The first batch marks the start of the watch, so no change after the first read is missed.
      let isFirst = true;
      for await (const { changes } of store.watches.open(keys, { signal, timeoutUs, progress: true }).batches) {
        const before = shown;
        if (!isFirst && before && !changes.some((change) => affects(context, change, before, request))) continue;
        isFirst = false;
        shown = await readPage(context, plan, request, nextCall);
        if (before === undefined || differ(before, shown))
          yield { records: shown.rows.map(recordOf), cursor: shown.cursor };
      }
    } catch (error) {
      if (hasEnded()) return;
      const isOutage = hasKind(error, 'unavailable', 'overloaded') && error.details.reason !== 'other-cluster';
      if (!hasKind(error, 'expired') && !(isOutage && shown !== undefined && timeoutUs === undefined)) throw error;
      await pause(context.waits, nextCall(), RETRY_US);
    }
  }
}

/** Returns the prefix of all records that can match a filter. */
function prefixOf({ layout, declared }: Context, filter: Filter): Buffer {
  return layout.keyAt(
    layout.checkSize(RECORDS + leadingElements(declared.key, filter).join(''), 'the key', declared.key),
  );
}

function readPage(context: Context, plan: Plan, request: PageRequest, nextCall: () => Call): Promise<Shown> {
  return inSnapshot(context, nextCall, async (view) => {
    const page = await context.reader.page(view, plan, request);
    const keys = new Set(page.rows.map(({ key }) => packed(key)));
    if (page.next) keys.add(packed(context.layout.keyAt(page.next.record)));
    return { ...page, readTs: view.readTs, keys };
  });
}

function affects(
  { layout }: Context,
  { key, value, version }: Change,
  shown: Shown,
  { reverse }: PageRequest,
): boolean {
  if (version <= shown.readTs) return false;
  if (shown.keys.has(packed(key))) return true;
  const position = value && positionIn(layout, shown.selection, layout.placeOf(key), recordOf({ key, value }));
  if (position === undefined) return false;
  if (shown.next === undefined) return true;
  const end = layout.placeOf(shown.next.row.key);
  return reverse ? position > end : position < end;
}

function differ(a: FoundPage, b: FoundPage): boolean {
  return (
    a.cursor !== b.cursor ||
    a.rows.length !== b.rows.length ||
    a.rows.some(({ value }, at) => b.rows[at]?.value.equals(value) !== true)
  );
}
