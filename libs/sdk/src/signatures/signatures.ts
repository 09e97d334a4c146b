import type {
  AnyRecord,
  Collection,
  IndexDeclarations,
  Query,
  QueryWrites,
  RecordQuery,
  RecordReads,
} from '../api/collections';
import type { Coordination, Leadership, Lease } from '../api/coordination';
import type { Job, Jobs, ResultFile } from '../api/jobs';
import type { Entries, KeyValues } from '../api/key-values';
import type { Lock, Locks } from '../api/locks';
import type { Message, Queues, Worker } from '../api/queues';
import type { RecordWrites } from '../api/record-writes';
import type { Synod } from '../api/synod';
import type { Snapshot, Transaction } from '../api/transactions';
import * as refuse from './refused-options';

// Parameters and options of all public calls. A method of a public interface that has no line here does not compile.

export interface OptionRules {
  readonly names: readonly string[];
  readonly refused: refuse.Refused;
}

interface Rules {
  readonly parameters: readonly string[];
  /** Position of the options among the parameters; -1 without options. */
  readonly optionsIndex: number;
  /** Options of the call. Undefined if it has none, or checks their names itself, as iterations and collections do. */
  readonly options: OptionRules | undefined;
  /** Whether a surplus argument fails the call. It may be a condition or a deadline, without which a write does harm. */
  readonly refusesSurplus: boolean;
  /** Advice in the error for a surplus argument. */
  readonly advice?: string;
  /** Whether the call throws its errors, and returns no promise. */
  readonly isSync: boolean;
  /** Calls of the result of a synchronous call. */
  readonly returns?: Surface | undefined;
}

export interface Signature extends Rules {
  readonly method: string;
  /** Name in messages, such as `kv.put`. */
  readonly name: string;
}

/** Public calls of one object. */
export type Surface = readonly Signature[];

type Methods<T> = { [Name in keyof T & string]: T[Name] extends (...args: never[]) => unknown ? Name : never }[keyof T &
  string];

function surface<T>(owner: string, methods: Record<Methods<T>, Rules>): Surface {
  return Object.entries<Rules>(methods).map(([method, rules]) => ({ ...rules, method, name: `${owner}.${method}` }));
}

/** Describes a call that warns about surplus arguments: it reads, or ends something that must end in any case. */
function lenient(names = '', options?: OptionRules): Rules {
  const parameters = wordsOf(names);
  return { parameters, optionsIndex: parameters.indexOf('options'), options, refusesSurplus: false, isSync: false };
}

/** Describes a call that refuses surplus arguments. */
function strict(names: string, options?: OptionRules): Rules {
  return { ...lenient(names, options), refusesSurplus: true };
}

function sync(rules: Rules, returns?: Surface): Rules {
  return { ...rules, isSync: true, returns };
}

function only(names: string, refused = refuse.NOTHING): OptionRules {
  return { names: wordsOf(names), refused };
}

/** Describes options that include `signal` and `timeoutMs`. */
function timed(names = '', refused?: refuse.Refused): OptionRules {
  return only(`${names} signal timeoutMs`, refused);
}

function wordsOf(text: string): string[] {
  return text.split(' ').filter((word) => word !== '');
}

const LIST = 'limit reverse after keysOnly metadata';
const MESSAGE_NAMES = 'delayMs runAt attemptsMax backoffMs id idTtlMs replace group priority limitKey resultTtlMs';
const JOB_NAMES = 'input inputs params sideFiles output merge reducers splitBytes pattern words';

export const ENTRIES_OPTIONS = timed(LIST, refuse.NOT_FOR_ENTRIES);
export const TRANSACTION_ENTRIES_OPTIONS = only(LIST, refuse.NOT_FOR_ENTRIES);
export const WATCH_OPTIONS = timed('after snapshot keysOnly progress', refuse.NOT_FOR_WATCHES);
export const SCHEDULED_JOB_OPTIONS = only(`${JOB_NAMES} timeoutMs`, refuse.NOT_FOR_SCHEDULED_JOBS);
export const JOB_ITERATION_OPTIONS = only('signal');
const WRITE_OPTIONS = timed('ttlMs expiresAt', refuse.NOT_FOR_WRITES);
const TRANSACTION_OPTIONS = timed('attemptsMax', refuse.NOT_FOR_TRANSACTIONS);
const LOCK_OPTIONS = timed('ttlMs', refuse.NOT_FOR_LOCKS);

