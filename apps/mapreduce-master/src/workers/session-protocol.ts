import type { mapreduceV1 } from '@synod/messages';
import { FORMATS } from '@synod/runtime';

/** Version that a worker must announce in its Hello. */
export const PROTOCOL_VERSION = FORMATS.workerSession;

/** Message from a worker, as defined in protos/synod/mapreduce/v1/master.proto. */
export type WorkerMessage = mapreduceV1.WorkerMessage__Output;
/** Message from the master to a worker. */
export type MasterMessage = mapreduceV1.MasterMessage;
