import { StoppedLog, survivingLog } from '@synod/groups';
import { type Disk, type PointStore, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { WAL_FOLDER } from '../folders';
import { groupOf, shardOfGroup } from '../../state/shard-groups';
import { ShardCopy } from './shard-copy';

/** Data folder of a stopped storage node. */
export interface StoppedFolder {
  /** Name of the folder in messages. */
  readonly name: string;
  readonly nodeId: string;
  readonly incarnation: string;
  /** Description of the corruption that the node itself had found. */
  readonly harm?: string | undefined;
  /** Number of the cluster's ordered shard, if the node knew of one. */
  readonly orderedShard?: ShardId | undefined;
  readonly disk: Disk;
  /** Store that may be changed; undefined if the store cannot be opened. */
  readonly store: PointStore | undefined;
}

/** Folder with its log. */
interface Source extends StoppedFolder {
  readonly log: StoppedLog;
}

/** Most recent readable copy of a shard, and the folder that stores it. */
export interface BestCopy {
  readonly copy: ShardCopy;
  readonly folder: StoppedFolder;
}

/** Reports whether an error means that a disk has lost data. Other errors, such as missing permissions, can be corrected. */
export function isDamage(error: unknown): error is Error {
  if (error instanceof SynodError) return error.kind === 'corrupt' || isDamage(error.cause);
  return (error as NodeJS.ErrnoException | undefined)?.code === 'EIO';
}

/** Finds the most recent copy of each shard in the folders of stopped nodes. */
export class BestCopies {
  private constructor(
    private readonly sources: readonly Source[],
    private readonly found: (finding: string) => void,
  ) {}

  /** Reads the logs of the folders. */
  static async open(folders: readonly StoppedFolder[], found: (finding: string) => void): Promise<BestCopies> {
    const sources: Source[] = [];
    for (const folder of folders) {
      const log = new StoppedLog(folder);
      let damage = 'it is missing';
      await log.read(folder.disk, WAL_FOLDER).catch((error: unknown) => {
        if (!isDamage(error)) throw error;
        damage = error.message;
      });
      if (!log.isWhole) found(`the log of ${folder.name} is damaged, so its last writes may be missing: ${damage}`);
      sources.push({ ...folder, log });
    }
    return new BestCopies(sources, found);
  }

  /** Highest shard that any log mentions; 0 if there is none. */
  get highestShard(): ShardId {
    const groups = this.sources.flatMap(({ log }) => [...log.groups]);
    return groups.reduce((highest, group) => Math.max(highest, shardOfGroup(group) ?? 0), 0);
  }

  /** Whether all logs were read to their end. Only then do they mention every shard that the stores contain. */
  get areLogsWhole(): boolean {
    return this.sources.every(({ log }) => log.isWhole);
  }

  /** Returns the copy that the logs continue furthest, after replaying them. Returns undefined if no folder has a readable copy. */
  async replayed(shard: ShardId): Promise<BestCopy | undefined> {
    const candidates: { copy: ShardCopy; folder: Source; rank: number[] }[] = [];
    for (const folder of this.sources) {
      const copy = await this.unlessDamaged(shard, folder, () => this.copyIn(folder, shard));
      if (copy === undefined) continue;
      const { state, entries, hasQuorum } = copy.log;
      const isSound = folder.harm === undefined && folder.log.isWhole;
      const rank = [state.appliedThrough + entries.length, Number(isSound), Number(hasQuorum), state.appliedThrough];
      candidates.push({ copy, folder, rank });
    }
    candidates.sort((a, b) => b.rank.map((value, at) => value - (a.rank[at] ?? 0)).find(Boolean) ?? 0);
    for (const { copy, folder } of candidates) {
      const replayed = await this.unlessDamaged(shard, folder, async () => {
        await copy.verify();
        if (!folder.log.isWhole) await copy.verifyNotErased();
        await copy.replay();
        return { copy, folder };
      });
      if (replayed !== undefined) return replayed;
    }
    return undefined;
  }

  private copyIn({ store, log }: Source, shard: ShardId): ShardCopy | undefined {
    const group = groupOf(shard);
    if (store === undefined || (log.isWhole && !log.holds(group))) return undefined;
    const logs = this.sources.map((source) => source.log);
    const surviving = survivingLog(store, group, logs);
    // A replica that still waits for a snapshot must not pass for an empty shard.
    const isInitial = log.holds(group) && !log.hasJoined(group);
    const startsLater = surviving.entries.length === 0 && logs.some((each) => each.hasSeenEntries(group));
    if (surviving.state.appliedThrough === 0 && (!isInitial || startsLater)) return undefined;
    return new ShardCopy(shard, store, surviving);
  }

  private async unlessDamaged<T>(
    shard: ShardId,
    { name }: StoppedFolder,
    read: () => T | Promise<T>,
  ): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.found(`the copy of shard ${shard} in ${name} is damaged and was not used: ${error.message}`);
      return undefined;
    }
  }
}

export function refusal(message: string): SynodError {
  return new SynodError('failed-precondition', message);
}