export const CONNECT: Signature = {
  // With `stop`, the result of `startCluster` serves as the options.
  ...strict(
    'options',
    timed(
      'endpoints tunnel credentials tls cacheBytes tracing certsDir user password token zone name namespace stop',
      refuse.NOT_FOR_CONNECT,
    ),
  ),
  method: 'connect',
  name: 'connect',
  advice: 'pass endpoints and all other options in one object',
};

export const SYNOD = surface<Synod>('synod', {
  transaction: strict('work options', TRANSACTION_OPTIONS),
  snapshot: lenient('work options', timed('at', refuse.NOT_FOR_SNAPSHOTS)),
  execute: strict('transaction options', TRANSACTION_OPTIONS),
  collection: strict('name declaration options'),
  collections: lenient('options'),
  status: lenient('options', timed()),
  trace: strict('traceId work'),
  story: lenient('traceId options', timed('inFull')),
  metrics: sync(lenient()),
  close: lenient(),
});

const ENTRIES = surface<Entries<unknown>>('entries', { toArray: lenient() });
const entries = sync(lenient('range options'), ENTRIES);
const get = lenient('key options', timed('maxAgeMs', refuse.NOT_FOR_GETS));
const put = {
  ...strict('key value options', WRITE_OPTIONS),
  advice: 'pass all options in one object, such as { ttlMs }',
};

export const KV = surface<KeyValues>('kv', {
  get,
  getBytes: get,
  getJson: get,
  getEntry: get,
  put,
  putJson: put,
  insert: put,
  append: put,
  compareAndSet: strict('key expected value options', WRITE_OPTIONS),
  increment: strict('key by options', WRITE_OPTIONS),
  incrementEntry: strict('key by options', WRITE_OPTIONS),
  renew: strict('key ttlMs options', timed('', refuse.NOT_FOR_WRITES)),
  delete: strict('key options', timed('', refuse.NOT_FOR_WRITES)),
  deleteIfExists: strict('key options', timed('', refuse.NOT_FOR_WRITES)),
  deleteRange: strict('range options', timed('all onProgress', refuse.NOT_FOR_RANGE_DELETIONS)),
  entries,
  watch: sync(lenient('keys options')),
});

const txGet = lenient('key options', only('lock', refuse.NOT_FOR_TRANSACTION_READS));
const txPut = sync(strict('key value options', only('ttlMs expiresAt', refuse.NOT_FOR_TRANSACTION_WRITES)));
const snapshotGet = lenient('key options', only('', refuse.NOT_FOR_TRANSACTION_READS));

export const SNAPSHOT = surface<Snapshot>('snapshot', {
  get: snapshotGet,
  getBytes: snapshotGet,
  getJson: snapshotGet,
  getEntry: snapshotGet,
  entries,
});
export const TRANSACTION = surface<Transaction>('tx', {
  get: txGet,
  getBytes: txGet,
  getJson: txGet,
  getEntry: txGet,
  entries,
  put: txPut,
  putJson: txPut,
  delete: { ...sync(strict('key')), advice: 'call it once for each key' },
  increment: sync(strict('key by options', only('ttlMs', refuse.NOT_FOR_TRANSACTION_WRITES))),
  enqueue: sync(strict('queue data options', only(MESSAGE_NAMES, refuse.NOT_FOR_MESSAGES))),
  cancel: strict('queue id'),
});

const WORKER = surface<Worker>('worker', { close: lenient('options', only('timeoutMs', refuse.NOT_FOR_CLOSE)) });
export const MESSAGE = surface<Message>('message', { transaction: strict('work options', TRANSACTION_OPTIONS) });
export const QUEUES = surface<Queues>('queues', {
  enqueue: strict('queue data options', timed(MESSAGE_NAMES, refuse.NOT_FOR_MESSAGES)),
  get: lenient('queue id options', timed()),
  cancel: strict('queue id options', timed()),
  result: lenient('queue id options', timed()),
  configure: strict('queue options'),
  settings: lenient('queue options', timed()),
  pause: strict('queue options', timed()),
  resume: strict('queue options', timed()),
  work: sync(
    strict('queue options handler', timed('concurrency attemptsMax backoffMs leaseMs onError', refuse.NOT_FOR_WORKERS)),
    WORKER,
  ),
  schedule: strict('name options'),
  unschedule: strict('name options', timed()),
  trigger: strict('name options', timed()),
  schedules: lenient('options', timed('', refuse.NOT_FOR_WHOLE_LISTS)),
  list: lenient('options', timed('countMax', refuse.NOT_FOR_WHOLE_LISTS)),
  counts: lenient('queue options', timed('countMax')),
  peek: lenient('queue options'),
  retry: strict('queue options'),
  purge: strict('queue options'),
  purgeResults: strict('queue options'),
});

