// Queues, their messages, and schedules.
import type { Shown } from './answers';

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
