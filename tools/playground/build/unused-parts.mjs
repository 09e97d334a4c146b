// @ts-check
// Keeps the download small. The client and each node are one object, so the bundler cannot see which of their parts no chapter uses. The
// tests in Chromium compare each chapter's digest with that of Node, which leaves out nothing.

/** @typedef {readonly [file: RegExp, replacement: string]} UnusedPart */

const EMPTY = 'module.exports = {};';

/** Of the client, chapters use only single keys and transactions. @type {readonly UnusedPart[]} */
const CLIENT = [
  [/libs.sdk.src.collections.index\.ts$/, 'export const openCollections = () => ({});'],
  [
    /libs.sdk.src.coordination.index\.ts$/,
    'export const openCoordination = () => ({ coordination: {}, locks: {}, close() {} });',
  ],
  [
    /libs.sdk.src.queues.queues\.ts$/,
    'export const openQueues = ({ transaction }) => ({ queues: {}, transaction, close() {} });',
  ],
  [/libs.dispatch.src.index\.ts$/, 'module.exports = { DispatchClient: class { close() {} } };'],
  [/store-client.src.queues.executor\.ts$/, 'module.exports = { Executor: class {} };'],
  [/libs.sdk.src.jobs.(job-results|file-work)\.ts$/, EMPTY],
  [/libs.sdk.src.jobs.jobs\.ts$/, 'module.exports = { ClusterJobs: class {} };'],
  [/libs.sdk.src.jobs.masters\.ts$/, 'module.exports = { Masters: class { close() {} } };'],
  [/libs.sdk.src.signatures.guard\.ts$/, 'module.exports = { guard: (_calls, _surface, owner) => owner };'],
  [/libs.sdk.src.signatures.signatures\.ts$/, EMPTY],
  [/libs.sdk.src.signatures.refused-options\.ts$/, 'module.exports = { checkRefused() {}, NOT_FOR_RANGES: [] };'],
  [/libs.sdk.src.store.watch\.ts$/, EMPTY],
  [/store-client.src.watches.store-watches\.ts$/, 'export class StoreWatches {}'],
  [/store-client.src.spread.spread-writes\.ts$/, 'export class SpreadWrites {}'],
  // A chapter's transaction has one run and no scan, so it takes no turn and shares no commit.
  [/transactions.local-turns\.ts$/, 'export class LocalTurns { waitingCount = 0 }'],
  [/transactions.sharing.popular-keys\.ts$/, 'export class PopularKeys {}'],
  [/transactions.(sharing.(member-transaction|queue-together)|read-ranges)\.ts$/, EMPTY],
  [/store-client.src.(write-check|range-deletion)\.ts$/, EMPTY],
  [/(sdk.src.store|store-client.src.transactions).one-shot\.ts$/, EMPTY],
  [/libs.sdk.src.stories\.ts$/, 'module.exports = { openStories: () => ({}) };'],
  [/routing.src.key-value.scan\.ts$/, EMPTY],
];

/** No chapter has users, locks, elections, a tunnel, queues, collections, watches of the store, drops, quotas, backups or probes of writes. @type {readonly UnusedPart[]} */
const NODES = [
  [
    /consensus.src.services.(auth|locks.lock|locks.election|tunnel.tunnel)\.ts$/,
    `const none = () => ({});
    export { none as authService, none as lockService, none as electionService, none as tunnelService, none as relaysMaxFor };`,
  ],
  [
    /storage-shard.src.node.dispatch-service\.ts$/,
    'export class DispatchService { tick() {} stop() {} checkWatch() {} }',
  ],
  [/storage-shard.src.leader.writes.increment-planner\.ts$/, 'module.exports = { IncrementPlanner: class {} };'],
  [/storage-shard.src.leader.pipeline.write-probe\.ts$/, 'module.exports = { WriteProbe: class {} };'],
  [/consensus.src.services.backup\.ts$/, 'export const backupService = () => ({});'],
  [/consensus.src.backup.cuts\.ts$/, 'export class Cuts { journal = {} }'],
  [/storage-shard.src.maintenance.usage.quota-meter\.ts$/, 'export class QuotaMeter { wake() {} }'],
  [/storage-shard.src.requests.kinds.query\.ts$/, 'export const query = {};'],
  [/storage-shard.src.requests.kinds.drop-range\.ts$/, 'export const dropRange = {};'],
  [/storage-shard.src.leader.gc.range-drops\.ts$/, 'export class RangeDrops {}'],
  [/storage-shard.src.leader.reads.shard-changes\.ts$/, 'export class ShardChanges {}'],
  [
    /storage-shard.src.requests.watches.node-watches\.ts$/,
    'export class NodeWatches { written() {} replaced() {} elected() {} stop() {} awaitsAny() { return false; } }',
  ],
  [/storage-shard.src.node.notifier\.ts$/, 'export class Notifier {}'],
  [/table-engine.src.mvcc.sizes.survey\.ts$/, EMPTY],
  [/table-engine.src.mvcc.parts-cursor\.ts$/, EMPTY],
];

/** No chapter has a secure cluster, a command line, or a client other than today's SDK. @type {readonly UnusedPart[]} */
const OTHER_CALLERS = [
  [/simulator.src.simulated-users\.ts$/, EMPTY],
  [/consensus.src.services.(access|trace|guards.secure-calls)\.ts$/, EMPTY],
  [/consensus.src.state.auth.auth-commands\.ts$/, EMPTY],
  [
    /consensus.src.services.(maintenance|store-admin|watchers)\.ts$/,
    `const none = () => ({});
    export { none as maintenanceService, none as storeAdminService, none as watchersService };`,
  ],
  [
    /txn-coordinator.src.thin-transactions\.ts$/,
    'module.exports = { ThinTransactions: class { size = 0; stop() {} } };',
  ],
];

/** @type {readonly UnusedPart[]} */
const LIBRARIES = [
  // No schema is recursive.
  [
    /node_modules.zod.v4.core.memoizer\.js$/,
    'const none = () => {}; export { none as memoizer, none as isBackEdge, none as isRecursiveSchema };',
  ],
  // The page has one copy of each class.
  [/libs.runtime.src.shared-class\.ts$/, 'export function shareClass() {}'],
  // The schema is compiled, so no .proto file is parsed.
  [/node_modules.protobufjs.src.(parse|tokenize|common)\.js$/, EMPTY],
  // protobufjs builds only messages and enums, and loads no files.
  [/node_modules.protobufjs.src.(rpc|method|wrappers)\.js$/, EMPTY],
  [/node_modules.protobufjs.src.service\.js$/, 'module.exports = class {};'],
  [/node_modules.@protobufjs.(aspromise|eventemitter|fetch|path).index\.js$/, EMPTY],
  // No codec calls `verify`.
  [/node_modules.protobufjs.src.verifier\.js$/, 'module.exports = () => () => undefined;'],
  [/node_modules.zod.v4.core.(to-json-schema|json-schema-processors)\.js$/, EMPTY],
];

/** @type {import('esbuild').Plugin} */
export const unusedParts = {
  name: 'unused-parts',
  setup(build) {
    const parts = [...CLIENT, ...NODES, ...OTHER_CALLERS, ...LIBRARIES];
    const unmatched = new Set(parts.map(([filter]) => filter));
    for (const [filter, contents] of parts) {
      build.onLoad({ filter }, () => {
        unmatched.delete(filter);
        return { contents };
      });
    }
    // A file that has moved would otherwise return to the download unnoticed.
    build.onEnd(() => ({
      errors: [...unmatched].map((filter) => ({ text: `no file matches the unused part ${filter}` })),
    }));
  },
};
