import { unreachable } from '@synod/invariant';
import {
  addToCounter,
  type Change,
  type ConditionalWrite,
  isOrderedKey,
  type KeyMutation,
  type MutationResult,
  type Row,
  type StorageRequest,
  type StorageResponse,
  type WatchedKeys,
} from '@synod/messages';
import { deadlineAt } from '@synod/metadata';
import { decodeStep, Layout, type RowView, runStep, stepViewOf } from '@synod/records';
import { SynodError } from '@synod/runtime';
import {
  isFinal,
  type Key,
  type PrepareOutcome,
  passesLiveCheck,
  type ShardId,
  type Timestamp,
  type Work,
} from '@synod/two-phase-commit';
import { MemoryShard } from '@synod/two-phase-commit/testing';

type Value = Buffer | undefined;
type Asked<K extends StorageRequest['kind']> = Extract<StorageRequest, { kind: K }>;

/** Deadline of each stored value of `kv` that has one. */
const deadlines = new WeakMap<Buffer, Timestamp>();

/**
 * Test double of a shard. It supports no range locks, and a get shows the deadline of a key, but no key expires. A request that meets a lock does not wait, but fails with `unavailable` or
 * `conflict`.
 */
export class ShardDouble {
  readonly state: MemoryShard<Value>;

  constructor(
    id: ShardId,
    private readonly nextTs: () => Timestamp,
    /** Called after each request that may have changed a key. */
    private readonly written: () => void,
  ) {
    this.state = new MemoryShard(id);
  }

  /** True if no transaction holds a lock in this shard. */
  get quiet(): boolean {
    return this.state.quiet;
  }

  handle(request: StorageRequest): StorageResponse {
    const response = this.run(request);
    if (['mutated', 'record', 'resolved'].includes(response.kind)) this.written();
    return response;
  }

  /** Runs a step of a query on the rows of this shard alone. */
  async query({ shard, collection, step, newest, ...given }: Asked<'query'>): Promise<StorageResponse> {
    const readTs = newest ? this.nextTs() : given.readTs;
    const rowAt = (key: Buffer): Row | undefined => {
      const { value, version } = this.at(key.toString('latin1'), readTs);
      return value && { key, value, version };
    };
    const view: RowView = {
      read: (keys) => Promise.resolve(keys.map(rowAt)),
      scan: (range, limit) => {
        const { rows, resume } = this.list({ kind: 'list', shard, otherShards: [], readTs, limit, ...range });
        return Promise.resolve({ rows, after: resume && rows.at(-1)?.key });
      },
    };
    const layout = new Layout(collection);
    return {
      kind: 'queried',
      result: await runStep(stepViewOf(view, layout), layout, decodeStep(layout, step)),
      readTs: newest && readTs,
    };
  }

  private run(request: StorageRequest): StorageResponse {
    const { state } = this;
    switch (request.kind) {
      case 'get':
        return { kind: 'got', values: request.keys.map((key) => this.withDeadline(key, this.nextTs())) };
      case 'get-recent':
      case 'read-index':
      case 'digest':
      case 'expel':
      case 'show-dispute':
      case 'settle-dispute':
      case 'ping':
      case 'attest':
      case 'increment':
      case 'inherit':
      case 'found-span':
        throw new SynodError('unimplemented', 'the double has no replicas');
      case 'drop-range':
        return { kind: 'range-dropped', ts: undefined };
      case 'hold':
      case 'raise-floor':
        throw new SynodError('unimplemented', 'the double forgets nothing');
      case 'query':
        throw new SynodError('unimplemented', 'the answer is asynchronous; call query');
      case 'list':
        return this.list(request);
      case 'changes': {
        const { keys, afterTs, throughTs, otherShards } = request;
        return {
          kind: 'changes',
          changes: this.changes(keys, afterTs, throughTs),
          completeTs: throughTs,
          skippedShards: otherShards,
        };
      }
      case 'claim':
        return { kind: 'claimed', granted: true };
      case 'release':
        return { kind: 'released' };
      case 'identify':
        return { kind: 'identity', user: undefined };
      case 'mutate':
        return this.put(request);
      case 'read':
        return { kind: 'read', values: request.keys.map((key) => this.withDeadline(key, request.readTs)) };
      case 'scan':
        return this.scan(request);
      case 'survey':
        return this.survey(request);
      case 'prepare':
        return answer(state.prepare(workOf(request), this.nextTs()));
      case 'commit-one-phase':
        return answer(state.commitOnePhase(workOf(request), this.nextTs()));
      case 'decide':
        return { kind: 'record', record: state.decide(request.txn, request.proposal) };
      case 'status':
        return { kind: 'record', record: state.decision(request.txn) };
      case 'resolve':
        state.resolve(request.txn, request.outcome);
        return { kind: 'resolved' };
      default:
        return unreachable(request);
    }
  }

  /** Returns the changes in `(afterTs, throughTs]`, oldest first. */
  private changes({ key, isPrefix }: WatchedKeys, afterTs: Timestamp, throughTs: Timestamp): Change[] {
    const watched = key.toString('latin1');
    const changes: Change[] = [];
    for (const each of this.state.keys()) {
      if (isPrefix ? !each.startsWith(watched) : each !== watched) continue;
      for (let found = this.at(each, throughTs); found.version > afterTs; found = this.at(each, found.version - 1n))
        changes.push({ key: Buffer.from(each, 'latin1'), ...found });
    }
    return changes.sort((a, b) => Number(a.version - b.version));
  }

