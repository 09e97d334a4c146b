import type { Change } from '@synod/messages';
import {
  type Condition,
  type Fields,
  type FoundPage,
  namedQueryOf,
  packed,
  type PageRequest,
  positionIn,
  type Query,
  readPage,
  recordOf,
  RECORDS,
  restrictionOf,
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
import { recordPageOf, runQuery } from './query';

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
  const { condition, named } = namedQueryOf(layout, 'key', key);
  if (leadingValues(context, condition).length < named.fields.size)
    throw layout.error(
      'invalid-argument',
      `a watch takes values for leading fields of the key (${declared.key.join(', ')}), and then its options`,
    );
  const watch = watchOf(store.watches, calls, pageRows, prefixOf(context, condition), options);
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
  query: Query,
  options: CallOptions = {},
): AsyncIterable<RecordPage<Fields>> {
  return endable((ending) => followPage(context, query, options, ending));
}

async function* followPage(
  context: Context,
  query: Query,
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
  const keys = { key: prefixOf(context, query.condition), isPrefix: true };
  let shown: Shown | undefined;
  while (!hasEnded()) {
    try {
      // The first batch marks the start of the watch, so no change after the first read is missed.
      let isFirst = true;
      for await (const { changes } of store.watches.open(keys, { signal, timeoutUs, progress: true }).batches) {
        const before = shown;
        if (!isFirst && before && !changes.some((change) => affects(context, change, before))) continue;
        isFirst = false;
        shown = await readShown(context, query, request, nextCall);
        if (before === undefined || differ(before, shown)) yield recordPageOf(shown);
      }
    } catch (error) {
      if (hasEnded()) return;
      const isOutage = hasKind(error, 'unavailable', 'overloaded') && error.details.reason !== 'other-cluster';
      if (!hasKind(error, 'expired') && !(isOutage && shown !== undefined && timeoutUs === undefined)) throw error;
      await pause(context.waits, nextCall(), RETRY_US);
    }
  }
}

/** Returns the prefix of all records that can match a condition. */
function prefixOf(context: Context, condition: Condition): Buffer {
  const { layout, declared } = context;
  return layout.keyAt(layout.checkSize(RECORDS + leadingValues(context, condition).join(''), 'the key', declared.key));
}

function leadingValues({ declared }: Context, condition: Condition): string[] {
  const values: string[] = [];
  for (const field of declared.key) {
    const [range, other] = restrictionOf(condition, { field, ignoreCase: false })?.ranges ?? [];
    if (range?.isPoint !== true || other !== undefined) break;
    values.push(range.start);
  }
  return values;
}

function readShown(context: Context, query: Query, request: PageRequest, nextCall: () => Call): Promise<Shown> {
  return inSnapshot(context, nextCall, async (view) => {
    const page = await runQuery(context, view, query, (scope, plan) => readPage(scope, plan, request));
    const keys = new Set(page.rows.map(({ key }) => packed(key)));
    if (page.beyond) keys.add(packed(page.beyond.row.key));
    return { ...page, readTs: view.readTs, keys };
  });
}

function affects({ layout }: Context, { key, value, version }: Change, shown: Shown): boolean {
  if (version <= shown.readTs) return false;
  if (shown.keys.has(packed(key))) return true;
  const position = value && positionIn(shown.plan, layout.placeOf(key), recordOf({ key, value }));
  const [low, high] = shown.window;
  return position !== undefined && (low === undefined || position > low) && (high === undefined || position < high);
}

function differ(a: FoundPage, b: FoundPage): boolean {
  return (
    a.cursor !== b.cursor ||
    a.rows.length !== b.rows.length ||
    a.rows.some(({ value }, at) => b.rows[at]?.value.equals(value) !== true)
  );
}