export const LOCK = surface<Lock>('lock', { release: lenient() });
export const LOCKS = surface<Locks>('locks', {
  with: strict('name options work', LOCK_OPTIONS),
  acquire: strict('name options', LOCK_OPTIONS),
  tryAcquire: strict('name options', LOCK_OPTIONS),
});

export const LEASE = surface<Lease>('lease', { revoke: lenient() });
export const LEADERSHIP = surface<Leadership>('leadership', { resign: lenient() });
export const COORDINATION = surface<Coordination>('coordination', {
  get: lenient('key options', timed('', refuse.NOT_FOR_COORDINATION_GETS)),
  list: lenient('prefix options', timed('', refuse.NOT_FOR_COORDINATION_LISTS)),
  put: strict('key value options', timed('lease ifRevision', refuse.NOT_FOR_COORDINATION_PUTS)),
  delete: strict('key options', timed('', refuse.NOT_FOR_COORDINATION_DELETIONS)),
  watch: lenient('prefix options', timed('fromRevision', refuse.NOT_FOR_COORDINATION_WATCHES)),
  lease: strict('options', timed('ttlMs')),
  elect: strict('election value options', LOCK_OPTIONS),
});

export const RESULT_FILE = surface<ResultFile>('file', { stream: sync(lenient()) });
export const JOB = surface<Job>('job', {
  progress: sync(lenient('options')),
  logs: sync(lenient('options')),
  done: lenient('options', timed()),
  cancel: lenient('options', timed()),
  retry: strict('options', timed('merge')),
  results: lenient('options', timed('stage')),
  skipped: lenient('options', timed()),
});
export const JOBS = surface<Jobs>('jobs', {
  run: strict('program options', timed(`${JOB_NAMES} time requestId`, refuse.NOT_FOR_JOBS)),
  get: lenient('id options', timed()),
  list: lenient('options', timed('', refuse.NOT_FOR_WHOLE_LISTS)),
});

const queryReads = {
  page: lenient('options'),
  first: lenient('options'),
  count: lenient('options'),
  aggregate: strict('options'),
  explain: lenient('options'),
  entries: sync(lenient('options')),
  toArray: lenient('options'),
};
const queryWrites = { updateMany: strict('change options'), deleteMany: strict('options') };
const QUERY = surface<Query<unknown>>('query', {
  ...queryReads,
  live: sync(lenient('options')),
  liveCount: sync(strict('options')),
  ...queryWrites,
});
const find = {
  ...strict('condition options'),
  advice: 'pass options such as limit to the next call, as in page({ limit })',
};
const recordCalls = {
  get: lenient('key options'),
  getEntry: lenient('key options'),
  findOne: strict('values options'),
  find: sync(find, surface<RecordQuery<unknown> & QueryWrites<unknown>>('query', { ...queryReads, ...queryWrites })),
  insert: strict('record options'),
  put: strict('record options'),
  update: strict('key change options'),
  upsert: strict('key change options'),
  increment: strict('key amounts options'),
  insertMany: strict('records options'),
  getMany: strict('keys options'),
  delete: strict('key options'),
};
type Records = RecordReads<AnyRecord, string[], IndexDeclarations> & RecordWrites<AnyRecord, string[], AnyRecord>;
export const COLLECTION = surface<Collection>('collection', {
  ...recordCalls,
  find: sync(find, QUERY),
  in: sync(lenient('tx'), surface<Records>('collection', recordCalls)),
  watch: sync(lenient('key options')),
  migrate: strict('change options'),
  ready: lenient('options'),
  describe: lenient('options'),
  check: lenient('options'),
  dropIndex: strict('name options'),
  drop: strict('options'),
});

/** Options of any call. They only choose the words of a warning. */
export const KNOWN_OPTIONS: ReadonlySet<string> = new Set([
  ...[CONNECT, SYNOD, KV, TRANSACTION, QUEUES, COORDINATION, JOBS]
    .flat()
    .flatMap(({ options }) => options?.names ?? []),
  ...WATCH_OPTIONS.names,
  ...wordsOf(`${LIST} prefix start end ifVersion background state rate perKey deadLetterTtlMs`),
  ...wordsOf('cron timeZone missed overlap queue data job'),
]);
