import { type Cancel, type Clock, type SynodError, Ticker, type Timers } from '@synod/runtime';
import type { User } from './principal';
import { type Credential, keyOf, RENEW_US, RIGHTS_AGE_US_MAX, unchecked, type UserCache } from './user-cache';

/** Age below which a call is left alone. A brief write would otherwise be cut off whenever its token happens to expire. */
const BRIEF_US = 500_000;

/** Admitted call of a user that has not ended yet. */
export interface OpenCall {
  /** Returns the refusal if the call is no longer allowed. @param user undefined if the credential has become invalid */
  refusalFor(user: User | undefined): SynodError | undefined;
  end(error: SynodError): void;
}

/** Open calls with one credential. They share one lookup. */
interface Group {
  readonly credential: Credential;
  readonly peer: string;
  /** Calls, oldest first, each with the user for whom it was last checked. */
  readonly calls: Map<OpenCall, { readonly startedUs: number; checkedFor?: User | undefined }>;
  /** Result of the latest lookup. It stays the same object for as long as the rights do not change. */
  user?: User | undefined;
  /** Start of the latest lookup that has succeeded. */
  confirmedUs: number;
}

/**
 * Looks up the users of open calls every second, and ends the calls that are no longer allowed.
 *
 * Invariant `calls-end-with-their-right`: this happens whether or not a call sends anything.
 */
export class OpenCalls {
  private readonly groups = new Map<string, Group>();
  private readonly ticker: Ticker;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly users: UserCache,
  ) {
    this.ticker = new Ticker(ports, { busyUs: RENEW_US }, () => this.look());
  }

  /** Adds a call that was just admitted. Returns the function that removes it. */
  add(credential: Credential, peer: string, call: OpenCall): Cancel {
    const key = keyOf(credential);
    const startedUs = this.ports.clock.monotonicUs();
    const group: Group = this.groups.get(key) ?? { credential, peer, calls: new Map(), confirmedUs: startedUs };
    this.groups.set(key, group);
    group.calls.set(call, { startedUs });
    this.ticker.wake();
    return () => void group.calls.delete(call);
  }

  private look(): boolean {
    const nowUs = this.ports.clock.monotonicUs();
    for (const [key, group] of this.groups) {
      const { credential, peer, calls } = group;
      const [oldest] = calls.values();
      group.confirmedUs = this.users.askedAtUs(credential) ?? group.confirmedUs;
      if (oldest === undefined) this.groups.delete(key);
      else if (nowUs + RENEW_US - group.confirmedUs > RIGHTS_AGE_US_MAX) {
        // The rights would be too old before the next look.
        for (const call of calls.keys()) end(group, call, unchecked());
      } else if (nowUs - oldest.startedUs >= BRIEF_US) {
        this.users.lookUp(credential, peer).then(
          (user) => review(group, user, nowUs - BRIEF_US),
          // The rights keep ageing, and a later look ends the calls.
          () => undefined,
        );
      }
    }
    return this.groups.size > 0;
  }
}

function review(group: Group, found: User | undefined, startedByUs: number): void {
  if (found === undefined || group.user?.rights.equals(found.rights) !== true) group.user = found;
  const { user } = group;
  for (const [call, state] of group.calls) {
    if (state.startedUs > startedByUs) return;
    if (user !== undefined && state.checkedFor === user) continue;
    state.checkedFor = user;
    const refusal = call.refusalFor(user);
    if (refusal !== undefined) end(group, call, refusal);
  }
}

function end({ calls }: Group, call: OpenCall, error: SynodError): void {
  calls.delete(call);
  call.end(error);
}
