import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { type Entry, type PointReader, type PointSnapshot, type PointStore, SynodError } from '@synod/runtime';
import { Dice, ModelRows } from './model-rows';

/** Engine under test, on real files. */
export type Engine = PointStore &
  Required<Pick<PointStore, 'dropRange'>> & {
    scrub(pause: () => Promise<void>): Promise<void>;
    settle(): Promise<void>;
  };

export interface ModelRunOptions {
  readonly open: () => Promise<Engine>;
  /** Folder with the engine's files. */
  readonly folder: string;
  readonly seed: number;
  readonly keys: number;
  readonly writes: number;
  /** Maximum number of changes in a transaction. */
  readonly batch: number;
  /** Number of times that the engine is reopened. Each time, one bit is flipped for a while. */
  readonly flips: number;
  /** Reports whether the run must go on after its writes. With a real disk, timing decides how often a rare state occurs. */
  readonly needsMore?: () => boolean;
  /** Reports whether the disk is down to its reserve. The run then only removes keys, as a node does, until there is room again. */
  readonly isFull?: () => Promise<boolean>;
}

/** Snapshot that stays open, with an iterator that stays open. */
interface Reader {
  readonly snapshot: PointSnapshot;
  readonly model: ModelRows;
  /** Keys that the snapshot covers: from `low` up to, but excluding, `high`. */
  readonly low: number;
  readonly high: number;
  scan?: { actual: AsyncIterator<Entry> | Iterator<Entry>; expected: Iterator<Entry, undefined> } | undefined;
}

const READERS_MAX = 4;
/** Number of parts in which the keys are removed from a full disk. */
const PARTS = 16;
const PLACES = ['key', 'value', 'index', 'anywhere'] as const;

/**
 * Runs seeded work on a real engine, and compares every answer with a model. While a bit is flipped, the engine may refuse an answer with
 * `corrupt`. At no time may it give a wrong one.
 */
export class ModelRun {
  readonly counts = { writes: 0, answers: 0, refusals: 0, flips: 0, drops: 0, fullDisks: 0 };
  private readonly dice: Dice;
  private readonly model: ModelRows;
  private readonly readers: Reader[] = [];
  private store!: Engine;
  private version = 0;
  private isDamaged = false;

  constructor(private readonly options: ModelRunOptions) {
    this.dice = new Dice(options.seed);
    this.model = new ModelRows(new Uint32Array(options.keys));
  }

  /** Rejects at the first wrong answer. */
  async play(): Promise<void> {
    const { open, writes, flips } = this.options;
    this.store = await open();
    try {
      for (let round = 0; round <= flips; round++) {
        while (this.counts.writes < ((round + 1) * writes) / (flips + 1)) await this.step();
        while (this.options.needsMore?.() === true) await this.step();
        await this.checkAll();
        await this.reopen();
        if (round < flips) await this.withFlippedBit(PLACES[round % PLACES.length] as (typeof PLACES)[number]);
      }
      await this.checkAll();
      await this.store.scrub(nextTurn);
    } finally {
      await this.store.close();
    }
  }

  private async step(): Promise<void> {
    const { dice, readers, store } = this;
    if ((await this.options.isFull?.()) === true) await this.makeRoom();
    if (!this.isDamaged && dice.below(48) === 0) await this.drop();
    this.write();
    for (let i = 0; i < 8; i++) this.checkKey(store, this.model, dice.below(this.options.keys));
    if (readers.length < READERS_MAX && dice.below(4) === 0) readers.push(this.openReader());
    const present = this.openReader(this.model);
    await this.read(present);
    await release(present);
    for (const reader of readers) await this.read(reader);
    // The oldest snapshot lives through many compactions.
    const ending = dice.below(64) === 0 ? 0 : 1 + dice.below(4 * READERS_MAX);
    for (const reader of readers.splice(ending, 1)) await release(reader);
    await (dice.below(16) === 0 || store.pendingBytes > 16 << 20 ? this.whileReading(store.flush()) : nextTurn());
  }

