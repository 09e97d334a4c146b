import type { Collection, RecordReads } from '../api/collections';
import type { AnyRecord, IndexDeclarations } from '../api/declarations';
import type { Query, QueryWrites, RecordQuery } from '../api/query-results';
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
  /** Options of other calls that cannot change the result of this one, such as a deadline in a read. */
  readonly unused?: readonly string[];
}

/** Parts of a call that may be left out, but not be undefined: a value that a request lacks must not select everything. */
export interface Narrowing {
  readonly parameter?: string;
  /** Way to select everything, for the error about the parameter. */
  readonly instead?: string;
  readonly options?: readonly string[];
}

interface Rules {
  readonly parameters: readonly string[];
  /** Position of the options among the parameters; -1 without options. */
  readonly optionsIndex: number;
  /** Options of the call. Undefined if it has none, or checks their names itself, as iterations and collections do. */
  readonly options: OptionRules | undefined;
  readonly narrowing?: Narrowing;
  /** Whether the call ends something, whatever its surplus arguments are. It may be a listener, as in `process.on('SIGTERM', synod.close)`. */
  readonly endsAnyway: boolean;
  /** Advice in the error for a surplus argument. */
  readonly advice?: string;
  /** For a call that writes at once: the advice to the function of a transaction, which must not make the call. */
  readonly inTransaction?: string;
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

function call(names = '', options?: OptionRules): Rules {
  const parameters = wordsOf(names);
  return { parameters, optionsIndex: parameters.indexOf('options'), options, endsAnyway: false, isSync: false };
}

function ending(names?: string, options?: OptionRules): Rules {
  return { ...call(names, options), endsAnyway: true };
}

function narrowed(rules: Rules, narrowing: Narrowing): Rules {
  return { ...rules, narrowing };
}

/** Marks calls that write at once. */
function writing<Name extends string>(inTransaction: string, methods: Record<Name, Rules>): Record<Name, Rules> {
  const marked = Object.entries<Rules>(methods).map(([method, rules]) => [method, { ...rules, inTransaction }]);
  return Object.fromEntries(marked) as Record<Name, Rules>;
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

/** Describes the options of a call that stores no value, and so has no use for a deadline. */
function storingNothing(rules: OptionRules): OptionRules {
  return { ...rules, unused: ['ttlMs', 'expiresAt'] };
}

function wordsOf(text: string): string[] {
  return text.split(' ').filter((word) => word !== '');
}

const USE_TX = 'use the tx that the function has';
const USE_IN = 'write through collection.in(tx)';
const AFTERWARDS = 'call it after the transaction';

const LIST = 'limit reverse after keysOnly metadata';
const MESSAGE_NAMES = 'delayMs runAt attemptsMax backoffMs id idTtlMs replace group priority limitKey resultTtlMs';
const JOB_NAMES = 'input inputs params sideFiles output merge replace reducers splitBytes pattern words';

export const ENTRIES_OPTIONS = storingNothing(timed(LIST, refuse.NOT_FOR_ENTRIES));
export const TRANSACTION_ENTRIES_OPTIONS = storingNothing(only(LIST, refuse.NOT_FOR_ENTRIES));
export const WATCH_OPTIONS = timed('after snapshot keysOnly progress', refuse.NOT_FOR_WATCHES);
export const SCHEDULED_JOB_OPTIONS = only(`${JOB_NAMES} timeoutMs`, refuse.NOT_FOR_SCHEDULED_JOBS);
export const JOB_ITERATION_OPTIONS = only('signal');
const WRITE_OPTIONS = timed('ttlMs expiresAt', refuse.NOT_FOR_WRITES);
const TRANSACTION_OPTIONS = timed('attemptsMax shareCommit', refuse.NOT_FOR_TRANSACTIONS);
const LOCK_OPTIONS = timed('ttlMs', refuse.NOT_FOR_LOCKS);

export const CONNECT: Signature = {
  // With `stop`, the result of `startCluster` serves as the options.
  ...call(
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
  ...writing(USE_TX, {
    transaction: call('work options', TRANSACTION_OPTIONS),
    execute: call('transaction options', TRANSACTION_OPTIONS),
  }),
  snapshot: call('work options', timed('at', refuse.NOT_FOR_SNAPSHOTS)),
  collection: call('name declaration options'),
  collections: call('options'),
  status: call('options', timed()),
  trace: call('traceId work'),
  story: call('traceId options', timed('inFull')),
  metrics: sync(call()),
  close: ending(),
});

const ENTRIES = surface<Entries<unknown>>('entries', { toArray: call() });
const entries = sync(call('range options'), ENTRIES);
const get = call('key options', storingNothing(timed('maxAgeMs', refuse.NOT_FOR_GETS)));
const put = {
  ...call('key value options', WRITE_OPTIONS),
  advice: 'pass all options in one object, such as { ttlMs }',
};

export const KV = surface<KeyValues>('kv', {
  get,
  getBytes: get,
  getJson: get,
  getEntry: get,
  ...writing('write through tx', {
    put,
    putJson: put,
    insert: put,
    append: put,
    compareAndSet: call('key expected value options', WRITE_OPTIONS),
    increment: call('key by options', WRITE_OPTIONS),
    incrementEntry: call('key by options', WRITE_OPTIONS),
    renew: call('key ttlMs options', timed('', refuse.NOT_FOR_WRITES)),
    delete: call('key options', storingNothing(timed('', refuse.NOT_FOR_WRITES))),
    deleteIfExists: call('key options', storingNothing(timed('', refuse.NOT_FOR_WRITES))),
    deleteRange: call('range options', timed('all onProgress', refuse.NOT_FOR_RANGE_DELETIONS)),
  }),
  entries,
  watch: sync(call('keys options')),
});

const txGet = call('key options', storingNothing(only('lock', refuse.NOT_FOR_TRANSACTION_READS)));
const txPut = sync(call('key value options', only('ttlMs expiresAt', refuse.NOT_FOR_TRANSACTION_WRITES)));
const snapshotGet = call('key options', storingNothing(only('', refuse.NOT_FOR_TRANSACTION_READS)));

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
  delete: { ...sync(call('key')), advice: 'call it once for each key' },
  increment: sync(call('key by options', only('ttlMs', refuse.NOT_FOR_TRANSACTION_WRITES))),
  enqueue: sync(call('queue data options', only(MESSAGE_NAMES, refuse.NOT_FOR_MESSAGES))),
  cancel: call('queue id'),
  outside: call('work'),
});

