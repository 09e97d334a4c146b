// @ts-check
// Keeps the download small. The client is one object, so the bundler cannot see that no chapter uses collections, queue workers,
// schedules or its calls for jobs. Neither does a chapter call etcd's services for users, locks and elections.

/** Source files that are left out, and their replacements. @type {readonly [RegExp, string][]} */
const UNUSED = [
  [/client.src.collections.index\.ts$/, 'export const openCollections = () => ({});'],
  [/client.src.(queues.worker|jobs.job-results)\.ts$/, 'module.exports = {};'],
  [/client.src.jobs.jobs\.ts$/, 'module.exports = { ClusterJobs: class {} };'],
  [/client.src.jobs.masters\.ts$/, 'module.exports = { Masters: class { close() {} } };'],
  [
    /consensus.src.services.(auth|locks.lock|locks.election)\.ts$/,
    'const none = () => ({}); export { none as authService, none as lockService, none as electionService };',
  ],
  // The schema is compiled, so no .proto file is parsed.
  [/node_modules.protobufjs.src.(parse|tokenize|common)\.js$/, 'module.exports = {};'],
  [/node_modules.croner./, 'export const Cron = undefined;'],
];

/** @type {import('esbuild').Plugin} */
export const unusedParts = {
  name: 'unused-parts',
  setup(build) {
    for (const [filter, contents] of UNUSED) build.onLoad({ filter }, () => ({ contents }));
  },
};
