import { invalid } from '../arguments';

// Options that a call would ignore with harm: those of our other calls, and those of well-known libraries such as BullMQ, pg-boss,
// Graphile Worker, Redis clients, Deno KV, Level, Prisma, etcd3 and Redlock.

/** Advice for each option that a call refuses, by the name of the option. */
export type Refused = ReadonlyMap<string, string>;

/** @param parts advice by names, which spaces separate */
function refusing(...parts: Readonly<Record<string, string>>[]): Refused {
  const rules = parts.flatMap((part) => Object.entries(part));
  return new Map(rules.flatMap(([names, advice]) => names.split(' ').map((name) => [name, advice] as const)));
}

/** @throws {SynodError} `invalid-argument` with the advice for the first option that is refused */
export function checkRefused(options: Readonly<Record<string, unknown>>, refused: Refused): void {
  for (const name in options) {
    const advice = refused.get(name);
    if (advice !== undefined && options[name] !== undefined)
      throw invalid(`this call does not support ${name}; ${advice}`);
  }
}

const OUTSIDE = { 'transaction tx trx': 'call the methods of the tx that synod.transaction passes' };
const PAST = { 'at revision rev': 'to read the past, use synod.snapshot with at' };
const COORDINATED = { 'lease ifRevision': 'only coordination.put has it; the store has ttlMs and compareAndSet' };
const WRITES = {
  'NX nx XX xx ifNotExists onlyIfNew overwrite upsert condition ConditionExpression ifMatch versionstamp':
    'for a write with a condition, use kv.insert, kv.compareAndSet or a transaction',
  'EXAT PXAT exat pxat expiration expirationTtl': 'use ttlMs or expiresAt',
  'KEEPTTL keepTtl keepTTL': "pass the entry's expiresAt",
  'GET prevKv ReturnValues': 'to get the old value, read it in a transaction',
};
const FILTERS = {
  'gt gte lt lte from to min max startKey endKey rangeEnd': 'pass start and end in the range',
  'match MATCH pattern filter where delimiter Delimiter': 'pass a prefix, and filter the entries in the loop',
};
const PAGES = {
  'offset skip page continuationToken ContinuationToken ExclusiveStartKey pageToken':
    'pass the cursor of the previous page as after',
  'take first count COUNT pageSize perPage maxKeys MaxKeys': 'use limit',
  'sort order orderBy sortOrder direction ScanIndexForward': 'entries come in key order, or backwards with reverse',
};
const NO_PAGES = Object.fromEntries(
  [...Object.keys(PAGES), 'limit after reverse'].map((names) => [names, 'it returns the whole list']),
);
const RANGE = { 'prefix start end': 'pass it in the range, the first argument' };

export const NOTHING = refusing();

export const NOT_FOR_GETS = refusing(OUTSIDE, PAST, {
  'consistency cacheTtl serializable ConsistentRead': 'a read is linearizable unless maxAgeMs allows an older value',
  'type valueEncoding': 'use get, getBytes or getJson',
});
export const NOT_FOR_WRITES = refusing(OUTSIDE, COORDINATED, WRITES);
/** For a list whose range and options are one object. */
export const NOT_FOR_RANGES = refusing(OUTSIDE, PAST, FILTERS, PAGES, { values: 'use keysOnly' });
export const NOT_FOR_ENTRIES: Refused = new Map([...NOT_FOR_RANGES, ...refusing(RANGE)]);
export const NOT_FOR_RANGE_DELETIONS = refusing(OUTSIDE, RANGE, FILTERS, {
  [`at dryRun limit reverse after keysOnly metadata ${Object.keys(PAGES).join(' ')}`]:
    'it deletes the whole range; to choose keys, list them with entries',
});
export const NOT_FOR_WHOLE_LISTS = refusing(NO_PAGES);
export const NOT_FOR_WATCHES = refusing({
  'prefix key start end recursive': 'pass a prefix or { key } as the first argument',
  'at fromRevision startRevision revision resumeAfter since': 'pass a cursor or a timestamp as after',
  'limit reverse filter filters prevKv': 'a watch yields every change in order, with the new value',
  'includeInitial initial': 'use snapshot',
});

export const NOT_FOR_TRANSACTIONS = refusing(COORDINATED, PAST, {
  ttlMs: 'pass it to tx.put',
  'isolation isolationLevel': 'every transaction is strictly serializable',
  'readOnly readonly accessMode': 'use synod.snapshot',
  'retries maxRetries retryLimit attempts': 'use attemptsMax',
  'maxWait maxCommitTimeMS': 'use timeoutMs',
});
export const NOT_FOR_SNAPSHOTS = refusing({ 'revision rev readTime asOf timestamp': 'use at' });
export const NOT_FOR_TRANSACTION_READS = refusing(PAST, { forUpdate: 'use lock' });
export const NOT_FOR_TRANSACTION_WRITES = refusing(COORDINATED, WRITES, { at: 'a write takes effect at the commit' });

