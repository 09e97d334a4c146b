import type { consensusV1, etcdserverpb } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { type Demand, KEY_COST_BYTES, type Lane, type Scheduler, type Task, type Work } from '@synod/runtime';
import { asStatus } from '../member';

export type KvHandlers = Required<ServiceHandlers<'etcdserverpb.KV'>>;
type Body = Partial<Pick<consensusV1.KvRequest__Output, 'put' | 'range' | 'txn' | 'deleteRange'>>;

/** Longest wait of a request in a queue. It is long, because most etcd clients do not repeat a refused request. */
const PATIENCE_US_MAX = 7_000_000;
/** Weight of a transaction beside its operations. Unlike puts, transactions travel to the leader one by one. */
const TXN_BYTES = 8 << 10;
const ONE_READ: Demand = { lane: 'read', bytes: KEY_COST_BYTES };
/** The size of a range is unknown until it is read. This weight lets 64 ranges run at a time, each of which may hold a large answer. */
const RANGE: Demand = { lane: 'long', bytes: 512 << 10 };

/** Returns the needs of a request for the scheduler. */
export function demandOf({ put, range, txn, deleteRange }: Body): Demand {
  if (put != null) return { lane: 'write', bytes: KEY_COST_BYTES + put.value.length };
  if (range != null) return range.rangeEnd.length === 0 ? ONE_READ : RANGE;
  if (txn != null) return demandOfTxn(txn);
  return deleteRange == null ? ONE_READ : { lane: 'write', bytes: KEY_COST_BYTES };
}

function demandOfTxn({ success, failure }: etcdserverpb.TxnRequest__Output): Demand {
  const operations = [...success, ...failure];
  return {
    lane: operations.every(({ requestRange }) => requestRange != null) ? 'read' : 'write',
    bytes: operations.reduce(
      (sum, { requestPut }) => sum + KEY_COST_BYTES + (requestPut?.value.length ?? 0),
      TXN_BYTES,
    ),
  };
}

/** Returns the longest wait in a queue for a request with a time limit. */
export function patienceOf(timeoutMs: number): number {
  return Math.min(PATIENCE_US_MAX, (timeoutMs * 1_000) / 3);
}

/** Work on behalf of one gRPC call. */
export class CallTask implements Task, Work {
  readonly lane: Lane;
  readonly bytes: number;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly context: CallContext,
    demand = ONE_READ,
  ) {
    this.lane = demand.lane;
    this.bytes = demand.bytes;
  }

  get flow(): string {
    return this.context.peer;
  }

  get patienceUs(): number {
    return patienceOf(this.context.remainingMs);
  }

  isAbandoned(): boolean {
    return this.context.aborted;
  }

  slice(lane?: Lane): Promise<void> | undefined {
    return this.scheduler.slice(this, lane);
  }
}

/** Returns the handlers of single calls, which wait for the scheduler before they start. */
export function scheduled(kv: KvHandlers, scheduler: Scheduler): KvHandlers {
  function admit<T>(body: Body, context: CallContext, run: () => Promise<T> | T): Promise<T> {
    const task = new CallTask(scheduler, context, demandOf(body));
    const running = async (): Promise<T> => {
      try {
        return await run();
      } finally {
        scheduler.finish(task);
      }
    };
    return new Promise((resolve, reject) =>
      scheduler.admit(task, { start: () => resolve(running()), refuse: (error) => reject(asStatus(error)) }),
    );
  }
  return {
    ...kv,
    Range: (range, context) => admit({ range }, context, () => kv.Range(range, context)),
    Put: (put, context) => admit({ put }, context, () => kv.Put(put, context)),
    DeleteRange: (deleteRange, context) => admit({ deleteRange }, context, () => kv.DeleteRange(deleteRange, context)),
    Txn: (txn, context) => admit({ txn }, context, () => kv.Txn(txn, context)),
  };
}
