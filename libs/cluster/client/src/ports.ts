import type { Clock, Log, Random, Timers, TokenSource, Transport } from '@synod/runtime';

/** Interfaces through which the client uses the clock, timers, random numbers, network and log. The simulation provides its own implementations. */
export interface ClientPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly transport: Transport;
  readonly log: Log;
  /** Source of the access token. Every user of a secure cluster has a source, even if a certificate makes the token unnecessary. */
  readonly tokens?: TokenSource | undefined;
}
