import {
  addKeyOnce,
  CALL_RESULTS_MAX,
  type Checkpoint,
  type CollectionOutput,
  type Divide,
  type JobSettings,
  type LeftAlone,
  type StoreSink,
  type Order,
} from '@synod/engine';
import { invariant } from '@synod/invariant';
import type { AttemptId } from '@synod/mapreduce';
import type { Row } from '@synod/messages';
import {
  checkSameKey,
  CollectionReader,
  decodeEntry,
  type Definition,
  type Draft,
  isBrokenRule,
  Layout,
  type OpenCollection,
  parseStored,
  type Place,
  planWrite,
  recordOf,
  type Replacement,
} from '@synod/records';
import { type Clock, SynodError } from '@synod/runtime';
import { type BufferedTransaction, type StoreClient, TransactionRows } from '@synod/store-client';
import { BATCH_US } from './fenced-sink';
import { Rewrite } from './rewrite';
import { takenKey, TaskFence } from './task-fence';

/** Thresholds at which a batch is written. It is small, because a change of any of its records makes it start again. */
const BATCH = { records: 500, bytes: 1 << 20 } as const;

const RAW = { hasSchema: false, hasDerive: false, isRaw: true } as const;

/** Records that one call of user code has emitted, and the task's progress after that call. */
interface Step {
  readonly drafts: readonly Draft[];
  readonly checkpoint: Checkpoint;
  readonly divide: Divide | undefined;
}

/**
 * Writes the results of an attempt into a collection. Records, their entries and the checkpoint commit together.
 * The size of a batch is unknown before its transaction, which deletes the entries of the former records and may meet a new index. The sink
 * therefore takes a checkpoint after each call, and can divide a batch at any of them. Only a call that alone is too large is divided further.
 */
export class CollectionSink implements StoreSink {
  readonly format = 'store';
  private steps: Step[] = [];
  /** Records since the last step. */
  private drafts: Draft[] = [];
  private draftBytes = 0;
  /** Last value that was parsed. The engine asks for the identity of a record just before it adds the record. */
  private parsed: { readonly value: Buffer; readonly draft: Draft } | undefined;
  private size = { records: 0, bytes: 0 };
  private savedUs: number;

  private constructor(
    private readonly fence: TaskFence,
    private readonly clock: Pick<Clock, 'monotonicUs'>,
    private readonly collection: OpenCollection & { readonly declared: Definition; readonly store: StoreClient },
    private readonly rewrite: Rewrite | undefined,
    private readonly choices: { readonly keepsFields: boolean; readonly replaces: boolean },
    readonly resumed: Checkpoint | undefined,
  ) {
    this.savedUs = clock.monotonicUs();
  }

  /** Makes an attempt the only writer of its task's records. */
  static async open(
    client: StoreClient,
    clock: Pick<Clock, 'monotonicUs'>,
    attempt: AttemptId,
    {
      collection: name,
      dropFields = false,
      raw = false,
      replace = false,
    }: CollectionOutput & Pick<JobSettings, 'replace'>,
    rewrite?: JobSettings['rewrite'],
    recordKey?: Order['recordKey'],
  ): Promise<CollectionSink> {
    const layout = new Layout(name);
    const fence = new TaskFence(client, attempt, recordKey);
    const resumed = await fence.claim();
    const declared = definitionIn(new CollectionReader(layout), await fence.read(layout.prefix));
    // The collection may be dropped during the attempt, and declared again with another key.
    const reader = new CollectionReader(layout, (stored) => checkSameKey(name, stored, declared));
    return new CollectionSink(
      fence,
      clock,
      { layout, reader, declared, store: client, writer: raw ? RAW : undefined },
      rewrite && new Rewrite(client.reader, rewrite),
      { keepsFields: rewrite !== undefined && !dropFields, replaces: replace },
      resumed,
    );
  }

  get leftAlone(): LeftAlone | undefined {
    return this.fence.leftAlone;
  }

  /** Number of records that fit into a transaction, if each replaces one entry in every index. */
  get callPairsMax(): number {
    return Math.floor(CALL_RESULTS_MAX.pairs / (1 + this.definition.indexes.length));
  }

  get due(): boolean {
    return this.drafts.length > 0 || this.isBatchDue;
  }

  get isFull(): boolean {
    return this.drafts.length >= this.callPairsMax || this.draftBytes >= CALL_RESULTS_MAX.bytes;
  }

  identityOf(_key: Buffer, value: Buffer): Buffer {
    this.parsed = { value, draft: this.draftOf(value) };
    return this.collection.layout.keyAt(this.parsed.draft.place);
  }

