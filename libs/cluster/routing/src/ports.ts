import type { Channels, Clock, Log, Random, Reach, Timers, TokenSource, Tracer, Transport, Warn } from '@synod/runtime';

/** Interfaces through which the client uses the clock, timers, random numbers, network and log. The simulation provides its own implementations. */
export interface ClientPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly transport: Transport;
  readonly log: Log;
  /** Channels on which a broken link is probed. Without them, no connection is relayed. */
  readonly channels?: Channels | undefined;
  /** Provider of access tokens. Always set for a user of a secure cluster, even if the user authenticates with a certificate. */
  readonly tokens?: TokenSource | undefined;
  /** Whether all nodes are called through the endpoints. An endpoint is then no name of a particular node. */
  readonly isTunnelled?: boolean | undefined;
  /** Tells an application about a broken link. */
  readonly warn?: Warn | undefined;
  readonly reach?: Reach | undefined;
  /** Name under which the nodes count the requests that this process makes for itself. */
  readonly application?: string | undefined;
  /** Whether the calls come from other machines. This machine's wall clock then says nothing about the times that they mean. */
  readonly actsForOthers?: boolean | undefined;
  /** Zone in which this process runs. Where several nodes could answer, it prefers those of this zone. */
  readonly zone?: string | undefined;
  /** Function that receives the writes of each call, in the asynchronous context of its caller. */
  readonly onWrites?: ((writes: readonly { readonly key: Buffer }[]) => void) | undefined;
  readonly tracer?: Tracer | undefined;
}