const ONE_KEY = { 'prefix isPrefix recursive rangeEnd': 'it takes one key; coordination.list takes a prefix' };
const PRESENT = { 'at revision rev': 'it reads the present; coordination.watch has fromRevision' };
export const NOT_FOR_COORDINATION_GETS = refusing(ONE_KEY, PRESENT);
export const NOT_FOR_COORDINATION_LISTS = refusing(NO_PAGES, PRESENT);
export const NOT_FOR_COORDINATION_PUTS = refusing({
  ttlMs: 'pass a lease of coordination.lease',
  'NX nx XX xx ifNotExists prevExist prevValue prevIndex cas': 'use ifRevision',
});
export const NOT_FOR_COORDINATION_DELETIONS = refusing(ONE_KEY, { ifRevision: 'a deletion has no condition' });
export const NOT_FOR_COORDINATION_WATCHES = refusing({ 'after startRevision revision waitIndex': 'use fromRevision' });
export const NOT_FOR_LOCKS = refusing({
  lease: 'a lock has a lease of its own; set its ttlMs',
  'duration stale lockTimeout lockDuration': 'use ttlMs',
  'retries retryCount retryDelay acquireTimeout wait maxWait': 'timeoutMs limits the wait',
  'ifAvailable blocking nowait': 'use tryAcquire',
  'mode shared steal': 'a lock is exclusive, and its waiters take turns',
});

export const NOT_FOR_CONNECT = refusing({
  'port connectionString servers nodes': 'use endpoints, as in ["host:2379"]',
  'username auth': 'use user and password',
  'ssl ca cert': 'use tls or certsDir',
  'db database keyPrefix': 'use namespace',
  'connectTimeout dialTimeout connectionTimeoutMillis': 'use timeoutMs',
});

const JOBS = {
  'ttlMs at': 'a job reads its input at its start, and its output does not expire',
  'partitions numPartitions numReduceTasks': 'use reducers',
  'jobId idempotencyKey': 'use requestId',
  'delayMs runAt cron': 'use queues.schedule, or start the job in the handler of a message',
  overwrite: 'name a new output',
};
export const NOT_FOR_JOBS = refusing(JOBS);
export const NOT_FOR_SCHEDULED_JOBS = refusing(JOBS, {
  time: 'each run gets its due time; for a backfill, use jobs.run',
});

const POLICY = {
  'attempts retries retryLimit maxRetries': 'use attemptsMax, which includes the first attempt',
  'retryDelay retryBackoff backoffStrategy': 'use backoffMs',
  'lockDuration stalledInterval visibilityTimeout': "use the worker's leaseMs",
  'expireInSeconds expireInMinutes expireInHours': "use the worker's timeoutMs",
  'removeOnComplete removeOnFail retentionSeconds retentionMinutes retentionDays deadLetter ttlMs':
    "use the message's resultTtlMs, and deadLetterTtlMs of queues.configure",
  lifo: 'messages start by priority, and then by due time',
  'limiter rateLimit': 'use rate of queues.configure',
};
const OF_QUEUES = { 'rate perKey deadLetterTtlMs': 'pass it to queues.configure' };
export const NOT_FOR_QUEUES = refusing(POLICY, { paused: 'use queues.pause and queues.resume' });
export const NOT_FOR_MESSAGES = refusing(POLICY, OF_QUEUES, {
  'startAfter dueAtMs processAt scheduledAt': 'use runAt or delayMs',
  'jobId singletonKey deduplication MessageDeduplicationId': 'use id',
  'jobKey jobKeyMode debounce': 'use id and replace',
  'singletonSeconds singletonMinutes singletonHours': 'use id and idTtlMs',
  'groupKey groupId queueName MessageGroupId': 'use group',
  'repeat cron every': 'use queues.schedule',
  'parent children dependsOn': 'see "A parent that waits for its children" in docs/develop/queues.md',
  'db transaction tx trx': 'use tx.enqueue',
});
export const NOT_FOR_WORKERS = refusing(POLICY, OF_QUEUES, {
  'priority limitKey resultTtlMs': 'pass it to the enqueue',
  maxStalledCount: 'an attempt whose worker died counts for attemptsMax',
  autorun: 'a worker starts at once; call queues.work when it should',
  'batchSize teamSize teamConcurrency localConcurrency concurrentJobs prefetch':
    'a handler gets one message; use concurrency',
  'pollInterval pollingIntervalSeconds drainDelay': 'a worker is notified, and does not poll',
  settings: 'use backoffMs',
});
export const NOT_FOR_CLOSE = refusing({ 'force graceful wait': 'use timeoutMs; 0 stops the handlers at once' });
export const NOT_FOR_SCHEDULES = refusing({ 'tz timezone': 'use timeZone', 'pattern every repeat': 'use cron' });
