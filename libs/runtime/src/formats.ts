/**
 * Table of all format and protocol numbers. A number rises whenever the release before could not read the new bytes, and is never reused.
 * Source: Pebble, `format_major_version.go`.
 */

/** Newest number of each format, which this program writes. The store versions and the peer protocols follow below. */
export const FORMATS = {
  /**
   * Data folder of a storage node. A node converts the store of an older folder at its first start.
   * 1: LMDB. 2: LevelDB. 3: may hold the commands and rows of store version 2. 4: likewise for store version 3. 5: checksummed tables.
   * 6: may hold the commands and rows of store version 5. 7: likewise for store version 6. 8: may hold the compressed tables of
   * store version 7. 9: its cluster has store version 8. A folder gets that format only when an upgrade is finalized.
   */
  storageFolder: 9,
  /**
   * Data folder of a consensus member, which converts an older one at its first start. 1: LMDB. 2: checksummed tables.
   * 3: its cluster has store version 8.
   */
  consensusFolder: 3,
  coordinatorFolder: 1,
  /**
   * Data folder of a MapReduce master. The number also covers the job journal, which carries no number of its own.
   * 2: the node requires proofs of its account. Only a node on loopback without users gets that format; see `openOwner`.
   */
  masterFolder: 2,
  /** Data folder of a MapReduce worker. 2: as for a master. */
  workerFolder: 2,
  /** Encrypted entry of the job journal, and encrypted row of a skipped record, in a cluster on loopback without users. */
  sealedJournal: 1,
  /** File `cluster.json` in the folder of `synod up`. */
  clusterFolder: 1,
  /** File in which a consensus member records how it joined its cluster. */
  bootstrapRecord: 1,
  /** Rows of a shard that hold a dispute and its evidence. */
  disputeRows: 1,
  /** Rows of a shard that hold its span and the journal of its split. */
  spanRows: 1,
  /** Row of a shard with the dropped ranges whose rows are not freed yet. It needs store version 8. */
  droppedRanges: 1,
  /** Values of the keys of queues and schedules, which clients write. */
  queueRows: 1,
  /**
   * Data of a message or a schedule, and result of a message. 2: has Dates, bigints or bytes, and needs store version 8. Any other
   * keeps format 1, which is plain JSON and carries no number.
   */
  queuePayload: 2,
  /** Receipt of a message that was taken over plain gRPC, which its worker keeps. */
  receipt: 1,
  /** Rows in which coordinators keep the answer to a request with an id. */
  requestRows: 1,
  /**
   * Keys and values of a collection, which clients write. Its definition carries the number for all its rows.
   * 2: its restore may be unfinished. 3: an index may have `where` or `ignoreCase`. 4: also words, directions, `hasWords` or `some`.
   * 5: a version, a shape, checks or references, which need store version 8. A definition without them keeps format 4.
   * 6: an index has `stores`, and its entries hold copies. It needs store version 8. Any other definition keeps format 4 or 5.
   */
  collectionRows: 6,
  /** Rule that divides a text into words. The word indexes of `collectionRows` 4 follow rule 1. */
  wordRule: 1,
  /** Prefixes of the keys and collections of a namespace, which clients write. Another layout would get other prefixes. */
  namespaceKeys: 1,
  /** Cursor of a watch, which applications keep. It begins at 2. 3: stands in the middle of a drop. Any other keeps format 2. */
  watchCursor: 3,
  /** Cursor of a list, which applications keep. 2: stays valid when a bound moves. A list without bounds keeps format 1. */
  listCursor: 2,
  /**
   * Cursor of a query. 2: encrypted with the `cursorSecret` of its collection, which needs store version 8. The coordinators add that
   * field and `hadPlainCursors` to each definition when an upgrade is finalized. A query also reads the cursor of a list of its index; see
   * `stored-range.ts` in @synod/records.
   */
  queryCursor: 2,
  /**
   * Export of a collection that begins with its name or declaration. An export without that line carries no number.
   * 2: an index may have `where` or `ignoreCase`. 3: also the options of `collectionRows` 4. 4: has the name, and may
   * lack the declaration. 5: an index has `stores`. Any other keeps format 4.
   */
  collectionExport: 5,
  /** Table file of a store. 2: blocks compressed with DEFLATE. 3: with Zstandard, which needs store version 8. */
  table: 3,
  /** Segment of a write-ahead log. */
  logSegment: 1,
  /** Snapshot file of release 0.1, which is only read. Later snapshots have etcd's format, and carry etcd's numbers. */
  firstSnapshot: 1,
  /** Manifest and parts of a backup. 2: with a snapshot of the coordination service. 3: with rows of collections. */
  backup: 3,
  /** Segment with the store's changes, in the folder of `synod backup follow`. 2: has a drop of a range. Any other keeps format 1. */
  backupChanges: 2,
  /** Field `cut` of a manifest, and the changes in the segments of the coordination service. Release 0.5.0 ignores both. */
  backupCoordination: 1,
  /** Record of a backup's last restorable moment, in the cluster's metadata. */
  backupRecord: 1,
  /** Quota of a namespace, and the size of its part in each shard, in the cluster's metadata. */
  quotaRecords: 1,
  /** File `_manifest.json` of a job's output. 2: has parts in the folders of partitions. Any other keeps format 1. */
  jobOutput: 2,
  /** Fields `table` and `queryColumns` of that manifest. Release 0.5.0 ignores them. */
  outputTable: 1,
  /** File in a staging folder that lists the partitions and the columns of an attempt's results. */
  attemptIndex: 1,
  /** Checkpoint in the fence row of a job's task. 2: lies inside a call of user code. Any other keeps format 1, and carries no number. */
  taskCheckpoint: 2,
  /** Text of a job's parameter. 2: begins with `tagged:`, and needs store version 8. Any other keeps format 1, and carries no number. */
  jobParams: 2,
  /** Fields `guardsOutputs` and `output.merge` of a job in the journal, and the value `new` of its row. Release 0.5.0 ignores them. */
  guardedOutputs: 1,
  /** Setting `replace` of a job in the journal, and the fields by which a retry keeps outputs. A job with `replace` needs store version 8. */
  repeatedRuns: 1,
  /** Rows in which the tasks of a job list the keys of their results. The names of the rows carry the number. */
  resultKeys: 1,
  /** Settings of the stages of a pipeline, and the rows that pass from one stage to the next. 2: rows may have decimals and times. */
  pipelineStages: 2,
  /** Query of `synod sql`, which takes the place of a pipeline's bundle. Its stages need `pipelineStages` 2. */
  singleQuery: 1,
  /** Values between `map` and `reduce`. 2: a value may end with a mark of its type. */
  shuffledValues: 2,
  /** Entries of a pipeline in the journal of the masters. */
  pipelineJournal: 1,
  /** Digests of the files that several stages of a pipeline read, in the same journal. Their keys carry the number. */
  sharedFiles: 1,
  /** Session between a MapReduce master and a worker. Both sides must have the same number. */
  workerSession: 2,
} as const;