  private list(request: Asked<'list'>): StorageResponse & { kind: 'listed' } {
    const { rows } = this.scan({ ...request, kind: 'scan', limit: Infinity });
    const { limit, reverse, otherShards } = request;
    const ordered = reverse ? rows.toReversed() : rows;
    return { kind: 'listed', rows: ordered.slice(0, limit), resume: ordered[limit]?.key, skippedShards: otherShards };
  }

  /** Executes all mutations but appends. This test double supports no sessions and no locks. */
  private put({ mutations }: Asked<'mutate'>): StorageResponse {
    const firstTs = this.nextTs() + 1n;
    const results = mutations.map((each) => (each.kind === 'conditional' ? this.writeIf(each) : this.change(each)));
    return { kind: 'mutated', firstTs, results };
  }

  private change(mutation: KeyMutation): MutationResult {
    const ts = this.nextTs();
    const write = (value: Value, deadline = deadlineAt(ts, mutation)): MutationResult => {
      this.state.write(mutation.key.toString('latin1'), ts, expiring(value, deadline));
      return { outcome: 'written', number: 0 };
    };
    if (mutation.kind === 'put') return write(mutation.value);
    const before = this.withDeadline(mutation.key, ts);
    const mismatch = { outcome: 'mismatch', number: 0 } as const;
    switch (mutation.kind) {
      case 'compare-and-set':
        return before.value?.toString('latin1') === mutation.expected?.toString('latin1')
          ? write(mutation.value)
          : mismatch;
      case 'renew':
        return before.value ? write(before.value) : mismatch;
      case 'delete-if-exists':
        return before.value ? write(undefined) : mismatch;
      case 'increment': {
        const number = addToCounter(before.value, mutation.by);
        if (typeof number === 'string') return { outcome: number, number: 0 };
        const deadline = before.deadline ?? deadlineAt(ts, mutation);
        const result = { ...write(Buffer.from(String(number)), deadline), number };
        return mutation.reportDeadline && deadline !== undefined ? { ...result, deadline } : result;
      }
      case 'append':
        throw new SynodError('unimplemented', 'the double cannot append');
    }
  }

  private withDeadline(key: Buffer, readTs: Timestamp): { value: Value; version: Timestamp; deadline?: Timestamp } {
    const found = this.at(key.toString('latin1'), readTs);
    const deadline = found.value && deadlines.get(found.value);
    return deadline === undefined ? found : { ...found, deadline };
  }

  private writeIf({ checks, writes }: ConditionalWrite): MutationResult {
    const ts = this.nextTs();
    const failed = checks.findIndex(({ key, version }) => {
      const found = this.at(key.toString('latin1'), ts);
      return !passesLiveCheck(version, found.value === undefined ? 0n : found.version);
    });
    if (failed >= 0) return { outcome: 'mismatch', number: failed };
    for (const { key, value } of writes) this.state.write(key.toString('latin1'), ts, value);
    return { outcome: 'written', number: 0 };
  }

  private scan({ start, end, limit, readTs }: Asked<'scan'>): StorageResponse & { kind: 'scan' } {
    const rows: Row[] = [];
    for (const key of this.state.keys()) {
      const bytes = Buffer.from(key, 'latin1');
      if (bytes.compare(start) < 0 || (end.length > 0 && bytes.compare(end) >= 0)) continue;
      const { value, version } = this.at(key, readTs);
      if (value === undefined) continue;
      if (rows.length === limit) return { kind: 'scan', rows, more: true };
      rows.push({ key: bytes, value, version });
    }
    return { kind: 'scan', rows, more: false };
  }

  /** Splits a key range into sub-ranges. Returns the whole range if it fits into `pieceBytes`, and one sub-range per row otherwise. */
  private survey(request: Asked<'survey'>): StorageResponse {
    const { rows } = this.scan({ ...request, kind: 'scan', readTs: this.nextTs() });
    const pieces = rows.map(({ key, value }, at) => ({
      start: at === 0 ? request.start : key,
      bytes: key.length + value.length,
    }));
    const bytes = pieces.reduce((sum, piece) => sum + piece.bytes, 0);
    return { kind: 'surveyed', pieces: bytes > request.pieceBytes ? pieces : [{ start: request.start, bytes }] };
  }

  private at(key: Key, readTs: Timestamp): { value: Value; version: Timestamp } {
    const lock = this.state.intent(key);
    if (lock !== undefined && lock.prepTs <= readTs)
      throw new SynodError('unavailable', `${key} is in doubt; try again`);
    const found = this.state.versionAt(key, readTs);
    return { value: found?.value, version: found?.commitTs ?? 0n };
  }
}

function answer(outcome: PrepareOutcome): StorageResponse {
  switch (outcome.kind) {
    case 'prepared':
      return outcome;
    case 'decided':
      return { kind: 'record', record: outcome.record };
    case 'refused': {
      const { refusal } = outcome;
      const cause = 'key' in refusal && { key: Buffer.from(refusal.key, 'latin1') };
      return { kind: 'conflict', reason: refusal.kind, final: isFinal(refusal), ...cause };
    }
  }
}

function workOf({ attempt, reads, writes }: Asked<'prepare' | 'commit-one-phase'>): Work<Value> {
  return {
    attempt,
    reads: reads.map(({ key, version }) => ({ key: key.toString('latin1'), version })),
    writes: writes.map(({ key, value, deadline }) => ({
      key: key.toString('latin1'),
      value: isOrderedKey(key) ? value : expiring(value, deadline),
    })),
  };
}

/** Returns a copy of a value that has the deadline. */
function expiring(value: Value, deadline: Timestamp | undefined): Value {
  const copy = value && Buffer.from(value);
  if (copy && deadline !== undefined) deadlines.set(copy, deadline);
  return copy;
}
