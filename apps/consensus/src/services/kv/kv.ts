import { CallTask, type ServiceHandlers } from '@synod/rpc';
import type { PutResult } from '../../state/results';
import { callerOf } from '../guards/caller-of';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn, isSerializable } from '../wire/decode';
import { encodeDeleteRange, encodePut, encodeRange, encodeRangeInSlices, encodeTxn } from '../wire/encode';
import type { ServedMember } from '../member';

const RANGE_METHOD = '/etcdserverpb.KV/Range';

/** Returns the handlers of the gRPC service `KV`, which reads and writes keys. The stream in `kv-stream.ts` uses the same handlers. */
export function kvService(member: ServedMember): Required<ServiceHandlers<'etcdserverpb.KV'>> {
  const { header, host } = member;
  const { scheduler } = member.node.ports;
  const putResponse = (result: PutResult) => encodePut(result, header);
  return {
    Range: (request, context) =>
      member.answer(context, async () => {
        const work = new CallTask(scheduler, context);
        const result = await host.range(decodeRange(request), request.serializable, callerOf(context), work);
        // On a stream, the response is a part of another message.
        return context.method === RANGE_METHOD && result.entries.length > 1
          ? encodeRangeInSlices(result, header, work)
          : encodeRange(result, header);
      }),
    Put: (request, context) =>
      member.answer(context, () => host.put(decodePut(request), callerOf(context)), putResponse),
    DeleteRange: (request, context) =>
      member.answer(context, async () =>
        encodeDeleteRange(await host.deleteRange(decodeDeleteRange(request), callerOf(context)), header),
      ),
    Txn: (request, context) =>
      member.answer(context, async () =>
        encodeTxn(
          await host.txn(
            decodeTxn(request),
            callerOf(context),
            isSerializable(request),
            new CallTask(scheduler, context),
          ),
          header,
        ),
      ),
    Compact: ({ revision, physical }, context) =>
      member.answer(context, async () => ({
        header: header(await host.compact(BigInt(revision), physical, callerOf(context))),
      })),
  };
}
