import type { Guard } from '@synod/access';
import type { JobId } from '@synod/mapreduce';
import { type Coordination, createJobToken, jobTokenCodec, jobTokenKey } from '@synod/metadata';
import { type Cancel, type Random, SynodError, type Timers } from '@synod/runtime';

/** Time for which a token outlives a master that has crashed. */
const TTL_SECONDS = 30;
/** Interval at which the master renews a token's lease, and checks that the submitter still exists. */
const RENEW_US = 2_000_000;

export interface JobTokenPorts {
  readonly coordination: Coordination;
  readonly guard: Guard;
  readonly timers: Timers;
  readonly random: Random;
}

/**
 * Secret with which a job acts as its submitter. Invariant `token-ends-with-its-job`: each token has its own lease, so the token expires
 * even if the master cannot revoke it.
 */
export class JobToken {
  readonly secret: string;
  private lease: bigint | undefined;
  private revoked = false;
  private cancelRenewal: Cancel = () => undefined;

  constructor(
    private readonly ports: JobTokenPorts,
    private readonly holder: { readonly user: string; readonly job: JobId },
  ) {
    this.secret = createJobToken(ports.random);
  }

  /**
   * Makes the token valid until `revoke` is called.
   * @param lost called if the cluster stops accepting the token
   */
  async publish(lost: (reason: string) => void): Promise<void> {
    const { coordination } = this.ports;
    const lease = await coordination.grantLease(TTL_SECONDS);
    if (this.revoked) return;
    this.lease = lease;
    const [key, value] = [jobTokenKey(this.secret), jobTokenCodec.encode(this.holder)];
    await coordination.transaction({ compare: [], success: [{ kind: 'put', key, value, lease }], failure: [] });
    this.renewLater(lease, lost);
  }

  revoke(): void {
    this.revoked = true;
    this.cancelRenewal();
    if (this.lease !== undefined) this.ports.coordination.revokeLease(this.lease).catch(ignoreUnreachable);
  }

  private renewLater(lease: bigint, lost: (reason: string) => void): void {
    if (!this.revoked) this.cancelRenewal = this.ports.timers.after(RENEW_US, () => void this.renew(lease, lost));
  }

  private async renew(lease: bigint, lost: (reason: string) => void): Promise<void> {
    const { user, job } = this.holder;
    try {
      await this.ports.coordination.keepLeaseAlive(lease).catch(ignoreUnreachable);
      await this.ports.guard.admit({ peer: 'this master', token: this.secret }, `job ${job}`, ['job']);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (error.kind === 'unauthenticated') {
        const cause = `user ${user} was removed, or the master was cut off from the cluster for ${TTL_SECONDS} s`;
        return lost(`the job has lost its rights: ${cause}`);
      }
    }
    this.renewLater(lease, lost);
  }
}

function ignoreUnreachable(error: unknown): void {
  if (!(error instanceof SynodError)) throw error;
}