/** Oldest number that this program still reads, for each format that it reads in more than one version. */
export const OLDEST_FORMATS = {
  backup: 1,
  backupChanges: 1,
  collectionRows: 1,
  collectionExport: 1,
  jobOutput: 1,
  listCursor: 1,
  pipelineStages: 1,
  queryCursor: 1,
  table: 1,
  watchCursor: 2,
} as const;

/**
 * Store versions under which this program works: that of the previous release, and its own. The store version is a setting of the cluster.
 * It limits the features that nodes may use, so that the previous release understands them during a rolling upgrade.
 * `synod upgrade finalize` raises it. The peer protocols are the lowest that imply support for the store version.
 *
 * | release | store version | storage folder | storage protocol | consensus protocol |
 * | ------- | ------------- | -------------- | ---------------- | ------------------ |
 * | 0.2.0   | 3             | 4              | 5                |                    |
 * | 0.2.1   | 4             | 5              | 6                | 3                  |
 * | 0.3.0   | 5             | 6              | 7                | 3                  |
 * | 0.4.0   | 6             | 7              | 8                | 3                  |
 * | 0.5.0   | 7             | 8              | 9                | 3                  |
 * | 0.6.0   | 8             | 9              | 10               | 4                  |
 */
export const STORE_VERSIONS = [
  { version: 7, peerProtocols: { storage: 9, consensus: 3 }, features: [] },
  {
    version: 8,
    peerProtocols: { storage: 10, consensus: 4 },
    features: [
      'typed-job-values',
      'uncounted-entries',
      'tagged-messages',
      'namespace-fences',
      'sealed-jobs',
      'raised-revisions',
      'sealed-cursors',
      'absent-when-full',
      'cordons',
      'zstd-tables',
      'collection-rules',
      'replaced-outputs',
      'range-drops',
      'query-batches',
      'stored-fields',
      'ranked-queries',
    ],
  },
] as const;

export type StoreFeature = (typeof STORE_VERSIONS)[number]['features'][number];

/** Oldest store version under which this program works. A cluster raises an older one by itself; see `UpgradeWatch`. */
export const OLDEST_STORE_VERSION: number = STORE_VERSIONS[0].version;

/** Newest store version that this program supports. */
export const STORE_VERSION: number = Math.max(...STORE_VERSIONS.map(({ version }) => version));

/** Reason for refusing a node that does not support `OLDEST_STORE_VERSION`, with the remedy. */
export const OLDER_RELEASE_ADVICE =
  'releases before 0.5.0 cannot run beside this one; stop all nodes and applications, install this release on every machine, and start them all again';

const FIRST_VERSIONS = Object.fromEntries(
  STORE_VERSIONS.flatMap(({ version, features }) => features.map((feature) => [feature, version])),
) as Record<StoreFeature, number>;

/** Reports whether the nodes of a cluster at `storeVersion` may use a feature. */
export function storeSupports(storeVersion: number, feature: StoreFeature): boolean {
  return storeVersion >= FIRST_VERSIONS[feature];
}

/** Returns the lowest peer protocol that a node accepts in a cluster at `storeVersion`. It speaks that of `STORE_VERSION`. */
export function peerProtocolAt(storeVersion: number, service: 'storage' | 'consensus'): number {
  const { peerProtocols } = STORE_VERSIONS.findLast(({ version }) => version <= storeVersion) ?? STORE_VERSIONS[0];
  return peerProtocols[service];
}
