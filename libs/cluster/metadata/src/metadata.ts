import { invariant } from '@synod/invariant';
import { prefixEnd, SynodError } from '@synod/runtime';
import * as z from 'zod';
import type { CoordinationEntry } from './port';

/**
 * Prefix of the keys that contain the cluster's metadata. Only services may write these keys. The values are JSON.
 *
 * | key | value | written by |
 * | --- | --- | --- |
 * | `\0synod/cluster` | `ClusterRecord` | the planner, once |
 * | `\0synod/nodes/<service>/<nodeId>` | `NodeRegistration` | the node, under its lease |
 * | `\0synod/placement/<shard, 5 digits>` | `ShardPlacement` | the planner, once, with the cluster record |
 * | `\0synod/oracle` | `OracleRecord` | the holder of the timestamp oracle |
 * | `\0synod/job-tokens/<SHA-256 of the token>` | `JobTokenRecord` | the leading master |
 * | `\0synod/removed-users/<SHA-256 of the name>` | `UserRemoval` | the member that removes a user of a secure cluster |
 * | `\0synod/jobs/…` | see job-keys.ts | the leading master |
 * | `\0synod/quotas/…` | see store/quota-records.ts | |
 * | `\0synod/store/…` | see store-records.ts | |
 *
 * A `ShardPlacement` contains only the initial members of a shard. The current members are in the shard's log.
 */
export const RESERVED_PREFIX = Buffer.from('\0synod/');

export const SERVICES = [
  'consensus',
  'storage-shard',
  'txn-coordinator',
  'mapreduce-master',
  'mapreduce-worker',
] as const;
export type Service = (typeof SERVICES)[number];

/** Settings of a cluster. They are written when the cluster is created, and never change. Invariant `bootstrap-is-written-once`. */
export interface ClusterRecord {
  readonly clusterId: string;
  /** Number of shards: a power of two, at most 16,384. */
  readonly shardCount: number;
  /**
   * Name of the hash function that maps keys to hash slots (`SLOT_HASH` of @synod/consistent-hashing). A Synod version with another hash
   * function must not use this cluster.
   */
  readonly hash: string;
  /**
   * Store version in which the cluster was created. It never changes.
   *
   * Old rows: it decides the layout in which shards begin. The record of a cluster that began in store version 1 to 3 may lack it.
   */
  readonly initialStoreVersion?: number | undefined;
}

/** Registration of a running node. It expires with the node's lease. */
export interface NodeRegistration {
  readonly service: Service;
  readonly nodeId: string;
  /** Random id of the node's data folder. */
  readonly incarnation: string;
  /** Address for clients, as `host:port`. */
  readonly address: string;
  /** Address for other nodes of the same service, if it differs from `address`. */
  readonly peerAddress?: string | undefined;
  /** URLs for etcd clients, such as `http://host:port`. Only consensus members have this field. */
  readonly clientUrls?: readonly string[] | undefined;
  /** Address of the HTTP server with metrics and health checks. */
  readonly httpAddress?: string | undefined;
  /** Number of shards with a replica on this node. Only storage nodes have this field. */
  readonly heldShards?: number | undefined;
  /** Failure domain of the node, such as a rack. By default, each node is its own domain. */
  readonly zone?: string | undefined;
  /** Capacity of a storage node relative to the other nodes. Default: 1. */
  readonly weight?: number | undefined;
  /** Whether the disk of a storage node or a member is too full to accept more data. */
  readonly full?: boolean | undefined;
  /** Whether a storage node has found corruption. Such a node still votes, but neither serves nor leads. */
  readonly corrupt?: boolean | undefined;
  /** Highest store version that the node's program understands. Absent for version 1. */
  readonly storeVersion?: number | undefined;
  /** Nodes to which this node has no working link, at most `UNREACHABLE_MAX`. A consensus member also lists members that are down. */
  readonly unreachable?: readonly UnreachableNode[] | undefined;
  /** Nodes of the same service whose heartbeats this node and another one keep missing, at most `UNREACHABLE_MAX`. */
  readonly sickPeers?: readonly SickPeer[] | undefined;
}

export const SYMPTOMS = ['loses-packets', 'stalls', 'comes-and-goes'] as const;
export type Symptom = (typeof SYMPTOMS)[number];

export interface SickPeer {
  readonly nodeId: string;
  readonly symptom: Symptom;
}

/** Returns the host of `host:port`, in lower case. */
export function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').toLowerCase();
}

export const UNREACHABLE_MAX = 32;

/** Other end of a broken link. */
export interface UnreachableNode {
  readonly service: Service;
  readonly nodeId: string;
  /** Id of the consensus member that relays the requests to this node; absent if none does. */
  readonly via?: string | undefined;
}

/** Initial member of a shard. */
export interface PlacedReplica {
  readonly replicaId: number;
  readonly nodeId: string;
  readonly incarnation: string;
}

/** Initial members of a shard. `members[0]` is the preferred leader. */
export interface ShardPlacement {
  readonly shard: number;
  readonly version: number;
  readonly members: readonly PlacedReplica[];
}

/** Stored record of the timestamp oracle. Names the active oracle process, and sets an upper bound for its timestamps. */
export interface OracleRecord {
  /** Name of the active timestamp oracle, chosen at random on each takeover. */
  readonly holder: string;
  readonly bound: bigint;
}

/** User and job that a job token identifies in a secure cluster. */
export interface JobTokenRecord {
  /** Name of the user who submitted the job. */
  readonly user: string;
  readonly job: string;
}

