import { KeyPrefix } from '@synod/messages';
import { type Failure, jsonOfPayload, type QueueKeys, type Settings, transitions } from '@synod/queues';
import { callWithin, onAbort, SynodError } from '@synod/runtime';
import { perform } from '@synod/store-client';
import type { CallOptions, MessageOptions } from '../../api/options';
import type { Enqueued, QueueChanges } from '../../api/queues';
import { ById } from '../by-id';
import { changeOf, changeSettings } from '../configuration';
import { checkName, ID_BYTES_MAX, keysOf } from '../names';
import { type JsonText, requireTags } from '../payloads';
import type { StoreTransaction } from '../ports';
import { type Admit, awaitResult, readResult } from '../results';
import { failureOf } from '../retries';
import type { Shared } from '../shared';
import { Attendance } from './attendance';
import { Poll, type TakenMessage, type TakeOptions } from './poll';
import { readLease } from './receipts';

/** Returns the signal and the time that a call has left. */
type Limits = () => CallOptions;
type Lease = (tx: StoreTransaction) => Promise<TakenMessage[] | undefined>;

/**
 * Queues for producers and workers in other processes. Each step of a message is a call of its own, and can be a part of a transaction. The
 * receipt of a message is all the state between two calls.
 */
export class RemoteQueues {
  private readonly attendance: Attendance;

  /** @param closing signal that ends all waits with its reason */
  constructor(
    private readonly shared: Shared,
    private readonly closing: AbortSignal,
  ) {
    this.attendance = new Attendance(shared);
  }

  /** Runs a transaction in the client's namespace. */
  transaction<T>(work: (tx: StoreTransaction) => Promise<T>, options: CallOptions): Promise<T> {
    const { store } = this.shared;
    return store.transaction((tx) => work(tx.within(store.namespace.keys)), options);
  }

  enqueue(
    tx: StoreTransaction,
    queue: string,
    data: JsonText,
    options: MessageOptions,
    limits: Limits,
  ): Promise<Enqueued> {
    return this.shared.producer.enqueueIn(withStoredKeys(tx), queue, data, options, limits);
  }

  async cancel(tx: StoreTransaction, queue: string, id: string, limits: Limits): Promise<boolean> {
    checkName(id, 'id', ID_BYTES_MAX);
    return new ById(this.shared.store, this.keysOf(queue), limits).cancel(withStoredKeys(tx), id);
  }

  /**
   * Waits for messages, and has them leased.
   * @param commit calls `lease` in a transaction, and returns its result or messages that were leased earlier. After undefined, which
   * `lease` returns for outdated offers, the wait goes on.
   */
  async take(
    queue: string,
    options: TakeOptions,
    limits: Limits,
    commit: (lease: Lease) => ReturnType<Lease>,
  ): Promise<TakenMessage[]> {
    const { shared } = this;
    const keys = this.keysOf(queue);
    const poll = new Poll(shared, keys, options, shared.calls.begin(limits()), this.closing);
    const leave = this.attendance.enter(keys);
    try {
      for (;;) {
        const offered = await poll.next();
        let own: TakenMessage[] | undefined;
        const taken = await commit(async (tx) => (own = await poll.lease(tx.buffered, offered)));
        if (taken === undefined) continue;
        if (taken === own && taken.length > 0 && taken.length === offered.length) poll.noteOffersUsed();
        return taken;
      }
    } finally {
      poll.close();
      leave();
    }
  }

  async extend({ buffered }: StoreTransaction, queue: string, receipt: string): Promise<void> {
    const { lease } = await readLease(buffered, this.keysOf(queue), receipt);
    await perform(buffered, transitions.extend(lease));
  }

  async acknowledge(
    { buffered }: StoreTransaction,
    queue: string,
    receipt: string,
    result: JsonText | undefined,
    limits: Limits,
  ): Promise<void> {
    const keys = this.keysOf(queue);
    const { lease } = await readLease(buffered, keys, receipt);
    const kept = lease.row.resultTtlMs === undefined ? undefined : (result?.payload ?? 'null');
    await requireTags(this.shared.store, kept, limits);
    await perform(buffered, transitions.acknowledge(keys, lease, kept));
  }

  /** Ends an attempt as if its handler had thrown `error`. Returns what has become of the message. */
  async fail({ buffered }: StoreTransaction, queue: string, receipt: string, error: Error): Promise<Failure['kind']> {
    const keys = this.keysOf(queue);
    const { lease, settings } = await readLease(buffered, keys, receipt);
    const failure = failureOf(lease.row, error, settings, this.shared.ports.random);
    await perform(buffered, transitions.fail(keys, lease, failure));
    return failure.kind;
  }

  /** Returns a result as JSON with tags; undefined if the message is not done within `waitMs`. Throws as `Queues.result` does. */
  async result(queue: string, id: string, waitMs: number, limits: Limits, admit: Admit): Promise<string | undefined> {
    const payload = await this.payloadOfResult(queue, id, waitMs, limits, admit);
    return payload && jsonOfPayload(payload);
  }

  /** Changes the settings and the pause of a queue in one step. */
  async configure(
    queue: string,
    changes: QueueChanges,
    paused: boolean | undefined,
    limits: Limits,
  ): Promise<Settings> {
    const change = changeOf(changes);
    const withPause = (old: Settings): Settings => ({ ...change(old), paused: paused ?? old.paused });
    return changeSettings(this.shared, this.keysOf(queue), withPause, limits);
  }

  private async payloadOfResult(
    queue: string,
    id: string,
    waitMs: number,
    limits: Limits,
    admit: Admit,
  ): Promise<string | undefined> {
    const { shared, closing } = this;
    const { clock } = shared.ports;
    const keys = this.keysOf(queue);
    checkName(id, 'id', ID_BYTES_MAX);
    const ending = new AbortController();
    const wait = callWithin(clock, waitMs * 1_000, ending.signal);
    const known = await readResult(shared, keys, id, limits, admit);
    if (known !== undefined || waitMs === 0) return known;
    const signals = [limits().signal, closing];
    for (const signal of signals) signal?.throwIfAborted();
    const cancels = signals.map((signal) => onAbort(signal, () => ending.abort(signal?.reason)));
    try {
      return await awaitResult(shared, keys, id, wait, admit);
    } catch (error) {
      if (ending.signal.aborted || !(error instanceof SynodError) || error.kind !== 'unavailable') throw error;
      // The wait is over. Another read tells a message that still runs from an outage.
      return await readResult(shared, keys, id, limits, admit);
    } finally {
      for (const cancel of cancels) cancel();
    }
  }

  private keysOf(queue: string): QueueKeys {
    return keysOf(queue, this.shared.store.namespace);
  }
}

function withStoredKeys(tx: StoreTransaction): StoreTransaction {
  return tx.within(KeyPrefix.STORED);
}
