import { type Guard, guardedService, type GuardedMethods } from '@synod/access';
import { CLIENT_METHODS, Namespace, serviceDefinition, type ServiceTypes } from '@synod/messages';
import type { ServiceHandlers } from '@synod/rpc';
import { originOfCall } from '@synod/runtime';
import { declareCollection, dropRule, listCollections } from './collections';
import { explaining } from './errors';
import { execute } from './execute';
import type { StoreHost } from './host';
import { listKeys } from './keys';
import { locate } from './locate';
import { acknowledgeStep, configureQueue, enqueueStep, extend, failStep, getQueue, getResult, take } from './messages';
import { parsedBytesOf } from './parsed-size';
import { type Plan, required, type Step } from './plan';
import { countRecords, getRecord, queryRecords, writeRecordStep } from './records';
import { encodeAnswer, type Method, Once } from './request-ids';
import { CallRights } from './rights';
import { aggregateRecords, reportRecords } from './totals';

export const STORE_SERVICE = 'synod.store.v1.Store';

type Methods = ServiceTypes[typeof STORE_SERVICE];
type Planner<Request, Response> = (request: Request, rights: CallRights, once: Once<Response>) => Plan<Response>;

const PLANNERS: {
  readonly [Name in keyof Methods]: Planner<Methods[Name]['request']['output'], Methods[Name]['response']['input']>;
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
  const definitions: Record<string, Method<object> & { requestSerialize(request: object): Buffer }> =
    serviceDefinition(STORE_SERVICE);
  const methods = Object.entries(definitions).map(([name, method]) => {
    const planOf = explaining(PLANNERS[name as keyof Methods] as unknown as Planner<object, object>);
    const waits = CLIENT_METHODS[STORE_SERVICE][name as keyof Methods].isCountedApart === true;
    const guarded: GuardedMethods<typeof STORE_SERVICE>['Execute'] = async (request, context, permit) => {
      const rights = new CallRights(permit, Namespace.ofCall(context));
      const demand = {
        bytes: method.requestSerialize(request).length + parsedBytesOf(request),
        waits,
        origin: originOfCall(context),
      };
      const plan = planOf(request, rights, new Once(method, request, rights));
      const answer = await host.run(plan, rights, demand, context);
      encodeAnswer(method, answer);
      return answer;
    };
    return [name, guarded];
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
