// The rows of "Sizes" in docs/reference/limits.md. Each number comes from the constant that the product enforces; write none by hand.
import { sizeText } from '../../apps/cli/src/units';
import * as passwords from '../../apps/consensus/src/auth/passwords';
import * as quota from '../../apps/consensus/src/config/config';
import * as members from '../../apps/consensus/src/config/settings/member';
import * as tracing from '../../apps/consensus/src/services/trace';
import * as nodeSocket from '../../apps/consensus/src/services/tunnel/node-socket';
import * as relays from '../../apps/consensus/src/services/tunnel/tunnel';
import * as keySpace from '../../apps/consensus/src/state/key-space';
import * as requestCheck from '../../apps/consensus/src/state/request-check';
import * as recordEditor from '../../apps/console/src/views/collections';
import * as valueEditor from '../../apps/console/src/views/store';
import * as jobSpec from '../../apps/mapreduce-master/src/clients/job-spec';
import * as admission from '../../apps/mapreduce-master/src/leader/admission';
import * as taskCounts from '../../apps/mapreduce-master/src/planning/sizes';
import * as execute from '../../apps/txn-coordinator/src/store/execute';
import * as host from '../../apps/txn-coordinator/src/store/host';
import * as take from '../../apps/txn-coordinator/src/store/messages';
import * as parsedSize from '../../apps/txn-coordinator/src/store/parsed-size';
import * as answers from '../../apps/txn-coordinator/src/store/plan';
import * as servedQueries from '../../apps/txn-coordinator/src/store/queries';
import * as requestIds from '../../apps/txn-coordinator/src/store/request-ids';
import * as thin from '../../apps/txn-coordinator/src/thin-transactions';
import * as slots from '../../libs/algorithms/consistent-hashing/src/slot';
import * as history from '../../libs/algorithms/mapreduce/src/scheduler/history';
import * as password from '../../libs/cluster/access/src/password';
import * as tokens from '../../libs/cluster/access/src/user-cache';
import * as initialShards from '../../libs/cluster/metadata/src/initial-shards';
import * as quotas from '../../libs/cluster/metadata/src/store/quota-records';
import * as splits from '../../libs/cluster/metadata/src/store/split-orders';
import * as scan from '../../libs/cluster/routing/src/key-value/scan';
import * as pending from '../../libs/cluster/routing/src/pipeline/admit/pending-calls';
import * as backlog from '../../libs/dispatch/src/backlog';
import * as dispatchers from '../../libs/dispatch/src/dispatchers';
import * as results from '../../libs/jobs/engine/src/attempt/result-sink';
import * as bundle from '../../libs/jobs/engine/src/bundle/prepare-program';
import * as columns from '../../libs/jobs/engine/src/cells/column-types';
import * as files from '../../libs/jobs/engine/src/files/glob-walk';
import * as block from '../../libs/jobs/engine/src/input/block';
import * as parquet from '../../libs/jobs/engine/src/input/parquet/chunks';
import * as parts from '../../libs/jobs/engine/src/manifest/part-names';
import * as steps from '../../libs/jobs/engine/src/pipeline/plan/builder';
import * as stages from '../../libs/jobs/engine/src/pipeline/plan/planner';
import * as params from '../../libs/jobs/engine/src/settings/params';
import * as jobSettings from '../../libs/jobs/engine/src/settings/settings';
import * as sqlTypes from '../../libs/jobs/engine/src/sql/types/sql-type';
import * as sideFiles from '../../libs/jobs/engine/src/user/packed-files';
import * as counters from '../../libs/jobs/engine/src/user/stage';
import * as queueLayout from '../../libs/models/queues/src/layout';
import * as queueSettings from '../../libs/models/queues/src/settings';
import * as conditions from '../../libs/models/records/src/conditions/operators';
import * as work from '../../libs/models/records/src/conditions/record-work';
import * as definition from '../../libs/models/records/src/definition';
import * as lead from '../../libs/models/records/src/inclusion/led-steps';
import * as increment from '../../libs/models/records/src/increment';
import * as indexOptions from '../../libs/models/records/src/index-options';
import * as tuples from '../../libs/models/records/src/index-tuples';
import * as layout from '../../libs/models/records/src/layout';
import * as query from '../../libs/models/records/src/plans/query';
import * as execution from '../../libs/models/records/src/queries/execution';
import * as page from '../../libs/models/records/src/queries/page';
import * as totalsOf from '../../libs/models/records/src/queries/totals-of';
import * as json from '../../libs/models/records/src/record-json';
import * as relations from '../../libs/models/records/src/relations/relation';
import * as rules from '../../libs/models/records/src/rule';
import * as shapes from '../../libs/models/records/src/shape/checked-shape';
import * as copies from '../../libs/models/records/src/stored-fields';
import * as aggregation from '../../libs/models/records/src/totals/aggregation';
import * as distinct from '../../libs/models/records/src/totals/distinct-budget';
import * as elements from '../../libs/models/records/src/totals/elements';
import * as totals from '../../libs/models/records/src/totals/totals';
import * as tuple from '../../libs/models/records/src/tuple';
import * as store from '../../libs/network/messages/src/limits';
import * as methods from '../../libs/network/messages/src/methods/client-methods';
import * as namespaces from '../../libs/network/messages/src/namespaces/namespace';
import * as servedMethod from '../../libs/network/rpc/src/server/served-method';
import * as tlsMaterial from '../../libs/network/rpc/src/tls/tls-material';
import * as tlsServer from '../../libs/network/rpc/src/tls/tls-server';
import * as origin from '../../libs/runtime/src/network/origin';
import * as pageOptions from '../../libs/sdk/src/collections/options';
import * as ids from '../../libs/sdk/src/queues/names';
import * as schedules from '../../libs/sdk/src/queues/schedules';
import * as startTime from '../../libs/sdk/src/queues/start-time';
import * as workers from '../../libs/sdk/src/queues/work-options';
import * as step from '../../libs/service/tracing/src/story/step';
import * as stepBook from '../../libs/service/tracing/src/story/step-book';
import * as story from '../../libs/service/tracing/src/story/story';
import { PORT_BUDGET_MB } from '../../libs/service/service-kit/src/machine/memory-shares';

