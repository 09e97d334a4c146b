import type { Namespace } from '@synod/messages';
import type { Fields, OpenCollection } from '@synod/records';
import { type Call, SynodError, type WaitPorts, type Warn } from '@synod/runtime';
import { SnapshotView, type StoreClient } from '@synod/store-client';
import type { RecordSchema } from '../api/declarations';
import type { Calls } from '../calls';
import type { ConversionCheck } from '../schema/conversions';
import type { OutsideWrites } from '../outside-writes';
import type { Shares } from './live/shares';
import type { IncludedResults } from './relations/included';
import type { SelectedResults } from './selected';
import type { RecordTurns } from './turns/record-turns';
import type { BulkIds } from './upkeep/bulk-ids';

/** Parts of a client that its collections use. */
export interface ClientParts {
  readonly store: StoreClient;
  readonly namespace: Namespace;
  readonly calls: Calls;
  readonly outside: OutsideWrites;
  readonly waits: WaitPorts;
  readonly shares: Shares;
  /** Turns at the records that are being written, by the keys of their rows. */
  readonly turns: Map<string, RecordTurns>;
  readonly included: IncludedResults;
  readonly selected: SelectedResults;
  readonly bulkIds: BulkIds;
  readonly conversions: ConversionCheck;
  /** Number of rows that an iteration fetches at a time. */
  readonly pageRows: number;
  readonly warn: Warn;
}

/** One collection as this process has declared it. */
export interface Context extends ClientParts, OpenCollection {
  readonly schema: RecordSchema | undefined;
  readonly derive: Derive | undefined;
}

/** Function `derive` of a declaration. Its result is unchecked. */
export type Derive = (record: Fields, before: Fields | undefined) => unknown;

/** Runs `read` on a new snapshot, which is protected from garbage collection meanwhile. */
export async function inSnapshot<T>(
  { store }: ClientParts,
  nextCall: () => Call,
  read: (view: SnapshotView) => Promise<T>,
): Promise<T> {
  const readTs = await store.timestamps.nextFor(nextCall());
  return store.holds.during(readTs, () => read(new SnapshotView(store.reader, readTs, nextCall)));
}

/** Returns the function by which the queries of a collection warn, once for each text. */
export function warnOf({ calls }: Pick<ClientParts, 'calls'>, collection: string): Warn {
  return (name, problem) => calls.warnOnce(name, `collection ${collection}: ${problem}`);
}

export function hasKind(error: unknown, ...kinds: SynodError['kind'][]): error is SynodError {
  return error instanceof SynodError && kinds.includes(error.kind);
}
