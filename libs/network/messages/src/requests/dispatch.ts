import type { Timestamp } from '@synod/two-phase-commit';

// Requests to the dispatcher of a queue. dispatch.proto documents the fields.

/** Time within which a dispatcher answers, even if it has nothing to say. */
export const POLL_US = 5_000_000;
export const TAKE_COUNT_MAX = 512;
export const HOLD_MS_MAX = 5_000;

export interface Take {
  readonly worker: string;
  readonly count: number;
  readonly holdMs: number;
}

export interface Offer {
  readonly key: Buffer;
  readonly version: Timestamp;
  readonly value: string | undefined;
}

export interface Fence {
  readonly version: Timestamp;
  readonly rememberMs: number;
}

export interface Offers {
  readonly offers: readonly Offer[];
  readonly fence?: Fence | undefined;
}

export interface MessageCounts {
  readonly waiting: number;
  readonly delayed: number;
  readonly running: number;
  readonly dead: number;
  readonly lagMs: number;
  readonly capped: boolean;
  readonly paused: boolean;
}

export interface Counted {
  readonly counts: MessageCounts | undefined;
  readonly enforced: boolean;
}

export type QueueRequest = { readonly queue: string; readonly namespace?: string } & (
  ({ readonly kind: 'take' } & Take) | { readonly kind: 'count' }
);
export type QueueResponse = ({ readonly kind: 'offers' } & Offers) | ({ readonly kind: 'counted' } & Counted);