/** Row of a table: the thing that is limited, and its largest value as text. */
type Limit = readonly [what: string, atMost: string];

const count = (value: number): string => value.toLocaleString('en-US');
const seconds = (ms: number): string => `${ms / 1_000} s`;
const years = (ms: number): string => `${Math.round(ms / (365.25 * 86_400_000))} years`;
const bytes = (value: number): string => (value < 4_096 ? `${count(value)} bytes` : sizeText(value));

/** Returns the length of the longest name that a pattern accepts. */
function characters(pattern: RegExp): string {
  let length = 1;
  while (pattern.test('a'.repeat(length + 1))) length++;
  return `${length} characters`;
}

const KEYS: Limit[] = [
  ['key', bytes(store.KEY_BYTES_MAX)],
  ['value', bytes(store.VALUE_BYTES_MAX)],
  ['time to live', years(store.TTL_MS_MAX)],
  ['distinct keys and records of a transaction', count(store.TRANSACTION_KEYS_MAX)],
  [
    `size of a transaction, with its index entries at ${bytes(store.ROW_BYTES_MIN)} or more each`,
    bytes(store.TRANSACTION_BYTES_MAX),
  ],
  ['collections, queues or permitted prefixes that a writing transaction scans', count(store.TRANSACTION_RANGES_MAX)],
  ['values that the gets of one `execute` return', bytes(store.TRANSACTION_BYTES_MAX)],
  ['unanswered writes of one connection', bytes(pending.PENDING_BYTES_MAX)],
];

const COLLECTIONS: Limit[] = [
  ['name of a collection, an index or a rule', characters(definition.NAME)],
  ['record, as JSON', bytes(store.VALUE_BYTES_MAX)],
  ['levels of arrays and objects in a record, a message, its result or a job parameter', count(json.DEPTH_MAX)],
  ["key, or indexed fields with the key, together with the collection's prefix", bytes(store.KEY_BYTES_MAX)],
  ['bigint in a key or an index', bytes(tuple.BIGINT_BYTES_MAX)],
  ['indexes of a collection', count(definition.INDEXES_MAX)],
  ['fields of an index, also in `words`', count(definition.INDEX_FIELDS_MAX)],
  ['`where` of an index, as JSON', bytes(indexOptions.WHERE_BYTES_MAX)],
  ['elements of an indexed array', count(tuples.ELEMENTS_MAX)],
  ['different words of a record in one index', count(layout.WORDS_MAX)],
  ['stored fields in one index entry', bytes(copies.COPY_BYTES_MAX.entry)],
  ['stored fields in all entries of one record in an index', bytes(copies.COPY_BYTES_MAX.record)],
  ['checks of a collection, and also its references', count(rules.RULES_MAX)],
  ['check, as JSON', bytes(indexOptions.WHERE_BYTES_MAX)],
  [
    'stored shape of a schema',
    `${bytes(shapes.SHAPE_BYTES_MAX)}, ${count(shapes.SCHEMAS_MAX)} schemas, ${shapes.SHAPE_DEPTH_MAX} levels`,
  ],
  ['fields of one `increment`', count(increment.FIELDS_MAX)],
];

