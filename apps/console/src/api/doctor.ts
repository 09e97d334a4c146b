// The doctor's findings.

/** Names of the doctor's rules. The page has a heading for each, and advice in Chinese. */
export type DoctorRule =
  | 'unreachable'
  | 'unreadable'
  | 'no-majority'
  | 'machine-sick'
  | 'nodes-out-of-reach'
  | 'link-broken'
  | 'alarm'
  | 'no-shards'
  | 'shards-unavailable'
  | 'shards-cannot-write'
  | 'under-replicated'
  | 'rows-disputed'
  | 'comparison-pending'
  | 'service-missing'
  | 'moves-paused'
  | 'cordoned'
  | 'upgrade-pending'
  | 'certificate-expiry'
  | 'mixed-releases'
  | 'cluster-time'
  | 'clock-skew'
  | 'backup-behind'
  | 'majority-on-one-machine'
  | 'split-held-up'
  | 'split-due'
  | 'node-down'
  | 'node-not-ready'
  | 'corruption'
  | 'quarantine'
  | 'disk-full'
  | 'disk-nearly-full'
  | 'quota-nearly-used'
  | 'slow-syncs'
  | 'overloaded'
  | 'too-many-connections'
  | 'transactions-in-doubt'
  | 'recent-errors'
  | 'history-grows'
  | 'dead-letters'
  | 'queue-backlog'
  | 'many-queues'
  | 'wide-role'
  | 'stray-coordination-keys'
  | 'costly-query'
  | 'contention'
  | 'namespace-nearly-full'
  | 'namespace-full';

export interface Finding {
  severity: 'problem' | 'warning';
  rule: DoctorRule;
  what: string;
  advice: string;
}

/** Result of `synod doctor`. Its sentences are in English. */
export interface Diagnosis {
  findings: readonly Finding[];
  notChecked: readonly string[];
}

export interface Examination extends Diagnosis {
  atMs: number;
  /** Whether the visitor may read the nodes' logs and settings. */
  isRoot: boolean;
  /** Value of `ClusterView.outage` at the start of the examination. With another value, the findings are out of date. */
  outage: string;
}
