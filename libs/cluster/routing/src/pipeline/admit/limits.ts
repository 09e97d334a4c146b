import { type Call, type Clock, orWithin, UNLIMITED } from '@synod/runtime';

export interface Limits {
  /** Call on whose behalf the request is sent. */
  readonly call?: Call | undefined;
  /** Time limit for the whole request, including the search for the leader; 5 s by default. A limit of `call` replaces it. */
  readonly timeoutUs?: number;
}

export function callOf({ call = UNLIMITED, timeoutUs = 5_000_000 }: Limits, clock: Clock): Call {
  return orWithin(call, clock, timeoutUs);
}
