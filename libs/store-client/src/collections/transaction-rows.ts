import type { Row, Write } from '@synod/messages';
import {
  allEnded,
  decodeEntry,
  type Definition,
  type Edit,
  encodeDefinition,
  type Fields,
  type Index,
  lacksArrayMarks,
  type OpenCollection,
  packed,
  parentMissing,
  type Place,
  planWrite,
  type Replacement,
  type RowView,
  type WritePlan,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { BufferedTransaction, ReadOptions } from '../transactions/transaction';
import { readInParts } from '../transactions/snapshot-reader';
import { cascade, type CascadeParts, type DeletedParents } from './cascade';
import { ReferenceChecks } from './reference-checks';

/** Number of edits in a transaction, and for each key the number of the last edit that wrote it. */
interface EditLog {
  count: number;
  readonly lastEdit: Map<string, number>;
  /** Absent until an edit meets a reference. */
  references?: ReferenceChecks;
}

interface RecordPlan extends WritePlan {
  readonly record: Place;
  readonly after: Fields | undefined;
}

interface Edited {
  readonly replacements: (Replacement | undefined)[];
  readonly deleted?: DeletedParents | undefined;
}

const logs = new WeakMap<BufferedTransaction, EditLog>();

/** Rows of one collection in a transaction. */
export class TransactionRows {
  private readonly log: EditLog;

  constructor(
    private readonly context: OpenCollection,
    private readonly tx: BufferedTransaction,
    /** Waits for a read within the limits of one call. An edit reads before it writes, so one that is cut off has written nothing. */
    private readonly wait = <T>(reading: Promise<T>): Promise<T> => reading,
  ) {
    this.log = logs.get(tx) ?? { count: 0, lastEdit: new Map<string, number>() };
    logs.set(tx, this.log);
  }

  async read(keys: readonly Buffer[], options?: ReadOptions): Promise<(Row | undefined)[]> {
    try {
      return await this.wait(readInParts(keys, (part) => allEnded(part.map((key) => this.tx.getRow(key, options)))));
    } catch (error) {
      throw this.named(error);
    }
  }

  /** Returns a view whose scans show the writes so far. A loop that moves records ahead in an index therefore meets each once. */
  view(): RowView {
    const own = this.tx.ownWrites();
    return {
      isWritable: true,
      read: (keys) => this.read(keys),
      scan: (range, limit) => this.wait(this.tx.scan({ ...range, limit }, own)),
    };
  }

  async edit(edit: Edit): Promise<Replacement | undefined> {
    return (await this.editAll([edit]))[0];
  }

  /**
   * Buffers the writes of different records with their entries, all or none, and then applies the references to those that it has deleted.
   * Calls may run concurrently: one whose rows another has changed meanwhile starts again.
   * @param takesAlong see `CascadeParts`
   */
  async editAll(edits: readonly Edit[], takesAlong?: CascadeParts['takesAlong']): Promise<(Replacement | undefined)[]> {
    const { replacements, deleted } = await this.editRecords(edits);
    if (deleted !== undefined) await this.editChildren(deleted, takesAlong);
    return replacements;
  }

  private editChildren(deleted: DeletedParents, takesAlong: CascadeParts['takesAlong']): Promise<void> {
    const { tx, wait } = this;
    const edit = async (collection: OpenCollection, edits: readonly Edit[]): Promise<DeletedParents | undefined> =>
      (await new TransactionRows(collection, tx, wait).editRecords(edits)).deleted;
    // The checks of a restriction run after the call has ended, and so without its limits.
    const finalView = (): RowView => new TransactionRows(this.context, tx).view();
    return cascade({ checks: this.references, view: () => this.view(), finalView, edit, takesAlong }, deleted);
  }

  private get references(): ReferenceChecks {
    return (this.log.references ??= new ReferenceChecks(this.tx));
  }

  private async editRecords(edits: readonly Edit[]): Promise<Edited> {
    const { layout, reader } = this.context;
    const keys = edits.map(({ place }) => layout.keyAt(place));
    const likelyKeys: Buffer[] = [];
    for (const edit of edits) {
      const record = edit.isInsert === true ? (await edit.decide(undefined))?.draft?.record : undefined;
      if (record !== undefined) likelyKeys.push(...this.uniqueKeysOf(edit.place, record));
    }
    for (;;) {
      const since = this.log.count;
      // The transaction keeps what it has read, so an insert needs no second round trip for its unique values.
      const [definitionRow, ...rows] = await this.read([layout.prefix, ...keys, ...likelyKeys]);
      const definition = reader.definitionIn(definitionRow);
      if (this.wasEdited(keys, since)) continue;
      const replacements: (Replacement | undefined)[] = [];
      for (const [at, edit] of edits.entries()) replacements.push(await edit.decide(rows[at]));
      const plans = edits.flatMap(({ place }, at): RecordPlan | [] => {
        const replacement = replacements[at];
        if (replacement === undefined) return [];
        const plan = planWrite(this.context, definition, place, rows[at], replacement);
        return { ...plan, record: place, after: replacement.draft?.record };
      });
      if (plans.length === 0) return { replacements };
      const uniqueKeys = plans
        .flatMap(({ taken, doubtful }) => [...taken, ...doubtful])
        .map(({ place }) => layout.keyAt(place));
      const entries = (await this.read(uniqueKeys)).filter((entry) => entry !== undefined);
      if (this.wasEdited([...keys, ...uniqueKeys], since)) continue;
      const owners = new Map(entries.map(({ key, value }) => [layout.placeOf(key), decodeEntry(value).record]));
      const index = violatedIndex(plans, owners);
      if (index !== undefined) {
        // An entry has no deadline. If its record has expired, this read makes the transaction run again without the record.
        await this.read([...owners.values()].map((owner) => layout.keyAt(owner)));
        const problem = `another record has the same ${index.fields.join(', ')} in the unique index ${index.name}`;
        throw layout.error('already-exists', problem, { reason: 'unique-violation', index: index.name });
      }
      const freed = plans.flatMap(({ doubtful, record }) =>
        doubtful.filter(({ place }) => owners.get(place) === record),
      );
      this.write([
        ...plans.flatMap(({ writes }) => writes),
        ...freed.map(({ place }) => ({ key: layout.keyAt(place), value: undefined })),
        ...(lacksArrayMarks(definition) ? [{ key: layout.prefix, value: encodeDefinition(definition) }] : []),
      ]);
      return { replacements, deleted: this.noteReferences(definition, plans) };
    }
  }

  /** Notes the parents that must exist at the commit, and returns the parents that were deleted. */
  private noteReferences(definition: Definition, plans: readonly RecordPlan[]): DeletedParents | undefined {
    const { layout } = this.context;
    const places: Place[] = [];
    for (const { record, after, parents, deletesParent } of plans) {
      if (deletesParent) places.push(record);
      for (const { reference, key: parent } of parents) {
        const ifMissing = (): SynodError => parentMissing(layout, definition.key, reference, after as Fields);
        this.references.set(layout.keyAt(record), reference.name, parent && { parent, ifMissing });
      }
    }
    return places.length === 0 ? undefined : { collection: this.context, definition, places };
  }

  /** Buffers all writes or none, so that a caller who catches the error cannot commit a record without its entries. */
  write(writes: readonly Write[]): void {
    try {
      this.tx.writeAll(writes);
    } catch (error) {
      throw this.named(error);
    }
    this.log.count++;
    for (const { key } of writes) this.log.lastEdit.set(packed(key), this.log.count);
  }

  /** Returns the keys of a new record's unique entries, by the definition that this process has last seen. */
  private uniqueKeysOf(place: Place, record: Fields): Buffer[] {
    const { layout, reader } = this.context;
    const indexes = reader.known?.definition.indexes.filter(({ unique }) => unique) ?? [];
    try {
      const entries = indexes.flatMap((index) => layout.entriesOf(index, place, record));
      return entries.filter(({ isUnique }) => isUnique).map((entry) => layout.keyAt(entry.place));
    } catch (error) {
      // The index that refuses the record may have been dropped. If not, planning the write meets the same error.
      if (error instanceof SynodError && error.kind === 'invalid-argument') return [];
      throw error;
    }
  }

  private wasEdited(keys: readonly Buffer[], since: number): boolean {
    return keys.some((key) => (this.log.lastEdit.get(packed(key)) ?? 0) > since);
  }

  private named(error: unknown): unknown {
    const isRefusal = error instanceof SynodError && error.kind === 'invalid-argument';
    return isRefusal ? this.context.layout.error(error.kind, error.message, error.details) : error;
  }
}

/** Returns an index in which a plan takes the unique entry of a stored record, or of another plan. */
function violatedIndex(plans: readonly RecordPlan[], stored: ReadonlyMap<Place, Place>): Index | undefined {
  const owners = new Map(stored);
  for (const { taken, record } of plans) {
    for (const { place, index } of taken) {
      if ((owners.get(place) ?? record) !== record) return index;
      owners.set(place, record);
    }
  }
  return undefined;
}
