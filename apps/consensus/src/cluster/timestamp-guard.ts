import { type Credential, identifyWith, Rights, SecureGuard, type User } from '@synod/access';
import { CLIENT_METHODS } from '@synod/messages';
import { type Caller, type Clock, type Identify, SynodError, type Timers, type Tracer } from '@synod/runtime';
import type { CoordinationHost } from '../coordination-host';
import { EtcdError } from '../state/errors';
import { RateLimit } from '../auth/rate-limit';
import { resolveUser } from './resolve-user';
import type { Security } from '../auth/security';

/**
 * Maximum number of timestamps per user per second. Issuing 2^18 timestamps advances the cluster's time by one millisecond. Without a
 * limit, one user could advance the time far enough to expire all snapshots and sessions.
 */
const USER_TIMESTAMPS_MAX = 2 ** 22;
const METHOD = 'synod.consensus.v1.TimestampOracle/Exchange';

/** Checks the callers of timestamp requests in a secure cluster. */
export class TimestampGuard {
  readonly identify: Identify;
  private readonly guard: SecureGuard;
  private readonly rate: RateLimit;

  constructor(
    { clock, timers, tracer }: { readonly clock: Clock; readonly timers: Timers; readonly tracer?: Tracer | undefined },
    private readonly host: CoordinationHost,
    { refusals }: Security,
  ) {
    this.rate = new RateLimit(clock, USER_TIMESTAMPS_MAX);
    this.guard = new SecureGuard({
      clock,
      timers,
      tracer,
      resolve: (credential) => this.resolve(credential),
      refused: ({ kind, message }, request) => refusals.note(kind, { ...request, reason: message }),
    });
    this.identify = identifyWith(this.guard, METHOD);
  }

  /**
   * Checks that the caller may request `count` timestamps.
   * @throws {SynodError} the errors of `Guard.admit`; `overloaded` if the user exceeds the rate limit
   */
  async admit(caller: Caller | undefined, count: number): Promise<void> {
    const { user } = await this.guard.admit(
      caller,
      METHOD,
      CLIENT_METHODS['synod.consensus.v1.TimestampOracle'].Exchange.callers,
    );
    if (user !== undefined && !this.rate.take(user.name, count)) {
      throw new SynodError('overloaded', `a user may take ${USER_TIMESTAMPS_MAX} timestamps per second; back off`);
    }
  }

  private async resolve(credential: Credential): Promise<User | undefined> {
    const user = await resolveUser(this.host, credential).catch((cause: unknown) => {
      throw cause instanceof EtcdError ? new SynodError('unavailable', cause.message, { cause }) : cause;
    });
    // Timestamps need no rights.
    return user && { kind: 'user', name: user.name, job: user.job, rights: new Rights([]) };
  }
}
