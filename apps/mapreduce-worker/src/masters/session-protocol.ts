import { type mapreduceV1, messageCodec } from '@synod/messages';
import { FORMATS, type Protocol } from '@synod/runtime';

/** Version that the worker announces in its Hello. */
export const PROTOCOL_VERSION = FORMATS.workerSession;

/** Message from a worker to the master, as defined in protos/synod/mapreduce/v1/master.proto. */
export type WorkerMessage = mapreduceV1.WorkerMessage;
/** Message from the master to a worker. */
export type MasterMessage = mapreduceV1.MasterMessage__Output;

/** Returns the name and codecs of the protocol between a worker and the master. */
export function workerSessionProtocol(): Protocol<WorkerMessage, MasterMessage> {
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
