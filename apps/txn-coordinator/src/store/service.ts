import { type Guard, guardedService, type GuardedMethods, type Permit } from '@synod/access';
import { CLIENT_METHODS, Namespace, serviceDefinition, type ServiceTypes } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { originOfCall } from '@synod/runtime';
import { deleteRecords, updateRecords } from './bulk';
import { declareCollection, dropRule, listCollections } from './collections';
import { explaining } from './errors';
import { execute } from './execute';
import type { StoreHost } from './host';
import { listKeys } from './keys';
import { locate } from './locate';
import { acknowledgeStep, configureQueue, enqueueStep, extend, failStep, getQueue, getResult, take } from './messages';
import { parsedBytesOf } from './parsed-size';
import { type Plan, required, type Step, type StreamPlan } from './plan';
import { countRecords, liveCount, liveRecords, queryRecords } from './queries';
import { getRecord, writeRecordStep } from './records';
import { encodeAnswer, type Method, Once } from './request-ids';
import { CallRights } from './rights';
import { aggregateRecords, reportRecords } from './totals';

export const STORE_SERVICE = 'synod.store.v1.Store';

type Methods = ServiceTypes[typeof STORE_SERVICE];
type Planner<Request, Response> = (request: Request, rights: CallRights, once: Once<Response>) => Plan<Response>;
type StreamPlanner<Request, Message> = (request: Request, rights: CallRights) => StreamPlan<Message>;

const PLANNERS: {
  readonly [Name in keyof Methods]: Methods[Name]['shape'] extends 'unary'
    ? Planner<Methods[Name]['request']['output'], Methods[Name]['response']['input']>
    : StreamPlanner<Methods[Name]['request']['output'], Methods[Name]['response']['input']>;
} = {
  Execute: execute,
  ListKeys: listKeys,
  DeclareCollection: declareCollection,
  ListCollections: listCollections,
  DropRule: dropRule,
  WriteRecord: ({ write }, rights, once) =>
    single(writeRecordStep(required(write, 'write'), rights), once, (written) => ({ written })),
  GetRecord: getRecord,
  QueryRecords: queryRecords,
  CountRecords: countRecords,
  AggregateRecords: aggregateRecords,
  ReportRecords: reportRecords,
  LiveRecords: liveRecords,
  LiveCount: liveCount,
  UpdateRecords: updateRecords,
  DeleteRecords: deleteRecords,
  Enqueue: ({ message }, rights, once) =>
    single(enqueueStep(required(message, 'message'), rights), once, (enqueued) => ({ enqueued })),
  Take: take,
  Extend: extend,
  Acknowledge: (request, rights, once) => single(acknowledgeStep(request, rights), once, (answer) => answer),
  Fail: (request, rights, once) => single(failStep(request, rights), once, (answer) => answer),
  GetResult: getResult,
  ConfigureQueue: configureQueue,
  GetQueue: getQueue,
  Locate: locate,
};

/** Returns the handlers of the service `Store`. */
export function storeService(host: StoreHost, guard: Guard): ServiceHandlers<typeof STORE_SERVICE> {
  const definitions: Record<
    string,
    Method<object> & { responseStream: boolean; requestSerialize(request: object): Buffer }
  > = serviceDefinition(STORE_SERVICE);
  const methods = Object.entries(definitions).map(([name, method]) => {
    const planner: unknown = PLANNERS[name as keyof Methods];
    const waits = CLIENT_METHODS[STORE_SERVICE][name as keyof Methods].isCountedApart === true;
    const demandOf = (request: object, context: CallContext) => ({
      bytes: method.requestSerialize(request).length + parsedBytesOf(request),
      waits,
      origin: originOfCall(context),
    });
    async function answerTo(request: object, context: CallContext, permit: Permit): Promise<object> {
      const rights = new CallRights(permit, Namespace.ofCall(context));
      const demand = demandOf(request, context);
      const plan = explaining(planner as Planner<object, object>)(request, rights, new Once(method, request, rights));
      const answer = await host.run(plan, rights, demand, context);
      encodeAnswer(method, answer);
      return answer;
    }
    function streamTo(request: object, context: CallContext, permit: Permit): AsyncIterable<object> {
      const rights = new CallRights(permit, Namespace.ofCall(context));
      const demand = demandOf(request, context);
      const plan = explaining(planner as StreamPlanner<object, object>)(request, rights);
      return host.stream(plan, rights, demand, context);
    }
    return [name, method.responseStream ? streamTo : answerTo];
  });
  return guardedService(guard, STORE_SERVICE, Object.fromEntries(methods) as GuardedMethods<typeof STORE_SERVICE>);
}

/** Plans a call that consists of one write. Without a request id, the SDK may commit it in a cheaper way than by a transaction. */
function single<Result, Response extends object>(
  step: Step<Result> & { readonly runAlone?: Plan<Result> | undefined },
  once: Once<Response>,
  answerOf: (result: Result) => Response,
): Plan<Response> {
  const { runAlone } = step;
  if (runAlone !== undefined && !once.hasId) return async (call) => answerOf(await runAlone(call));
  return (call) => once.commit(call, async (tx) => answerOf(await step.run(tx, call)));
}