  refusal(_key: Buffer, value: Buffer): string | undefined {
    try {
      const draft = this.draftOf(value);
      // A result that replaces a record is judged by the fields that it changes, which only its transaction knows.
      const writer = this.fence.isOutputNew ? this.collection.writer : RAW;
      planWrite({ ...this.collection, writer }, this.definition, draft.place, undefined, { draft });
      return undefined;
    } catch (error) {
      // A missing `raw` is no fault of one result, so the result must not be skipped. Its write fails the job.
      if (isRefusal(error)) return error.details.reason === 'needs-raw' ? undefined : error.message;
      throw error;
    }
  }

  add(_key: Buffer, value: Buffer): void {
    this.drafts.push(this.parsed?.value === value ? this.parsed.draft : this.draftOf(value));
    this.parsed = undefined;
    this.draftBytes += value.length;
    this.size.records++;
    this.size.bytes += value.length;
  }

  async save(checkpoint: Checkpoint, divide?: Divide): Promise<void> {
    this.draftBytes = 0;
    this.size.bytes += checkpoint.cursor.length;
    // An attempt that is about to fail saves without new records, so that the next one does not repeat its calls.
    if (this.isBatchDue || this.drafts.length === 0) return this.finish(checkpoint, divide);
    this.steps.push({ drafts: this.drafts.splice(0), checkpoint, divide });
  }