  /** Waits for a write. On a full disk, it may wait for snapshots, so the readers go on meanwhile, and end one by one. */
  private async whileReading(write: Promise<void>): Promise<void> {
    const { options, readers } = this;
    const flushed = write.then(() => true);
    while (options.isFull !== undefined && readers.length > 0 && !(await Promise.race([flushed, pause(1, false)]))) {
      if (!(await options.isFull())) continue;
      await this.read(readers[0] as Reader);
      if (this.dice.below(16) === 0) await release(readers.shift() as Reader);
    }
    await flushed;
  }

  /** Takes a snapshot of all keys, or of a range. */
  private openReader(model = this.model.copy()): Reader {
    const { dice, options, store } = this;
    if (dice.below(2) === 0) return { snapshot: store.snapshot(), model, low: 0, high: options.keys };
    const low = dice.below(options.keys);
    const high = low + 1 + dice.below(options.keys - low);
    return { snapshot: store.snapshot(model.scan(low, high, false).range), model, low, high };
  }

  private async drop(): Promise<void> {
    const { dice, model, options } = this;
    const low = dice.below(options.keys);
    const high = low + dice.below(options.keys / 8);
    await this.whileReading(this.store.dropRange(model.scan(low, high, false).range));
    model.versions.fill(0, low, high);
    this.counts.drops++;
  }

  /** Removes scattered keys, and ends the snapshots one by one, until the disk has room. */
  private async makeRoom(): Promise<void> {
    const { model, options, store } = this;
    const first = this.counts.fullDisks++;
    for (let part = 0; (await options.isFull?.()) === true; part++) {
      if (part === PARTS) throw new Error('the disk stays full although all keys are removed');
      store.transaction((transaction) => {
        for (let index = (first + part) % PARTS; index < options.keys; index += PARTS) {
          transaction.remove(ModelRows.key(index));
          model.versions[index] = 0;
        }
      });
      await this.whileReading(store.flush());
      for (const reader of this.readers) await this.read(reader);
      for (const reader of this.readers.splice(0, 1)) await release(reader);
      await store.settle();
    }
  }

  /** Commits or aborts one transaction: on random keys, on a few hot keys, or on consecutive keys. */
  private write(): void {
    const { dice, model, options } = this;
    const [kind, first, count] = [dice.below(8), dice.below(options.keys), 1 + dice.below(options.batch)];
    const changes = Array.from({ length: count }, (_, i) => {
      const index = kind < 2 ? (first + i) % options.keys : dice.below(kind === 2 ? 16 : options.keys);
      return [index, kind === 0 || (kind > 1 && dice.below(4) === 0) ? 0 : ++this.version] as const;
    });
    const abort = dice.below(32) === 0 ? new Error('abort') : undefined;
    try {
      this.store.transaction((transaction) => {
        for (const [index, version] of changes) {
          if (version === 0) transaction.remove(ModelRows.key(index));
          else transaction.put(ModelRows.key(index), ModelRows.value(index, version));
        }
        if (abort !== undefined) throw abort;
      });
    } catch (error) {
      if (error === abort) return;
      throw error;
    }
    for (const [index, version] of changes) model.versions[index] = version;
    this.counts.writes += count;
  }

  private async read(reader: Reader): Promise<void> {
    const { dice, options } = this;
    this.checkKey(reader.snapshot, reader.model, reader.low + dice.below(reader.high - reader.low));
    const low = reader.low + dice.below(reader.high - reader.low);
    const high = Math.min(reader.high, low + dice.below(dice.below(2) === 0 ? 50 : options.keys));
    reader.scan ??= scanOf(reader, low, high, dice.below(2) === 0);
    await this.advance(reader, 1 + dice.below(100));
  }

  private async advance(reader: Reader, count: number): Promise<void> {
    try {
      for (let i = 0; i < count && reader.scan !== undefined; i++) {
        const actual = (await reader.scan.actual.next()).value as Entry | undefined;
        const expected = reader.scan.expected.next().value;
        this.compare('the next key of a range', actual?.key, expected?.key);
        this.compare('the next value of a range', actual?.value, expected?.value);
        if (expected === undefined) reader.scan = undefined;
      }
    } catch (error) {
      this.countRefusal(error);
      reader.scan = undefined;
    }
  }

