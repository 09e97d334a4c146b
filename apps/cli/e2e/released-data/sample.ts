import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { AnyRecord, CollectionInfo, KeyRange, QueueSettings, Schedule, StoredMessage } from '@synod/sdk';

const RELEASES = path.join(__dirname, '../../testdata/releases');
/** Time from the end of a sample's cluster to the start of its test. The leases of workers have ended, and the schedule `soon` is due. */
const OUTAGE_MS = 30 * 60_000;

/** Acknowledged contents of a namespace. */
export interface Space {
  /** Absent for the default namespace. */
  readonly namespace?: string;
  /** Keys and values in Latin-1, and the deadlines by the clock of the recorder. */
  readonly keys: { readonly values: Record<string, string>; readonly expiresAtMs: Record<string, number> };
  readonly collections: Record<string, { readonly info: CollectionInfo; readonly records: AnyRecord[] }>;
  readonly queues: {
    /** Messages of the queue `mail`, in the order of their enqueues. */
    readonly messages?: Pick<StoredMessage, 'id' | 'state' | 'data' | 'group'>[];
    /** Result of the message `done`. */
    readonly result?: unknown;
    /** Settings of the queue `limited`. */
    readonly limited?: QueueSettings;
  };
}

/** Cursor with the items that must follow it. */
export interface Cursor<Item> {
  readonly cursor: string;
  readonly rest: Item[];
}

/** File `acknowledged.json`, from `tools/build/keep-sample`. A part is absent if the release could not store it. */
export interface Sample {
  readonly release: string;
  readonly shards: number;
  readonly killedAtMs: number;
  readonly spaces: [Space, ...Space[]];
  readonly past?: { readonly timestamp: string; readonly values: Record<string, string> };
  readonly cursors?: {
    readonly keyWatch: Cursor<string>;
    readonly lists: (Cursor<string> & { readonly range: KeyRange; readonly reverse: boolean })[];
    readonly recordWatch?: Cursor<string>;
    readonly byName?: Cursor<number>;
    readonly byCondition?: Cursor<number>;
  };
  /** Cursor of a watch in the middle of the drop of a namespace. Its `rest` has the deleted keys, sorted. */
  readonly dropWatch?: Cursor<string> & { readonly namespace: string; readonly prefix: string };
  /** Number of records of `stock` that each bulk change has changed. Its id is also the field to which it adds 100. */
  readonly bulkChanges?: Record<string, number>;
  readonly schedules?: Schedule[];
  /** Data of the schedule `soon`, unless it is `{ days: 1 }`. */
  readonly scheduledData?: object;
  /** Calls of the gRPC service `Store` that had a request id. */
  readonly requests?: { readonly method: string; readonly request: object; readonly answer: object }[];
  /** Limit of each namespace, in bytes. */
  readonly quotas?: Record<string, number>;
  readonly coordination: Record<string, { readonly value: string; readonly revision: string }>;
  /** Id of a cordoned storage node. */
  readonly cordoned?: string;
  readonly finishedJobs: { readonly ids: string[]; readonly counts: Record<string, string> };
  /** Rows of the partitioned output `sales`, each as `shop,price,day`. */
  readonly table?: string[];
  /** Names in the archive's folder `files`. */
  readonly files: string[];
  /** Whether the followed backup also has the changes of the coordination service. */
  readonly followsCoordination?: boolean;
  readonly runningJobs?: { readonly ids: string[]; readonly output: Record<string, string> };
}

export function keptSamples(): Sample[] {
  return readdirSync(RELEASES, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => readFileSync(path.join(RELEASES, name, 'acknowledged.json'), 'utf8'))
    .map((text) => JSON.parse(text, untagged) as Sample);
}

function untagged(_name: string, value: unknown): unknown {
  const { $date, $bytes, $bigint } = (value ?? {}) as Partial<Record<string, string>>;
  if ($date !== undefined) return new Date($date);
  if ($bytes !== undefined) return new Uint8Array(Buffer.from($bytes, 'base64'));
  return $bigint === undefined ? value : BigInt($bigint);
}

/** Creates `nodes` and `files` in a folder. */
export function unpack({ release }: Sample, folder: string): void {
  execFileSync('tar', ['-xzf', path.join(RELEASES, release, 'folders.tar.gz'), '-C', folder]);
}

/**
 * Returns the environment in which a program runs shortly after the sample was written, whatever the date is. Otherwise request ids,
 * receipts, the cursors of watches and the snapshots of jobs would have expired.
 */
export function clockOf({ killedAtMs }: Sample): Record<string, string> {
  return {
    NODE_OPTIONS: `--require ${JSON.stringify(path.join(__dirname, 'shifted-clock.cjs'))}`,
    CLOCK_SHIFT_MS: String(killedAtMs + OUTAGE_MS - Date.now()),
  };
}
