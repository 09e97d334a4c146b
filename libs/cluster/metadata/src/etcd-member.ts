import type { Cancel, Channels, Clock, Patience, SynodError, Timers } from '@synod/runtime';

/** Consensus member to which a stream is opened. */
export interface Member {
  readonly ports: { readonly channels: Channels; readonly clock: Clock; readonly timers: Timers };
  readonly address: string;
  /** Metadata of the stream, with the access token if there is one. */
  readonly metadata: Readonly<Record<string, string>>;
  /** Time limit for the member's response to a check. */
  readonly patience: Patience;
  /** Calls `silent` if the member stops answering although its connection stays open. */
  observe(silent: (error: SynodError) => void): Cancel;
  /** Records a message from the member as a sign of life. */
  heard(): void;
  /** Reports a pulse from the member. */
  pulsed(): void;
}