const QUERIES: Limit[] = [
  ['levels of a condition', count(conditions.CONDITION_MAX.depth)],
  ['comparisons of a condition; a `oneOf` counts as one', count(conditions.CONDITION_MAX.tests)],
  ['values of a condition', count(conditions.CONDITION_MAX.values)],
  ['condition as JSON, with any text to search for', bytes(conditions.CONDITION_MAX.bytes)],
  ['digits of a bigint in a condition', count(json.REQUEST_DIGITS_MAX)],
  [`values that over ${work.FREE_PATHS} comparisons read in one record`, count(work.RECORD_WORK_MAX)],
  ['fields of a sort', count(query.SORT_FIELDS_MAX)],
  ['fields of `select`', count(query.LISTED_FIELDS_MAX)],
  [
    `page (${page.PAGE_RECORDS.default} records by default)`,
    `${count(page.PAGE_RECORDS.max)} records, about ${bytes(pageOptions.PAGE_BYTES_MAX)}`,
  ],
  ['`skip`', count(page.PAGE_RECORDS.skipMax)],
  ['examined records that do not match, without `scan`', count(execution.WASTE.max)],
  ['sort in memory, without `scan`', `${count(execution.WASTE.max)} records and ${bytes(execution.SORTED_BYTES_MAX)}`],
];

const RELATIONS: Limit[] = [
  ['relations of a query, with those of `has`', count(relations.INCLUDE_MAX.relations)],
  ['levels of relations', count(relations.INCLUDE_MAX.levels)],
  ['joining fields of a relation', count(relations.INCLUDE_MAX.fields)],
  [
    'joining values of one parent',
    `${count(conditions.CONDITION_MAX.values)} and ${bytes(conditions.CONDITION_MAX.bytes)}`,
  ],
  [
    'included records of a page or `toArray`',
    `${count(relations.INCLUDE_MAX.records)} and ${bytes(relations.INCLUDE_MAX.bytes)}`,
  ],
  [
    'joining values of the side that is read first, without `scan`',
    `${count(lead.LEAD_MAX.values)} and ${bytes(lead.LEAD_MAX.bytes)}`,
  ],
  ['groups of those values, in each of which one joining field varies', count(lead.LEAD_MAX.shares)],
];

const REPORTS: Limit[] = [
  ['groups, without `scan`', `${count(execution.WASTE.max)} and ${bytes(totalsOf.GROUPS_BYTES_MAX)}`],
  ['periods in `by`, each on another field', count(aggregation.PERIODS_MAX)],
  ['distinct values of one report', bytes(distinct.DISTINCT_BYTES_MAX)],
  ['distinct values that one record adds, in all its groups', bytes(distinct.RECORD_BYTES_MAX)],
  ['groups of one record or element, through its arrays', count(totals.RECORD_GROUPS_MAX)],
  ['groups of all elements of one record', count(totals.ELEMENT_GROUPS_MAX)],
  ['other fields that `each` repeats for one record', bytes(elements.REPEATED_BYTES_MAX)],
];

const QUEUES: Limit[] = [
  ['name of a queue', bytes(queueLayout.QUEUE_BYTES_MAX)],
  ['`id`, `group` or `limitKey`', bytes(ids.ID_BYTES_MAX)],
  ['data of a message', bytes(store.VALUE_BYTES_MAX)],
  ['delay of a message', years(startTime.DELAY_MS_MAX)],
  ['name of a schedule', bytes(schedules.NAME_BYTES_MAX)],
  ['data of a schedule', bytes(schedules.DATA_BYTES_MAX)],
  ['`concurrency` of a worker', count(workers.CONCURRENCY_MAX)],
  ['`max` of a rate', count(queueSettings.RATE_MAX)],
  ['`perMs` of a rate', count(queueSettings.RATE_PERIOD_MS_MAX)],
  ['starts that a queue remembers for its rates; further messages wait', count(backlog.STARTS_MAX)],
  ['queues that one node dispatches', count(dispatchers.DISPATCHERS_MAX)],
  [
    'memory of all dispatchers of a node; a longer queue still works',
    bytes(dispatchers.BUDGET.itemBytes + dispatchers.BUDGET.valueBytes),
  ],
];

