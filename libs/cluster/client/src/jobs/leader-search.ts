import { mayResend, SynodError, type TokenSource } from '@synod/runtime';

/** Pause after all masters have failed. */
const RETRY_MS = 100;

/** Addresses and credentials for calling the MapReduce masters. Shared by all calls of one client. */
export interface Masters {
  readonly addresses: () => readonly string[];
  readonly tokens: TokenSource | undefined;
  /** Signal that aborts when the client is closed. */
  readonly closed: AbortSignal;
  /** Address of the master to try first: the last master that answered, or the leader that a standby master redirected to. */
  preferred?: string | undefined;
}

/** Destination and access token for one try of a call. */
export interface Target {
  readonly address: string;
  readonly metadata: { readonly token?: string };
}

/**
 * Chooses the MapReduce master for each attempt of a call. Retrying at another master is safe, because the masters record request ids in
 * their journal and detect duplicates.
 */
export class LeaderSearch {
  /** Addresses of the masters that have failed in the current round of retries. */
  private readonly tried = new Set<string>();
  private firstFailureMs: number | undefined;
  private failure = new SynodError('unavailable', 'no master is registered; is one running?');
  private renewed = false;

  /** @param patienceMs time after the first failure at which the search gives up */
  constructor(
    private readonly masters: Masters,
    private readonly patienceMs: number,
    private readonly signal?: AbortSignal,
  ) {}

  /**
   * Returns the next master to ask.
   * @throws {SynodError} `unavailable` if no master has answered in time
   */
  async next(): Promise<Target> {
    for (;;) {
      this.signal?.throwIfAborted();
      const { preferred, addresses, tokens, closed } = this.masters;
      closed.throwIfAborted();
      const address = [preferred, ...addresses()].find((known) => known !== undefined && !this.tried.has(known));
      if (address !== undefined)
        return { address, metadata: tokens?.token === undefined ? {} : { token: tokens.token } };
      this.firstFailureMs ??= performance.now();
      if (performance.now() - this.firstFailureMs >= this.patienceMs)
        throw new SynodError('unavailable', `no MapReduce master answers: ${this.failure.message}`, {
          cause: this.failure,
        });
      this.tried.clear();
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  /** Records that a master has answered. Resets the search's time limit, so a stream that breaks later gets the full time to reconnect. */
  answered({ address }: Target): void {
    this.masters.preferred = address;
    this.firstFailureMs = undefined;
    this.renewed = false;
  }

  /**
   * Records a failed call to a master. Logs in again if the master has rejected the access token.
   * @throws the given `error`, if a retry cannot succeed
   */
  async failed({ address, metadata: { token } }: Target, error: unknown): Promise<void> {
    this.signal?.throwIfAborted();
    if (!(error instanceof SynodError)) throw error;
    if (error.kind === 'unauthenticated' && !this.renewed) {
      this.renewed = true;
      if ((await this.masters.tokens?.renewToken(token)) !== token) return;
    }
    if (!mayResend(error, { idempotent: true })) throw this.withoutAddresses(error);
    this.tried.add(address);
    this.failure = error;
    this.firstFailureMs ??= performance.now();
    this.masters.preferred = error.kind === 'not-leader' ? error.details.hint : undefined;
  }

  /** Removes the masters' addresses from an error message, because the error does not depend on which master answered. */
  private withoutAddresses(error: SynodError): SynodError {
    const addresses = this.masters.addresses();
    const message = error.message.split(': ').filter((part) => !addresses.includes(part));
    return new SynodError(error.kind, message.join(': '), { cause: error });
  }
}
