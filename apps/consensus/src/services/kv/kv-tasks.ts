import type { consensusV1, etcdserverpb } from '@synod/messages';
import { type CallContext, CallTask, type ServiceHandlers } from '@synod/rpc';
import { type Demand, KEY_COST_BYTES, type Scheduler } from '@synod/runtime';
import { asStatus } from '../member';

export type KvHandlers = Required<ServiceHandlers<'etcdserverpb.KV'>>;
type Body = Partial<Pick<consensusV1.KvRequest__Output, 'put' | 'range' | 'txn' | 'deleteRange'>>;

/** Weight of a transaction beside its operations. It costs more to decode than a put, and travels to the leader alone if it reads. */
const TXN_BYTES = 8 << 10;
/** Weight of a byte of a value. The writes of all members meet in one log, and reads and lease renewals wait behind them. */
const VALUE_WEIGHT = 4;
const ONE_READ: Demand = { lane: 'read', bytes: KEY_COST_BYTES };
/** The size of a range is unknown until it is read. This weight lets 64 ranges run at a time, each of which may hold a large answer. */
const RANGE: Demand = { lane: 'long', bytes: 512 << 10 };

/** Returns the needs of a request for the scheduler. */
export function demandOf({ put, range, txn, deleteRange }: Body): Demand {
  if (put != null) return { lane: 'write', bytes: KEY_COST_BYTES + VALUE_WEIGHT * put.value.length };
  if (range != null) return range.rangeEnd.length === 0 ? ONE_READ : RANGE;
  if (txn != null) return demandOfTxn(txn);
  return deleteRange == null ? ONE_READ : { lane: 'write', bytes: KEY_COST_BYTES };
}

function demandOfTxn({ success, failure }: etcdserverpb.TxnRequest__Output): Demand {
  const operations = [...success, ...failure];
  return {
    lane: operations.every(({ requestRange }) => requestRange != null) ? 'read' : 'write',
    bytes: operations.reduce(
      (sum, { requestPut }) => sum + KEY_COST_BYTES + VALUE_WEIGHT * (requestPut?.value.length ?? 0),
      TXN_BYTES,
    ),
  };
}

/** Returns the handlers of single calls, which wait for the scheduler before they start. */
export function scheduled(kv: KvHandlers, scheduler: Scheduler): KvHandlers {
  function admit<T>(body: Body, context: CallContext, run: () => Promise<T> | T): Promise<T> {
    return new CallTask(scheduler, context, demandOf(body)).run(run, (error) => asStatus(error) as Error);
  }
  return {
    ...kv,
    Range: (range, context) => admit({ range }, context, () => kv.Range(range, context)),
    Put: (put, context) => admit({ put }, context, () => kv.Put(put, context)),
    DeleteRange: (deleteRange, context) => admit({ deleteRange }, context, () => kv.DeleteRange(deleteRange, context)),
    Txn: (txn, context) => admit({ txn }, context, () => kv.Txn(txn, context)),
  };
}
