// Queues, their messages, and schedules.
import type { Group, Shown } from './answers';

export const MESSAGE_STATES = ['waiting', 'delayed', 'running', 'dead'] as const;
export type MessageState = (typeof MESSAGE_STATES)[number];

export interface QueueCounts extends Record<MessageState, number> {
  name: string;
  /** Whether the numbers are lower bounds. */
  capped: boolean;
  lagMs: number;
  paused: boolean;
}

export interface QueueLimits {
  concurrency?: number | undefined;
  rate?: { max: number; perMs: number } | undefined;
}

export interface QueueSettings extends QueueLimits {
  perKey?: QueueLimits | undefined;
  deadLetterTtlMs?: number | undefined;
}

export interface NewMessage {
  queue: string;
  json: string;
  /** Id of the draft. A request that repeats another one in all its fields adds nothing. */
  requestId: string;
  id?: string | undefined;
  group?: string | undefined;
  limitKey?: string | undefined;
  priority?: number | undefined;
  delayMs?: number | undefined;
  resultTtlMs?: number | undefined;
}

export interface Schedule {
  name: string;
  cron: string;
  timeZone: string;
  queue: string;
  nextAtMs?: number | undefined;
}

export interface Message {
  id: string;
  group?: string | undefined;
  limitKey?: string | undefined;
  priority?: number | undefined;
  state: MessageState;
  data: Shown;
  attempts: number;
  enqueuedAtMs: number;
  dueAtMs: number;
  error?: string | undefined;
}

/** Dead letters with one error. */
export interface DeadGroup extends Group<Message> {
  /** Id of the error, for the calls `messages` and `deadLetters`. */
  error: string;
  /** Time at which the newest of these letters has failed. */
  untilMs: number;
}

/** Conditions on dead letters. Without any, all are chosen. */
export interface DeadLetterChoice {
  id?: string | undefined;
  /** See `DeadGroup.error`. */
  error?: string | undefined;
  /** Latest time of failure. It spares the letters that have arrived since the visitor looked. */
  untilMs?: number | undefined;
  /** Exact time of failure. It tells apart the letters that share an id. */
  failedAtMs?: number | undefined;
}
