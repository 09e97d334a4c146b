import type { Log, LogFields } from '@synod/runtime';
import type { Authority } from '../state/auth/authority';

/** Security logs of a member: audit entries and rejected calls. */
export interface Security {
  readonly audit: AuditLog;
  /** Rate-limited log of refused calls. */
  readonly refusals: { note(kind: string, fields: LogFields): void };
}

export interface AuditEntry {
  /** Name of the gRPC method that requested the change. If the member made the change on its own, the name of the automatic action. */
  readonly action: string;
  /** Author of the change, such as `user root`. */
  readonly by: string;
  /** Outcome of the change. If a change's last audit entry is `requested` or `unknown`, the change may or may not have taken effect. */
  readonly outcome: 'requested' | 'done' | 'failed' | 'unknown';
}

/** Audit log of changes to users, roles, members and shard placement. Each entry is a log line with the message `audit`. */
export class AuditLog {
  constructor(
    private readonly log: Log,
    private readonly nodeId: string,
  ) {}

  /**
   * Writes an entry to the audit log.
   * @param details fields that describe the change; never passwords, hashes or tokens
   */
  record(entry: AuditEntry, details: LogFields): void {
    this.log.info('audit', { ...entry, ...details });
  }

  /** Writes an audit entry for a change that this member made automatically, without a request. */
  recordOwn(action: string, details: LogFields): void {
    this.record({ action, by: `consensus node ${this.nodeId}`, outcome: 'done' }, details);
  }
}

/** Returns the name of a caller for logs. */
export function nameOf(authority: Authority): string {
  switch (authority.kind) {
    case 'nobody':
      return 'a stranger';
    case 'member':
      return 'this member';
    case 'user':
      return `user ${authority.name}`;
    case 'job':
      return `job ${authority.job} of user ${authority.name}`;
    case 'node':
      return `${authority.role} node ${authority.nodeId}`;
  }
}
