'use strict';
const { default: Sequencer } = require('@jest/test-sequencer');

/** Longest end-to-end tests, in descending order of duration. They start first, so that no long test runs alone at the end. */
const LONGEST_FIRST = [
  'apps/cli/e2e/released-data',
  'apps/cli/e2e/splits',
  'apps/storage-shard/e2e/data-format',
  'apps/cli/e2e/rolling',
  'tools/package/e2e/adapters',
  'tools/package/e2e/package',
  'tools/package/e2e/manual',
  'apps/cli/e2e/networks',
  'apps/cli/e2e/s3',
  'apps/cli/e2e/first-cluster',
  'apps/cli/e2e/backup',
  'apps/console/e2e/console',
  'apps/cli/e2e/client',
  'apps/cli/e2e/backup-follow',
  'apps/cli/e2e/up',
  'apps/cli/e2e/doctor',
  'apps/cli/e2e/queues',
  'apps/console/e2e/outages',
  'apps/cli/e2e/lifetime',
  'apps/consensus/e2e/consensus',
  'apps/cli/e2e/single',
  'apps/consensus/e2e/etcd-settings',
  'apps/mapreduce-master/e2e/jobs',
];

module.exports = class extends Sequencer {
  sort(tests) {
    const place = ({ path }) => {
      const at = LONGEST_FIRST.findIndex((name) => path.endsWith(`/${name}.e2e.spec.ts`));
      return at < 0 ? LONGEST_FIRST.length : at;
    };
    return [...super.sort(tests)].sort((a, b) => place(a) - place(b));
  }
};