const CHOICE = { parameter: 'options', instead: 'leave it out', options: ['id', 'state'] };
const WORKER = surface<Worker>('worker', { close: ending('options', only('timeoutMs', refuse.NOT_FOR_CLOSE)) });
export const MESSAGE = surface<Message>(
  'message',
  writing(USE_TX, { transaction: call('work options', TRANSACTION_OPTIONS) }),
);
export const QUEUES = surface<Queues>('queues', {
  ...writing('use tx.enqueue or tx.cancel', {
    enqueue: call('queue data options', timed(MESSAGE_NAMES, refuse.NOT_FOR_MESSAGES)),
    cancel: call('queue id options', timed()),
  }),
  get: call('queue id options', timed()),
  result: call('queue id options', timed()),
  configure: call('queue options'),
  settings: call('queue options', timed()),
  pause: call('queue options', timed()),
  resume: call('queue options', timed()),
  work: sync(
    call('queue options handler', timed('concurrency attemptsMax backoffMs leaseMs onError', refuse.NOT_FOR_WORKERS)),
    WORKER,
  ),
  schedule: call('name options'),
  unschedule: call('name options', timed()),
  ...writing(AFTERWARDS, {
    trigger: call('name options', timed()),
  }),
  schedules: call('options', timed('', refuse.NOT_FOR_WHOLE_LISTS)),
  list: call('options', timed('countMax', refuse.NOT_FOR_WHOLE_LISTS)),
  counts: call('queue options', timed('countMax')),
  peek: narrowed(call('queue options'), { options: CHOICE.options }),
  ...writing(AFTERWARDS, {
    retry: narrowed(call('queue options'), CHOICE),
    purge: narrowed(call('queue options'), CHOICE),
    purgeResults: call('queue options'),
  }),
});

