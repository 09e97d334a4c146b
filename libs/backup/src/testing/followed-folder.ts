import type { Change } from '@synod/messages';
import { Catalog } from '../catalog/catalog';
import { fullPrefix } from '../catalog/names';
import { changePage, fileOf, writeSegment } from '../catalog/segment';
import { wholeCoverage } from '../catalog/windows';
import { withPrefix } from '../files';
import { writeManifest } from '../manifest';
import { type Moment, type MomentOptions, openMoment } from '../moment/moment';
import { PartWriter } from '../part';
import type { RestoreRest } from '../restore';
import { Scratch } from '../scratch';
import { writeSnapshot } from '../snapshot-file';
import { verifyFiles } from '../verify';
import { FaultyFolder } from './faulty-folder';
import { MemoryDisk } from './memory-disk';
import { MemoryFolder } from './memory-folder';

/** Values by key. An undefined value is a deletion. */
export type Writes = Record<string, string | undefined>;

/** Ways in which one file goes bad. */
export const HARMS = ['damaged', 'cut', 'missing', 'unreadable'] as const;

const checkSnapshot: RestoreRest = (manifest, folder) =>
  verifyFiles(folder, { ...manifest, parts: [] }).then(() => undefined);

/** Followed folder in memory, which a test builds by hand. Timestamps are numbers. */
export class FollowedFolder {
  private readonly memory = new MemoryFolder();
  readonly files = this.memory.files;
  readonly folder = new FaultyFolder(this.memory);
  now = 0;

  constructor(readonly clusterId: string = 'one') {}

  async full(ts: number, values: Writes = {}, partBytes: number = 1_000): Promise<string> {
    const [timestamp, prefix] = [BigInt(ts), fullPrefix(BigInt(ts))];
    const into = withPrefix(this.memory, prefix);
    const writer = new PartWriter(into, partBytes);
    for (const [key, value = ''] of Object.entries(values))
      await writer.add([{ key: Buffer.from(key), value: Buffer.from(value) }]);
    await writer.flush();
    const coordination = await writeSnapshot(into, [Buffer.from('snapshot')]);
    await writeManifest(into, { clusterId: this.clusterId, timestamp, parts: writer.parts, coordination });
    return prefix;
  }

  async segment(
    after: number,
    through: number,
    commits: Record<number, Writes> = {},
    drops: readonly Change[] = [],
  ): Promise<string> {
    const changes = Object.entries(commits).flatMap(([ts, writes]) =>
      Object.entries(writes).map(([key, value]) => ({
        key: Buffer.from(key),
        value: value === undefined ? undefined : Buffer.from(value),
        version: BigInt(ts),
      })),
    );
    const span = { afterTs: BigInt(after), throughTs: BigInt(through) };
    await writeSegment(this.memory, this.clusterId, span, [
      changePage([...drops, ...changes].sort((a, b) => Number(a.version - b.version))),
    ]);
    return fileOf(span);
  }

  /** Writes segments of equal length. Each sets the key `last` to the timestamp of its end. */
  async segments(after: number, through: number, step: number): Promise<void> {
    for (let ts = after + step; ts <= through; ts += step)
      await this.segment(ts - step, ts, { [ts]: { last: String(ts) } });
  }

  harm(file: string, harm: (typeof HARMS)[number]): void {
    const bytes = Buffer.from(this.memory.contentsOf(file));
    if (harm === 'damaged') this.files.set(file, bytes.fill(bytes.readUInt8(0) ^ 1, 0, 1));
    else if (harm === 'cut') this.files.set(file, bytes.subarray(0, bytes.length >> 1));
    else if (harm === 'missing') this.files.delete(file);
    else this.folder.before = (operation, name) => operation === 'read' && name === file && 'EIO';
  }

  names(part: string = ''): string[] {
    return [...this.files.keys()].filter((name) => name.includes(part)).toSorted();
  }

  catalog(): Catalog {
    return new Catalog(this.folder, () => BigInt(this.now));
  }

  open(ts?: number | bigint, options: Partial<MomentOptions> = {}): Promise<Moment | undefined> {
    const [atTs, scratch] = [ts === undefined ? undefined : BigInt(ts), new Scratch(new MemoryDisk())];
    return openMoment(this.catalog(), { atTs, scratch, rest: checkSnapshot, ...options });
  }

  /** Returns the store at a timestamp, by default the latest. */
  async at(ts?: number | bigint, options?: Partial<MomentOptions>): Promise<Writes | 'refused'> {
    const moment = await this.open(ts, options);
    if (moment === undefined) return 'refused';
    const store: Writes = {};
    for await (const { rows } of moment.pages()) {
      for (const { key, value } of rows) {
        if (key.toString() in store) throw new Error(`the moment has the key ${key.toString()} twice`);
        store[key.toString()] = value.toString();
      }
    }
    return store;
  }

  async windows(): Promise<string[]> {
    return (await wholeCoverage(this.catalog())).windows.map(({ fromTs, throughTs }) => `${fromTs}-${throughTs}`);
  }
}
