'use strict';
const { default: Sequencer } = require('@jest/test-sequencer');

/** Longest end-to-end tests, in descending order of duration. They start first, so that no long test runs alone at the end. */
const LONGEST_FIRST = [
  'apps/cli/e2e/client',
  'apps/cli/e2e/up',
  'apps/cli/e2e/first-cluster',
  'tools/package/e2e/package',
  'apps/cli/e2e/single',
  'tools/playground/e2e/playground',
  'apps/cli/e2e/elastic',
  'apps/cli/e2e/secure-up',
  'apps/consensus/e2e/watchers',
  'apps/consensus/e2e/etcd-snapshot',
  'apps/consensus/e2e/etcd-exchange',
  'apps/consensus/e2e/tls',
  'apps/mapreduce-master/e2e/jobs',
  'apps/consensus/e2e/data-format',
  'apps/consensus/e2e/consensus',
  'apps/cli/e2e/lifetime',
  'apps/consensus/e2e/etcdctl',
  'apps/consensus/e2e/corrupt-disk',
  'apps/consensus/e2e/maintenance',
  'apps/consensus/e2e/upgrade',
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