export const LOCK = surface<Lock>('lock', { release: ending() });
export const LOCKS = surface<Locks>('locks', {
  with: call('name options work', LOCK_OPTIONS),
  acquire: call('name options', LOCK_OPTIONS),
  tryAcquire: call('name options', LOCK_OPTIONS),
});

export const LEASE = surface<Lease>('lease', { revoke: ending() });
export const LEADERSHIP = surface<Leadership>('leadership', { resign: ending() });
export const COORDINATION = surface<Coordination>('coordination', {
  get: call('key options', storingNothing(timed('', refuse.NOT_FOR_COORDINATION_GETS))),
  list: call('prefix options', storingNothing(timed('', refuse.NOT_FOR_COORDINATION_LISTS))),
  put: narrowed(call('key value options', timed('lease ifRevision', refuse.NOT_FOR_COORDINATION_PUTS)), {
    options: ['ifRevision'],
  }),
  delete: call('key options', timed('', refuse.NOT_FOR_COORDINATION_DELETIONS)),
  watch: call('prefix options', timed('fromRevision', refuse.NOT_FOR_COORDINATION_WATCHES)),
  lease: call('options', timed('ttlMs')),
  elect: call('election value options', LOCK_OPTIONS),
});

export const RESULT_FILE = surface<ResultFile>('file', { stream: sync(call()) });
export const JOB = surface<Job>('job', {
  progress: sync(call('options')),
  logs: sync(call('options')),
  done: call('options', timed()),
  cancel: call('options', timed()),
  retry: call('options', timed('merge replace')),
  results: call('options', timed('stage')),
  skipped: call('options', timed()),
});
export const JOBS = surface<Jobs>('jobs', {
  ...writing(AFTERWARDS, {
    run: call('program options', timed(`${JOB_NAMES} time requestId`, refuse.NOT_FOR_JOBS)),
  }),
  get: call('id options', timed()),
  list: call('options', timed('', refuse.NOT_FOR_WHOLE_LISTS)),
});

const queryReads = {
  page: call('options'),
  first: call('options'),
  count: call('options'),
  aggregate: call('options'),
  explain: call('options'),
  entries: sync(call('options')),
  toArray: call('options'),
};
const queryWrites = { updateMany: call('change options'), deleteMany: call('options') };
const QUERY = surface<Query<unknown>>('query', {
  ...queryReads,
  live: sync(call('options')),
  liveCount: sync(call('options')),
  ...writing(USE_IN, queryWrites),
});
const find = {
  ...call('condition options'),
  advice: 'pass options such as limit to the next call, as in page({ limit })',
};
const recordWrites = {
  insert: call('record options'),
  put: call('record options'),
  update: call('key change options'),
  upsert: call('key change options'),
  increment: call('key amounts options'),
  insertMany: call('records options'),
  delete: call('key options'),
};
const recordCalls = {
  ...recordWrites,
  get: call('key options'),
  getEntry: call('key options'),
  findOne: call('values options'),
  find: sync(find, surface<RecordQuery<unknown> & QueryWrites<unknown>>('query', { ...queryReads, ...queryWrites })),
  getMany: call('keys options'),
};
type Records = RecordReads<AnyRecord, string[], IndexDeclarations> & RecordWrites<AnyRecord, string[], AnyRecord>;
export const COLLECTION = surface<Collection>('collection', {
  ...recordCalls,
  ...writing(USE_IN, recordWrites),
  find: sync(find, QUERY),
  in: sync(call('tx'), surface<Records>('collection', recordCalls)),
  watch: sync(narrowed(call('key options'), { parameter: 'key', instead: 'pass {}' })),
  ...writing(AFTERWARDS, {
    migrate: call('change options'),
  }),
  ready: call('options'),
  describe: call('options'),
  check: call('options'),
  dropIndex: call('name options'),
  dropCheck: call('name options'),
  dropReference: call('name options'),
  drop: call('options'),
});
