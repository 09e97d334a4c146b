import {
  type ClientService,
  type MethodRule,
  ruleOfMethod,
  serviceDefinition,
  type ServiceName,
} from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import type { Guard } from './guard';
import type { Permit } from './permit';

type Guarded<Handler> = Handler extends (request: infer Request, context: CallContext) => infer Response
  ? (request: Request, context: CallContext, permit: Permit) => Response
  : never;

/**
 * Handlers of a service that take the caller's permit. Bidirectional streams are not listed, because their handlers call `Guard.admit` for
 * each message.
 */
export type GuardedMethods<Name extends ServiceName> = {
  readonly [Method in keyof ServiceHandlers<Name>]?: Guarded<NonNullable<ServiceHandlers<Name>[Method]>>;
};

type AnyMethod = Guarded<(request: unknown, context: CallContext) => unknown>;

/**
 * Wraps gRPC handlers so that they admit only the callers of `CLIENT_METHODS`. A response stream repeats the check before each
 * response, so the stream ends when its user is removed.
 */
export function guardedService<Name extends ClientService>(
  guard: Guard,
  name: Name,
  methods: GuardedMethods<Name>,
): ServiceHandlers<Name> {
  const definitions = serviceDefinition(name) as Record<string, { readonly responseStream: boolean }>;
  const handlers = Object.entries(methods as Record<string, AnyMethod>).map(([method, handle]) => {
    const { callers } = ruleOfMethod(`/${name}/${method}`) as MethodRule;
    const admit = (context: CallContext) => guard.admit(context, `${name}/${method}`, callers);
    const answer = async (request: unknown, context: CallContext) => handle(request, context, await admit(context));
    async function* stream(request: unknown, context: CallContext): AsyncGenerator<unknown> {
      for await (const response of (await answer(request, context)) as AsyncIterable<unknown>) {
        await admit(context);
        yield response;
      }
    }
    return [method, definitions[method]?.responseStream === true ? stream : answer];
  });
  return Object.fromEntries(handlers) as ServiceHandlers<Name>;
}
