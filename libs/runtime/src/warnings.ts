/**
 * Every warning that the SDK, the commands and jobs can print. A warning never stands beside a wrong result, a loss or a leak: such a call
 * gives the right result, or an error. That leaves two reasons:
 *
 * - `slow`: the result is right, but takes longer than it should.
 * - `ahead`: something is about to happen, and there is still time to prevent it.
 *
 * Each function that prints a warning takes one of these names. `tools/build/warnings.spec.ts` fails for a warning that is printed in
 * another way, and for a name that nothing uses. It also writes the list in docs/reference/errors.md.
 */
export const WARNINGS = {
  // The SDK.
  'costly-query': { reason: 'slow', meaning: 'a query rejects or sorts 1,000 records or more, and needs an index' },
  'totals-in-client': {
    reason: 'slow',
    meaning: "the client adds up records itself, because a node's time zones differ",
  },
  'shared-limit': {
    reason: 'slow',
    meaning: 'a call has only the time limit and signal of its transaction or snapshot',
  },
  'link-relayed': { reason: 'slow', meaning: 'a member relays the calls to a node that the client cannot reach' },
  'queue-delayed': { reason: 'slow', meaning: 'a worker or a schedule has met an error, and tries again' },
  'dead-letter': { reason: 'ahead', meaning: 'a message is kept, but will not run again until it is retried' },
  'index-unbuilt': {
    reason: 'ahead',
    meaning: 'a build in the background has failed, so queries of that index will fail',
  },
  'spans-undelivered': { reason: 'ahead', meaning: 'the collector of OpenTelemetry will get no spans' },
  // The commands.
  'slow-lookup': { reason: 'slow', meaning: 'the lookup of a host name took a second or more' },
  'distant-oracle': { reason: 'slow', meaning: 'the leader zone has no consensus member to issue timestamps' },
  'backup-delayed': { reason: 'slow', meaning: 'a follower waits for its cluster or its place, and tries again' },
  'backup-unrecorded': { reason: 'ahead', meaning: 'the cluster has not learnt of a backup, so an alert will fire' },
} as const satisfies Record<string, { readonly reason: 'slow' | 'ahead'; readonly meaning: string }>;

export type WarningName = keyof typeof WARNINGS;

/** Prints a warning. The text says what has happened, and what to do. */
export type Warn = (name: WarningName, text: string) => void;
