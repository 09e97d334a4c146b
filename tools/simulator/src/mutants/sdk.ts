import type { Mutant } from './mutant';

const COORDINATION = 'libs/sdk/src/coordination';
const METADATA = 'libs/cluster/metadata/src';

export const SDK_MUTANTS: readonly Mutant[] = [
  {
    name: 'sent-write-is-called-unsent',
    area: 'sdk',
    breaks: 'A write that has left the client ends as unknown, not as refused.',
    file: `${METADATA}/etcd-kv-stream.ts`,
    find: "pending.ageUs === undefined ? 'unavailable' : 'outcome-unknown'",
    replace: "'unavailable'",
  },
  {
    name: 'signal-waits-for-a-timer',
    area: 'sdk',
    breaks: 'The signal of a lock reads the clock.',
    file: `${COORDINATION}/lock-queue.ts`,
    find: 'checkedController(() => lease.check())',
    replace: 'new AbortController()',
    test: {
      file: 'libs/sdk/src/coordination/lock-queue.spec.ts',
      title: 'the signal of a lock reports an expired lease before any timer has fired',
    },
  },
  {
    name: 'left-loop-drops-changes',
    area: 'sdk',
    breaks: 'A loop that is entered again goes on where the last one was left.',
    file: `${COORDINATION}/changes.ts`,
    find: 'left = true;',
    replace: 'left = true; this.unread.clear();',
    livenessChecks: ['no-change-is-lost'],
  },
  {
    name: 'close-leaves-streams-open',
    area: 'sdk',
    breaks: 'A closed client closes its streams.',
    file: `${METADATA}/etcd-client.ts`,
    find: '...this.watches, ...this.kvStreams.values(),',
    replace: '...this.watches,',
    livenessChecks: ['no-handle-left'],
  },
  {
    name: 'key-in-doubt-is-forgotten',
    area: 'sdk',
    breaks: 'The client deletes the key of a place that appears after the place has ended.',
    file: `${COORDINATION}/lock-queue.ts`,
    find: 'place.isInDoubt = unanswered > 0;',
    replace: '',
    livenessChecks: ['no-handle-left', 'clients-answered'],
    test: {
      file: 'libs/sdk/src/coordination/lock-queue.spec.ts',
      title: 'a client deletes a key that appears after its place has ended',
    },
  },
  {
    name: 'flood-serves-the-oldest-bid',
    area: 'sdk',
    breaks: 'After the oldest bid has timed out, a place goes to the bid with the most time left.',
    file: `${COORDINATION}/bid-admission.ts`,
    find: "this.next = 'latest';",
    replace: "this.next = 'oldest';",
    test: {
      file: `${COORDINATION}/bid-admission.spec.ts`,
      title: 'after the oldest bid has timed out, one place goes to the bid with the most time left',
    },
  },
  {
    name: 'every-bid-takes-a-place',
    area: 'sdk',
    breaks: "Only a fixed number of a client's bids with a time limit have a place.",
    file: `${COORDINATION}/bid-admission.ts`,
    find: 'this.admittedCount >= PLACES_MAX',
    replace: 'false',
    test: {
      file: `${COORDINATION}/bidder.spec.ts`,
      title: 'bids behind a lasting holder fail as busy, and few of them write',
    },
  },
  {
    name: 'ended-write-stays-queued',
    area: 'sdk',
    breaks: 'A write that ends before it has left the client is never sent.',
    file: `${METADATA}/etcd-kv-stream.ts`,
    find: '        queue.delete(pending);\n',
    replace: '',
  },
  {
    name: 'youngest-key-holds',
    area: 'sdk',
    breaks: 'A client orders the keys of a lock queue by their age.',
    file: `${COORDINATION}/lock-queue.ts`,
    find: 'Number(a.createRevision - b.createRevision)',
    replace: 'Number(b.createRevision - a.createRevision)',
  },
  {
    name: 'watch-resumes-at-the-present',
    area: 'sdk',
    breaks: 'A watch resumes after its last delivered revision.',
    file: `${METADATA}/etcd-watch.ts`,
    find: 'created ? watch.next === 0n : events.length === 0',
    replace: 'events.length === 0',
    livenessChecks: ['no-change-is-lost'],
  },
];
