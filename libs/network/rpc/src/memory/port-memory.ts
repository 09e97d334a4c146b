import { backgroundTimers, SynodError, systemClock } from '@synod/runtime';
import type { RpcLimits } from '../limits';
import { ByteBudget } from './byte-budget';

/** Budgets that the calls of a port share. */
export interface PortMemory {
  /** Requests, from their first byte until their calls end. A message of a stream counts until it is complete. */
  readonly requests: ByteBudget;
  /** Answers, while they are collected and until they are sent. */
  readonly answers: ByteBudget;
  /** Error of a call that finds no room. */
  readonly full: Error;
}

/** Facts about a method that an engine needs to count its requests. */
export interface RouteMemory {
  readonly memory: PortMemory;
  /**
   * Whether the client sends a stream of messages. If one finds no room, the call is reset: a refusal would claim that the earlier ones had
   * no effect.
   */
  readonly requestStream: boolean;
}

const FULL = new SynodError('overloaded', 'the node has too many large requests or unread answers in memory; back off');

export function portMemory(
  { requestBudgetBytes, answerBudgetBytes }: RpcLimits,
  onLargeMessage?: () => void,
  full: Error = FULL,
): PortMemory {
  const ports = { clock: systemClock, timers: backgroundTimers, onLargeMessage };
  return {
    requests: new ByteBudget(requestBudgetBytes, ports),
    // A range of etcd's API may exceed any budget. It counts as three quarters, so that it shuts nobody out.
    answers: new ByteBudget(answerBudgetBytes, ports, answerBudgetBytes * 0.75),
    full,
  };
}
