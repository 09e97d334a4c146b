// @ts-check
// Keeps the download small. The client and each node are one object, so the bundler cannot see which of their parts no chapter uses. The
// tests in Chromium compare each chapter's digest with that of Node, which leaves out nothing.

/** @typedef {readonly [file: RegExp, replacement: string]} UnusedPart */

const EMPTY = 'module.exports = {};';

/** Of the client, chapters use only keys and transactions. @type {readonly UnusedPart[]} */
const CLIENT = [
  [/client.src.collections.index\.ts$/, 'export const openCollections = () => ({});'],
  [
    /client.src.coordination.index\.ts$/,
    'export const openCoordination = () => ({ coordination: {}, locks: {}, close() {} });',
  ],
  [
    /client.src.queues.queues\.ts$/,
    'export const openQueues = ({ transaction }) => ({ queues: {}, transaction, close() {} });',
  ],
  [/cluster.queues.src.index\.ts$/, 'module.exports = { DispatchClient: class { close() {} }, Executor: class {} };'],
  [/client.src.jobs.job-results\.ts$/, EMPTY],
  [/client.src.jobs.jobs\.ts$/, 'module.exports = { ClusterJobs: class {} };'],
  [/client.src.jobs.masters\.ts$/, 'module.exports = { Masters: class { close() {} } };'],
  [/client.src.signatures.guard\.ts$/, 'module.exports = { guard: (_calls, _surface, owner) => owner };'],
  [/client.src.signatures.signatures\.ts$/, EMPTY],
];

/** No chapter has users, locks, elections, a tunnel, queues or collections. @type {readonly UnusedPart[]} */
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
  [/storage-shard.src.leader.writes.increment-plans\.ts$/, 'module.exports = { IncrementPlanner: class {} };'],
  [/storage-shard.src.requests.kinds.query\.ts$/, 'export const query = {};'],
];

/** @type {readonly UnusedPart[]} */
const LIBRARIES = [
  // The schema is compiled, so no .proto file is parsed.
  [/node_modules.protobufjs.src.(parse|tokenize|common)\.js$/, EMPTY],
  [/node_modules.zod.v4.core.(to-json-schema|json-schema-processors)\.js$/, EMPTY],
];

/** @type {import('esbuild').Plugin} */
export const unusedParts = {
  name: 'unused-parts',
  setup(build) {
    for (const [filter, contents] of [...CLIENT, ...NODES, ...LIBRARIES])
      build.onLoad({ filter }, () => ({ contents }));
  },
};