export function clusterKey(): Buffer {
  return reserved('cluster');
}

export function oracleKey(): Buffer {
  return reserved('oracle');
}

export function jobTokensPrefix(): Buffer {
  return reserved('job-tokens/');
}

/** Returns the key prefix for the nodes of one service, or for all nodes if `service` is undefined. */
export function nodesPrefix(service?: Service): Buffer {
  return reserved(service === undefined ? 'nodes/' : `nodes/${service}/`);
}

export function nodeKey(service: Service, nodeId: string): Buffer {
  return reserved(`nodes/${service}/${nodeId}`);
}

export function placementPrefix(): Buffer {
  return reserved('placement/');
}

export function placementKey(shard: number): Buffer {
  return reserved(`placement/${String(shard).padStart(5, '0')}`);
}

/** Returns the half-open key range that covers a prefix, for range reads and watches. */
export function prefixRange(prefix: Buffer): { key: Buffer; rangeEnd: Buffer } {
  const rangeEnd = prefixEnd(prefix);
  invariant(rangeEnd !== undefined, 'metadata-prefix-has-end');
  return { key: prefix, rangeEnd };
}

/** Converts a metadata value to bytes and back. */
export interface MetadataCodec<T> {
  encode(value: T): Buffer;
  /**
   * Decodes a value from the coordination store.
   * @throws {SynodError} `corrupt` if the value is invalid; the message contains the key and the field
   */
  decode(entry: Pick<CoordinationEntry, 'key' | 'value'>): T;
}

/** Text that is safe to print on a terminal. */
export const printable = z.string().regex(/^\P{Cc}*$/u, 'contains a control character');
export const name = printable.min(1).max(128);
export const address = printable.min(3).max(300);
/** Allowed range of a storage node's weight. The upper limit bounds the size of the hash ring. */
export const WEIGHT_RANGE = { min: 0.01, max: 100 } as const;
export const weight = z.number().min(WEIGHT_RANGE.min).max(WEIGHT_RANGE.max);

export const clusterCodec: MetadataCodec<ClusterRecord> = codec(
  z.object({
    clusterId: name,
    shardCount: z.int().min(1).max(16_384),
    hash: name,
    initialStoreVersion: z.int().min(1).optional(),
  }),
);

export const nodeCodec: MetadataCodec<NodeRegistration> = codec(
  z.object({
    service: z.enum(SERVICES),
    nodeId: name,
    incarnation: name,
    address,
    peerAddress: address.optional(),
    clientUrls: z.array(address).max(16).optional(),
    httpAddress: address.optional(),
    heldShards: z.int().min(0).optional(),
    zone: name.optional(),
    weight: weight.optional(),
    full: z.boolean().optional(),
    corrupt: z.boolean().optional(),
    storeVersion: z.int().min(1).optional(),
    unreachable: z
      .array(z.object({ service: z.enum(SERVICES), nodeId: name, via: name.optional() }))
      .max(UNREACHABLE_MAX)
      .optional(),
    sickPeers: z
      .array(z.object({ nodeId: name, symptom: z.enum(SYMPTOMS) }))
      .max(UNREACHABLE_MAX)
      .optional(),
  }),
);

export const placementCodec: MetadataCodec<ShardPlacement> = codec(
  z.object({
    shard: z.int().min(0).max(16_383),
    version: z.int().min(1),
    members: z.array(z.object({ replicaId: z.int().min(1), nodeId: name, incarnation: name })).min(1),
  }),
);

export const jobTokenCodec: MetadataCodec<JobTokenRecord> = codec(
  z.object({ user: z.string().min(1), job: z.string().min(1) }),
);

/** Codec for the timestamp oracle's record. It encodes the timestamp bound as a string, because JSON numbers lose precision above 2^53. */
export const oracleCodec: MetadataCodec<OracleRecord> = codec(
  z.object({
    holder: name,
    bound: z
      .string()
      .regex(/^\d{1,20}$/)
      .transform(BigInt),
  }),
);

/** Returns a key that starts with `RESERVED_PREFIX`. */
export function reserved(rest: string): Buffer {
  return Buffer.concat([RESERVED_PREFIX, Buffer.from(rest)]);
}

/** Returns a codec that stores values as JSON, and checks them against `schema` when decoding. */
export function codec<T>(schema: z.ZodType<T>): MetadataCodec<T> {
  // Routing decodes the same cached entries for every request. An entry never changes, so its result can be kept.
  const decoded = new WeakMap<object, z.ZodSafeParseResult<T>>();
  return {
    encode: (value) =>
      Buffer.from(JSON.stringify(value, (_key, field: unknown) => (typeof field === 'bigint' ? String(field) : field))),
    decode: (entry) => {
      const { key, value } = entry;
      const parsed = decoded.get(entry) ?? schema.safeParse(parseJson(value));
      decoded.set(entry, parsed);
      if (parsed.success) return parsed.data;
      const issue = parsed.error.issues[0];
      const where = issue === undefined || issue.path.length === 0 ? 'value' : issue.path.join('.');
      throw new SynodError(
        'corrupt',
        `metadata key ${JSON.stringify(key.toString())} is damaged at ${where}: ${issue?.message ?? 'unreadable'}`,
      );
    },
  };
}

export function decodeIfValid<T>(codec: MetadataCodec<T>, entry: CoordinationEntry | undefined): T | undefined {
  try {
    return entry && codec.decode(entry);
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}

/** Parses JSON. Returns undefined if the bytes are not valid JSON. */
function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
}