const JOBS: Limit[] = [
  ['bundled code', bytes(bundle.BUNDLE_BYTES_MAX)],
  ['side files of a job', bytes(sideFiles.SIDE_FILES_BYTES_MAX)],
  ['parameter, as JSON', bytes(params.DATA_LENGTH_MAX)],
  ['named inputs', count(jobSpec.INPUTS_MAX)],
  ['paths or patterns of an input', count(jobSpec.GLOBS_MAX)],
  ['files that one pattern matches', count(files.FILES_MAX)],
  ['record of a file', bytes(block.RECORD_BYTES_MAX)],
  ['Parquet pages and dictionaries that a task holds at once', bytes(parquet.PAGES_BYTES_MAX)],
  ['map tasks', count(taskCounts.SPLITS_MAX)],
  ['counters', count(counters.COUNTERS_MAX)],
  ['`maxSkipped`', count(jobSettings.SKIPPED_MAX)],
  [
    'results of one call that appear in the store together; more appear in parts',
    `${count(results.CALL_RESULTS_MAX.pairs)} and ${bytes(results.CALL_RESULTS_MAX.bytes)}`,
  ],
  ['partitioned output', `${count(parts.PARTITIONS_MAX)} partitions, ${count(parts.PARTITION_FILES_MAX)} files`],
  ['pipeline', `${count(steps.STEPS_MAX)} steps, ${count(stages.STAGES_MAX)} stages`],
  ['digits of a decimal column', `${columns.PRECISION_MAX}; in SQL ${sqlTypes.SQL_DIGITS_MAX}`],
  ['unfinished jobs of a cluster', count(admission.JOBS_MAX)],
  ['unfinished pipelines of a cluster', count(admission.PIPELINES_MAX)],
  [
    'finished jobs that the masters remember; older ones are forgotten',
    `${count(history.HISTORY_JOBS_MAX)} and ${bytes(history.HISTORY_BYTES_MAX)}`,
  ],
];

const GRPC: Limit[] = [
  ['duration of a call; a stream has no limit', seconds(host.CALL_MS_MAX)],
  ['duration of a call that waits or builds an index', seconds(methods.STORE.deadlineMsMax)],
  ['`wait_ms`, which also ends a second before the deadline', seconds(take.WAIT_MS_MAX)],
  ['request', bytes(methods.STORE.requestBytesMax)],
  ['JSON objects and arrays of a request', count(parsedSize.CONTAINERS_MAX)],
  ['`request_id`', bytes(requestIds.ID_BYTES_MAX)],
  ['answer, or one record with its relations', bytes(answers.ANSWER_BYTES_MAX)],
  ['page with its relations, or one `Take`', `about ${bytes(answers.PAGE_BYTES_MAX)}`],
  ['messages of one `Take`', count(take.TAKE_COUNT_MAX)],
  ['joining values of the side that is read first, with `scan`', count(servedQueries.LEAD_MAX.values)],
  ['conditions of an `Execute`, or operations in one of its lists', count(execute.STEPS_MAX)],
  ['data that an `Execute` reads', bytes(execute.READ_BYTES_MAX)],
  [
    'writes of a call, with the answer that is kept for its `request_id`',
    `${count(store.TRANSACTION_KEYS_MAX)} rows and ${bytes(store.TRANSACTION_BYTES_MAX)}`,
  ],
  ['`Storage/Mutate`', `${count(store.BATCH_OPERATIONS_MAX)} mutations and ${bytes(store.TRANSACTION_BYTES_MAX)}`],
  ['page of `Storage/Scan`', `${count(store.SCAN_ROWS_MAX)} rows, about ${bytes(scan.PAGE_BYTES_MAX)}`],
];

const COORDINATOR: Limit[] = [
  [
    'requests in progress; half for one user',
    `about ${count(host.INFLIGHT_BYTES_MAX / host.CALL_BYTES)} and ${bytes(host.INFLIGHT_BYTES_MAX)}`,
  ],
  ['waiting calls and streams; half for one user', `about ${count(host.WAITING_BYTES_MAX / host.WAIT_BYTES)}`],
  // A live page counts twice its size.
  ['pages of live queries; half for one user', `about ${bytes(host.KEPT_BYTES_MAX / 2)}`],
  ['bulk changes; half for one user', count(host.BULK_CHANGES_MAX)],
  ['data of open transactions of `TransactionCoordinator/Begin`; half for one user', bytes(thin.SESSIONS_BYTES_MAX)],
  ['namespaces with calls', count(host.CLIENTS_MAX)],
];

