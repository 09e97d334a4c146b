import type { Guard } from '@synod/access';
import type { JobId } from '@synod/mapreduce';
import { jobTokenCodec, jobTokenKey } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Acceptance } from '../job';
import type { Term } from '../leadership/term';
import type { Ports } from '../ports';
import { pause } from '../waiting';

/** Interval at which the leader checks that the owners of jobs still exist. */
const CHECK_US = 2_000_000;

/**
 * Secret tokens that let each job act with its owner's permissions.
 * Invariant `token-ends-with-its-job`: tokens are granted and revoked through the journal's fenced writer, which rejects writes from a
 * deposed leader. A deposed leader therefore cannot restore a revoked token. Like the journal, a token survives any outage.
 */
export class JobTokens {
  private readonly watched = new Map<JobId, Acceptance>();

  /** @param lost called if the cluster no longer accepts the token of a job */
  constructor(
    private readonly ports: Ports & { readonly guard: Guard },
    private readonly term: Term,
    private readonly lost: (job: JobId, reason: string) => void,
  ) {
    this.checkUntilTermEnds().catch(ports.fault);
  }

  /** Queues a write that stores a job's token. Once the next journal entry is durable, the token is guaranteed to be valid. */
  grant(job: JobId, { owner: user, token }: Acceptance): void {
    if (token !== undefined)
      this.term.writer?.write({ kind: 'put', key: jobTokenKey(token), value: jobTokenCodec.encode({ user, job }) });
  }

  /**
   * Starts to check periodically that a job's token is still accepted, which requires that the job's owner still exists. The token must
   * already be valid.
   */
  watch(id: JobId, job: Acceptance): void {
    if (job.token !== undefined) this.watched.set(id, job);
  }

  async revoke(id: JobId, { token }: Acceptance): Promise<void> {
    if (token === undefined) return;
    this.watched.delete(id);
    this.term.writer?.write({ kind: 'delete', key: jobTokenKey(token) });
    await this.term.writer?.flush();
  }

  /** Revokes the tokens that belong to no running job. An earlier leader may have written a token and stopped before writing the job. */
  async revokeOrphans(): Promise<void> {
    const { writer, tokenKeys = [] } = this.term;
    const owned = new Set([...this.watched.values()].map(({ token }) => token && jobTokenKey(token).toString()));
    for (const key of tokenKeys) if (!owned.has(key.toString())) writer?.write({ kind: 'delete', key });
    await writer?.flush();
  }

  private async checkUntilTermEnds(): Promise<void> {
    for (;;) {
      await pause(this.ports.timers, CHECK_US, this.term.ended);
      const checked = new Set<string>();
      for (const [id, { owner, token }] of this.watched) {
        if (checked.has(owner) || this.term.ended.aborted) continue;
        if (await this.isRejected(id, token)) this.lost(id, `the job has lost its rights: user ${owner} was removed`);
        else checked.add(owner);
      }
      if (this.term.ended.aborted) return;
    }
  }

  private async isRejected(id: JobId, token: string | undefined): Promise<boolean> {
    try {
      await this.ports.guard.admit({ peer: 'this master', token }, `job ${id}`, ['job']);
      return false;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      return error.kind === 'unauthenticated';
    }
  }
}