  async finish(checkpoint: Checkpoint, divide?: Divide): Promise<void> {
    await this.write([...this.steps, { drafts: this.drafts, checkpoint, divide }]);
    this.steps = [];
    this.drafts = [];
    this.draftBytes = 0;
    this.size = { records: 0, bytes: 0 };
    this.savedUs = this.clock.monotonicUs();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Definition that was read last. Each transaction reads it again. */
  private get definition(): Definition {
    return this.collection.reader.known?.definition ?? this.collection.declared;
  }

  private get isBatchDue(): boolean {
    if (this.size.records >= BATCH.records || this.size.bytes >= BATCH.bytes) return true;
    return this.clock.monotonicUs() - this.savedUs >= BATCH_US;
  }

  private draftOf(value: Buffer): Draft {
    const { layout, declared } = this.collection;
    const json = value.toString();
    const record = parseStored(json);
    return { place: layout.recordPlace(declared.key, record), json, record };
  }

  private nameOf(place: Place): string {
    const { layout, declared } = this.collection;
    return layout.keyText(declared.key, place);
  }

  /** Commits steps in their order. Halves a refused batch, until it fits or the guilty record stands alone. */
  private async write(steps: Step[]): Promise<void> {
    const names = new Set<string>();
    for (const { place } of steps.flatMap((step) => step.drafts)) addKeyOnce(names, this.nameOf(place));
    for (let done = 0, count = steps.length; done < steps.length;) {
      const part = steps.slice(done, done + count);
      const drafts = part.flatMap((step) => step.drafts);
      try {
        await this.fence.write((transaction) => this.put(transaction, drafts), (part.at(-1) as Step).checkpoint);
        // A larger part whose outcome was unknown may have committed in the place of this one.
        done = 1 + steps.findLastIndex(({ checkpoint }) => this.fence.isAt(checkpoint));
        invariant(done > 0, 'results-are-written-once');
      } catch (error) {
        if (!isRefusal(error)) throw error;
        // A reference is checked at the commit. A smaller batch could lack a parent that this one has, and so blame a sound record.
        if (error.details.reason === 'parent-missing') throw permanent('cannot write the results', error);
        if (part.length === 1) steps.splice(done, 1, ...halvesOf(part[0] as Step, error));
        count = Math.max(1, part.length >> 1);
      }
    }
  }

  /** Puts records into a transaction, and returns the keys of those that a rewrite has left alone, as JSON. */
  private async put(transaction: BufferedTransaction, drafts: readonly Draft[]): Promise<Buffer[] | undefined> {
    const { layout, reader } = this.collection;
    const rows = new TransactionRows(this.collection, transaction);
    const names = (): string[] => drafts.map(({ place }) => this.nameOf(place));
    if (this.fence.isOutputNew) await this.refuseTakenKeys(rows, drafts);
    else this.fence.listKeys(transaction, names());
    const byPlace = new Map(drafts.map((draft) => [draft.place, draft]));
    const keys = (): Buffer[] => Array.from(byPlace.keys(), (place) => layout.keyAt(place));
    const changed = (await this.rewrite?.changedAmong(keys(), transaction.readTs))?.map((key) => layout.placeOf(key));
    for (const place of changed ?? []) byPlace.delete(place);
    // The edits find their records in this read, which is divided if they are too large for one answer.
    const [definitionRow] = await rows.read([layout.prefix, ...keys()]);
    definitionIn(reader, definitionRow);
    const written = [...byPlace.values()];
    const ends = await Promise.allSettled(written.map((draft) => this.replace(rows, draft)));
    // A record may take the unique value that an earlier one gives up, so only a refusal in their order counts.
    for (const draft of written.filter((_, at) => ends[at]?.status === 'rejected')) {
      if (this.choices.replaces) await this.freeUniqueValues(rows, draft);
      await this.replace(rows, draft);
    }
    return changed?.map((place) => Buffer.from(this.nameOf(place)));
  }

  /**
   * Deletes the old records that hold a unique value of a result. The job would write or delete them later in any case. A record that
   * others may refer to stays, because its deletion could take along children that are to stay.
   */
  private async freeUniqueValues(rows: TransactionRows, { place, record }: Draft): Promise<void> {
    const { layout } = this.collection;
    const { indexes, referrers } = this.definition;
    if (referrers !== undefined) return;
    const wanted = indexes.filter(({ unique }) => unique).flatMap((index) => layout.entriesOf(index, place, record));
    const taken = await rows.read(wanted.map((entry) => layout.keyAt(entry.place)));
    // A write of this transaction has the version 0.
    const decide = (row: Row | undefined): Replacement | undefined =>
      row !== undefined && row.version > 0n && row.version < this.fence.openedTs ? { draft: undefined } : undefined;
    for (const entry of taken)
      if (entry !== undefined) await rows.edit({ place: decodeEntry(entry.value).record, decide });
  }

  /** The transaction keeps what it has read, so the later reads of these rows cost no round trip. */
  private async refuseTakenKeys(rows: TransactionRows, drafts: readonly Draft[]): Promise<void> {
    const { layout } = this.collection;
    const [, ...former] = await rows.read([layout.prefix, ...drafts.map(({ place }) => layout.keyAt(place))]);
    const taken = former.find((row) => row !== undefined);
    if (taken !== undefined) throw takenKey(this.nameOf(layout.placeOf(taken.key)));
  }

  private async replace(rows: TransactionRows, draft: Draft): Promise<void> {
    const { place } = draft;
    const decide = (row: Row | undefined): Replacement => {
      if (this.choices.keepsFields && row !== undefined) refuseErasedFields(recordOf(row), draft.record);
      return { draft, expiry: { deadline: this.rewrite && row?.deadline } };
    };
    try {
      await rows.edit({ place, decide });
    } catch (cause) {
      if (!isRefusal(cause)) throw cause;
      throw permanent(`cannot write the record ${this.nameOf(place)}`, cause);
    }
  }
}

/** Refuses a result that lacks a field of the record that it replaces. A field with null holds nothing to lose. */
function refuseErasedFields(former: Draft['record'], result: Draft['record']): void {
  const erased = Object.keys(former).find((name) => former[name] !== null && !Object.hasOwn(result, name));
  if (erased === undefined) return;
  throw new SynodError(
    'invalid-argument',
    `a result replaces the whole record, and would erase its field ${JSON.stringify(erased)}; keep the other fields, as in { ...data, added }, or set dropFields: true in the output (--drop-fields for synod sql)`,
  );
}

/** Divides a step that the store has refused. Throws the refusal if the step cannot be divided. */
function halvesOf({ drafts, checkpoint, divide }: Step, refusal: SynodError): Step[] {
  const half = drafts.length >> 1;
  if (half === 0 || divide === undefined) throw refusal;
  return [
    { drafts: drafts.slice(0, half), checkpoint: divide(half), divide },
    { drafts: drafts.slice(half), checkpoint, divide: (count) => divide(half + count) },
  ];
}

function definitionIn(reader: CollectionReader, row: Row | undefined): Definition {
  try {
    return reader.definitionIn(row);
  } catch (cause) {
    throw cause instanceof SynodError ? permanent('cannot write the results', cause) : cause;
  }
}

function isRefusal(error: unknown): error is SynodError {
  const isInvalid =
    error instanceof SynodError && (error.kind === 'invalid-argument' || error.kind === 'already-exists');
  return isInvalid || isBrokenRule(error);
}

/** Returns an error that fails the job. With the kind of its cause, it would count as a machine's fault, and repeat the task for ever. */
function permanent(action: string, cause: SynodError): SynodError {
  return new SynodError('invalid-argument', `${action}: ${cause.message}`, { cause });
}
