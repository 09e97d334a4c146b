import type { mapreduceV1 } from '@synod/messages';
import { FORMATS } from '@synod/runtime';

/** Version that the worker announces in its Hello. */
export const PROTOCOL_VERSION = FORMATS.workerSession;

/** Message from a worker to the master, as defined in protos/synod/mapreduce/v1/master.proto. */
export type WorkerMessage = mapreduceV1.WorkerMessage;
/** Message from the master to a worker. */
export type MasterMessage = mapreduceV1.MasterMessage__Output;