  private checkKey(reader: PointReader, model: ModelRows, index: number): void {
    try {
      this.compare(`key ${index}`, reader.get(ModelRows.key(index)), model.get(index));
    } catch (error) {
      this.countRefusal(error);
    }
  }

  private async checkAll(): Promise<void> {
    const { keys } = this.options;
    for (let index = 0; index < keys; index++) this.checkKey(this.store, this.model, index);
    const reader: Reader = { snapshot: this.store.snapshot(), model: this.model, low: 0, high: keys };
    for (const reverse of [false, true]) {
      reader.scan = scanOf(reader, 0, keys, reverse);
      await this.advance(reader, Infinity);
    }
    await release(reader);
  }

  /** Flips a bit under the open engine, and works on. Then restores the bit: no compaction may have copied the damage meanwhile. */
  private async withFlippedBit(place: (typeof PLACES)[number]): Promise<void> {
    await this.store.settle();
    const flip = this.chooseBit(place);
    flip();
    this.isDamaged = true;
    this.counts.flips++;
    await this.checkAll();
    const { refusals } = this.counts;
    await this.store.scrub(nextTurn).catch((error: unknown) => this.countRefusal(error));
    if (this.counts.refusals === refusals) throw new Error(`the scrub missed a flipped bit (${place})`);
    for (let i = 0; i < 20; i++) await this.step();
    await this.checkAll();
    await this.reopen().catch((error: unknown) => this.countRefusal(error));
    await this.close();
    flip();
    this.isDamaged = false;
    await this.reopen();
  }

  /** Returns a function that flips one bit of one file, unless the file is gone. */
  private chooseBit(place: (typeof PLACES)[number]): () => void {
    const { dice, options } = this;
    const names = readdirSync(options.folder).filter((name) => /\.(table|ldb)$/.test(name));
    const path = join(options.folder, names[dice.below(names.length)] as string);
    const bytes = readFileSync(path);
    const from = dice.below(bytes.length);
    const next = (text: string): number => Math.max(bytes.indexOf(text, from), bytes.lastIndexOf(text, from));
    const offsets = {
      key: next('k00') + 7,
      value: next(';') + 1,
      index: bytes.length - 1 - dice.below(Math.ceil(bytes.length / 64)),
      anywhere: from,
    };
    const bit = 1 << dice.below(8);
    return () => {
      if (!existsSync(path)) return;
      const [file, byte] = [openSync(path, 'r+'), Buffer.alloc(1)];
      readSync(file, byte, 0, 1, offsets[place]);
      writeSync(file, Buffer.of(byte.readUInt8() ^ bit), 0, 1, offsets[place]);
      closeSync(file);
    };
  }

  private async reopen(): Promise<void> {
    await this.close();
    this.store = await this.options.open();
  }

  private async close(): Promise<void> {
    for (const reader of this.readers.splice(0)) await release(reader);
    await this.store.close();
  }

  private compare(what: string, actual: Buffer | undefined, expected: Buffer | undefined): void {
    this.counts.answers++;
    if (actual === undefined ? expected === undefined : expected?.equals(actual) === true) return;
    const [got, wanted] = [actual, expected].map((bytes) => bytes?.toString('latin1', 0, 24) ?? 'absent');
    throw new Error(`wrong answer after ${this.counts.writes} writes: ${what} is ${got}, not ${wanted}`);
  }

  private countRefusal(error: unknown): void {
    if (!this.isDamaged || !(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
    this.counts.refusals++;
  }
}

function scanOf({ snapshot, model }: Reader, low: number, high: number, reverse: boolean): Reader['scan'] {
  const { range, entries } = model.scan(low, high, reverse);
  const found = snapshot.range(range);
  return {
    // Only an asynchronous read pauses and reads ahead.
    actual:
      !(Symbol.asyncIterator in found) || (Symbol.iterator in found && low % 2 === 0)
        ? (found as Iterable<Entry>)[Symbol.iterator]()
        : found[Symbol.asyncIterator](),
    expected: entries,
  };
}

async function release({ snapshot, scan }: Reader): Promise<void> {
  await scan?.actual.return?.();
  snapshot.release();
}