const COORDINATION: Limit[] = [
  ['key', bytes(keySpace.KEY_BYTES_MAX)],
  ['request, by default (`--max-request-bytes`)', bytes(requestCheck.DEFAULT_REQUEST_LIMITS.requestBytesMax)],
  [
    'operations of a transaction, by default (`--max-txn-ops`)',
    count(requestCheck.DEFAULT_REQUEST_LIMITS.txnOperationsMax),
  ],
  ['all data, by default (`--quota-backend-bytes`)', bytes(quota.QUOTA_BYTES)],
];

const CLUSTER: Limit[] = [
  ['initial consensus members', count(members.MEMBERS_MAX)],
  ['shards', count(splits.SHARD_COUNT_MAX)],
  ['hashed shards', count(slots.SLOT_COUNT)],
  ['`--shards` of a new cluster', count(initialShards.INITIAL_SHARDS_MAX)],
  ['name of a namespace', characters(namespaces.NAME)],
  ['namespaces with a quota', count(quotas.QUOTAS_MAX)],
  ['name of an application', characters(origin.APPLICATION_NAME)],
  ['new password', bytes(password.PASSWORD_BYTES_MAX)],
];

const CONNECTIONS: Limit[] = [
  ...Object.entries(PORT_BUDGET_MB).map(([service, { requests, answers }]): Limit => [
    `requests in progress at the client port of \`${service}\`; its unread answers`,
    `${requests} MiB; ${answers} MiB`,
  ]),
  ['duration of a TLS handshake', seconds(tlsMaterial.HANDSHAKE_MS)],
  ['unfinished handshakes of a port; the host with the most loses its oldest', count(tlsServer.HANDSHAKES_MAX)],
  [
    'etcd request that is decoded before its caller is checked; a larger one waits',
    bytes(servedMethod.UNIDENTIFIED_BYTES_MAX),
  ],
  [
    'password checks of a member, shared fairly between hosts',
    `${passwords.HASHING_MAX} at once, ${passwords.WAITING_MAX} waiting`,
  ],
  [
    'lookups of unknown tokens at a node',
    `${count(tokens.FIRST_LOOKUPS_MAX)} at once, ${tokens.FIRST_LOOKUPS_PER_HOST_MAX} for one host`,
  ],
  ['relays of a member', `${count(relays.RELAYS_MAX)}, and 1/${relays.FILES_DIVISOR} of \`ulimit -n\``],
  ['relays of one client', `${count(relays.CLIENT_RELAYS_MAX)}, and half of the member's`],
  ['time for a relay to connect', seconds(nodeSocket.CONNECT_US / 1_000)],
  ['silence in a relay, after which it is closed', seconds(relays.IDLE_US / 1_000)],
];

const CONSOLE: Limit[] = [
  ['value that can be edited', bytes(valueEditor.SHOWN_BYTES.chosen)],
  ['record that can be edited, with its indentation', bytes(recordEditor.DRAFT_BYTES_MAX)],
];

const TRACES: Limit[] = [
  [
    'new steps in one process',
    `${count(stepBook.STEP_LIMITS.perSecond)} a second, after a burst of ${count(stepBook.STEP_LIMITS.burst)}`,
  ],
  ['steps of one trace in one process', count(stepBook.STEP_LIMITS.perStory)],
  ['steps that one process keeps in memory', count(stepBook.STEP_LIMITS.kept)],
  ['trace ids of the calls in one batch', bytes(step.STORIES_LENGTH_MAX)],
  ['steps that `synod trace` gathers', count(story.STEPS_MAX)],
  ['traces that one member gathers at once', count(tracing.GATHERING_MAX)],
];

/** All limits, by the heading of their table. */
export const LIMITS: Readonly<Record<string, readonly Limit[]>> = {
  'Keys and transactions': KEYS,
  Collections: COLLECTIONS,
  Queries: QUERIES,
  Relations: RELATIONS,
  Reports: REPORTS,
  Queues: QUEUES,
  Jobs: JOBS,
  'Plain gRPC': GRPC,
  'Plain gRPC at one coordinator': COORDINATOR,
  'Coordination store': COORDINATION,
  Cluster: CLUSTER,
  'Connections and logins': CONNECTIONS,
  Console: CONSOLE,
  Traces: TRACES,
};
