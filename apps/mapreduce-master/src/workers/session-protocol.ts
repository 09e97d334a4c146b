import { type mapreduceV1, messageCodec } from '@synod/messages';
import { FORMATS, type Protocol } from '@synod/runtime';

/** Version that a worker must announce in its Hello. */
export const PROTOCOL_VERSION = FORMATS.workerSession;

/** Message from a worker, as defined in protos/synod/mapreduce/v1/master.proto. */
export type WorkerMessage = mapreduceV1.WorkerMessage__Output;
/** Message from the master to a worker. */
export type MasterMessage = mapreduceV1.MasterMessage;

/** Returns the master's codecs for the worker session protocol. */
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
