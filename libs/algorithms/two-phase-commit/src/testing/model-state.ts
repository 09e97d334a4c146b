import type { CoordinatorEffect, CoordinatorInput } from '../coordinator';
import type { Key, ShardId, Timestamp } from '../types';
import { MemoryShard } from './memory-shard';

/** Scope of one model-checking run: the clients to simulate and the faults to inject. */
export interface Scope {
  readonly plans: readonly Plan[];
  /** Number of times that a shard may lose its leader during a write. */
  readonly leaderChanges?: number;
  /** Rule to disable on purpose, so that a test can check that the resulting violation is detected. */
  readonly without?: Rule;
}

/** Transaction that one simulated client runs. A read-only transaction ends after its last read. */
export interface Plan {
  readonly name: string;
  readonly reads: readonly Key[];
  /** Keys to write. The first key selects the anchor shard. */
  readonly writes: readonly Key[];
  /** Whether the client sends a mutation (an atomic single-key write in a session) instead of a transaction. */
  readonly mutation?: boolean;
  /** Maximum number of attempts; 1 by default. */
  readonly attempts?: number;
  /** Number of coordinators that run each attempt; 1 by default. */
  readonly coordinators?: number;
  /** Number of requests that the network may deliver twice. */
  readonly duplicates?: number;
  /** Whether recovery may abort the transaction at any time, as if its coordinator had failed. */
  readonly recovered?: boolean;
}

export type Rule =
  | 'readers-wait-for-intents'
  | 'readers-wait-for-latches'
  | 'reads-are-validated'
  | 'reads-are-locked'
  | 'every-vote'
  | 'recovery-asks-the-record'
  | 'unlogged-refusal-is-final'
  | 'one-effect-per-sequence'
  | 'shard-timestamps-increase'
  | 'proposed-in-its-term';

/** One attempt of a client's transaction, with the key versions that it has read. */
export interface Attempt {
  /** Index of the client, which is also the index of its `Plan`. */
  readonly client: number;
  readonly attempt: number;
  readonly seen: readonly { readonly key: Key; readonly version: Timestamp }[];
}

export interface Client extends Attempt {
  readonly phase: 'idle' | 'reading' | 'committing' | 'acknowledged' | 'aborted';
  /**
   * Timestamp of the client's transaction. Initially this is the read timestamp. Once the transaction is acknowledged, it is the timestamp
   * at which the transaction is serialized.
   */
  readonly ts: Timestamp;
  /** Clients whose transactions were acknowledged before this client began. */
  readonly after: readonly number[];
  readonly duplicatesLeft: number;
}

/** Request that is on its way to a shard, or is being handled by the shard's leader. */
export interface Request {
  readonly of: Attempt;
  readonly shard: ShardId;
  readonly body: Exclude<CoordinatorEffect, { kind: 'reply' | 'finished' }> | { readonly kind: 'mutate' };
  /** Name of the coordinator or session that receives the answer; undefined if the answer is lost. */
  readonly sender: string | undefined;
  /** Timestamp of the write. Absent until the shard's leader has requested one from the oracle. */
  readonly stamp?: { readonly ts: Timestamp; readonly latched: boolean } | undefined;
}

/** Replicated state of a shard. */
export interface Shard {
  readonly rows: MemoryShard<string>;
  readonly highestTs: Timestamp;
  /** Timestamp at which each client's single-key write was applied, by client index. */
  readonly sessions: Readonly<Record<number, Timestamp>>;
}

/** Running coordinator, stored as its list of inputs. At each step, the model replays the inputs to rebuild the coordinator's state. */
export interface Run {
  readonly name: string;
  readonly inputs: readonly CoordinatorInput[];
}

/** State of the whole model. A step changes a shallow copy, and replaces list items instead of changing them. */
export interface State {
  now: Timestamp;
  leaderChangesLeft: number;
  shards: readonly Shard[];
  clients: readonly Client[];
  runs: readonly Run[];
  requests: readonly Request[];
}

/** Returns the shard that holds a key: 0 for `a`, 1 for `b`, and so on. */
export function shardOf(key: Key): ShardId {
  return key.charCodeAt(0) - 'a'.charCodeAt(0);
}

const TIMESTAMP = /@\d+/g;

/** Returns a string that is the same for equivalent states. Only the order of the timestamps matters, not their values. */
export function fingerprint({ leaderChangesLeft, shards, clients, runs, requests }: State): string {
  const unordered = [...runs, ...requests].map(textOf).sort();
  const text = [leaderChangesLeft, ...[...shards, ...clients].map(textOf), ...unordered].join('#');
  const order = [...new Set(text.match(TIMESTAMP))].sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
  return text.replace(TIMESTAMP, (timestamp) => `@${order.indexOf(timestamp)}`);
}

/** Cache of the serialized parts of model states. Entries never go stale, because a part is not modified after the step that created it. */
const texts = new WeakMap<object, string>();

function textOf(part: object): string {
  const text = texts.get(part) ?? JSON.stringify(part, asJson);
  texts.set(part, text);
  return text;
}

function asJson(_key: string, value: unknown): unknown {
  if (value instanceof MemoryShard) return value.fingerprint();
  return typeof value === 'bigint' ? `@${value}` : value;
}
