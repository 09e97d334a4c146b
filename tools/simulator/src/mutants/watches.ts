import type { Mutant } from './mutant';

const SERVER = 'apps/storage-shard/src';
const CLIENT = 'libs/store-client/src/watches';

export const WATCHES_MUTANTS: readonly Mutant[] = [
  {
    name: 'mark-passes-an-intent',
    area: 'watches',
    breaks: 'An undecided transaction holds the mark of its shard back.',
    file: `${SERVER}/leader/reads/shard-changes.ts`,
    find: 'return below(held, throughTs);',
    replace: 'return throughTs;',
    livenessChecks: ['watches-catch-up'],
  },
  {
    name: 'mark-passes-a-latch',
    area: 'watches',
    breaks: 'A shard waits for its stamped writes before it calls itself complete.',
    file: `${SERVER}/leader/reads/shard-changes.ts`,
    find: 'if (this.highestTs < throughTs) await read.catchUp();',
    replace: '',
    livenessChecks: ['watches-catch-up'],
  },
  {
    name: 'watch-follows-the-fastest-shard',
    area: 'watches',
    breaks: 'A change is released only when all shards are complete up to it.',
    file: `${CLIENT}/merged-changes.ts`,
    find: 'return this.waiting.splice(0, count);',
    replace: 'return this.waiting.splice(0);',
    livenessChecks: ['watches-catch-up'],
  },
  {
    name: 'answer-ends-within-a-commit',
    area: 'watches',
    breaks: 'A full answer still takes the rest of its last commit.',
    file: `${SERVER}/requests/watches/node-watches.ts`,
    find: 'if (id.ts > completeTs) break;',
    replace: 'if (id.ts > completeTs || bytes >= this.limits.answerBytes) break;',
    livenessChecks: ['watches-catch-up'],
  },
  {
    name: 'feed-hides-its-cut',
    area: 'watches',
    breaks: 'A watch behind a cut log continues from the history.',
    file: `${SERVER}/leader/reads/change-log.ts`,
    find: 'this.afterTs = last.ts;',
    replace: '',
    livenessChecks: ['watches-catch-up'],
  },
  {
    name: 'history-passes-an-intent',
    area: 'watches',
    breaks: 'A scan of the history ends below the undecided transactions.',
    file: `${SERVER}/leader/reads/shard-changes.ts`,
    find: 'below(this.intentsIn(bounds, this.highestTs), this.highestTs)',
    replace: 'this.highestTs',
    livenessChecks: ['watches-catch-up'],
    test: {
      file: 'apps/storage-shard/src/leader/reads/shard-changes.spec.ts',
      title: 'a reader of the history misses no transaction whose outcome arrives after a later write',
    },
  },
  {
    name: 'watch-ignores-the-floor',
    area: 'watches',
    breaks: 'A watch behind the floor reports that it has expired.',
    file: `${SERVER}/requests/watches/node-watches.ts`,
    find: 'host.reads.range(start, bounds.end, afterTs, leads, epoch)',
    replace: 'host.reads.range(start, bounds.end, 1n << 62n, leads, epoch)',
    livenessChecks: ['watches-catch-up'],
  },
  {
    name: 'watch-stays-unsubscribed',
    area: 'watches',
    breaks: 'A client subscribes again after its stream to a node has broken.',
    file: `${CLIENT}/notices.ts`,
    find: 'if (this.broken.has(address)) return undefined;',
    replace: 'if (this.broken.has(address) || (known === undefined && this.reconnect !== undefined)) return undefined;',
    livenessChecks: ['watches-catch-up'],
  },
];
