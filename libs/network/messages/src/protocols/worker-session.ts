import type { Protocol } from '@synod/runtime';
import type { mapreduceV1 } from '../gen/types';
import { messageCodec } from '../protobuf/message-codec';

/** Returns the name and codecs of the protocol between a worker and the master. */
export function workerSessionProtocol(): Protocol<mapreduceV1.WorkerMessage, mapreduceV1.MasterMessage__Output> &
  Protocol<mapreduceV1.WorkerMessage__Output, mapreduceV1.MasterMessage> {
  const up = messageCodec('synod.mapreduce.v1.WorkerSessionRequest');
  const down = messageCodec('synod.mapreduce.v1.WorkerSessionResponse');
  return {
    name: '/synod.mapreduce.v1.Master/WorkerSession',
    up: {
      encode: (messages) => up.encode({ messages: [...messages] }),
      decode: (bytes) => up.decode(bytes).messages,
    },
    down: {
      encode: (messages) => down.encode({ messages: [...messages] }),
      decode: (bytes) => down.decode(bytes).messages,
    },
  };
}
