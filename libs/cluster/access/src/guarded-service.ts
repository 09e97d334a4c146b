import { serviceDefinition, type ServiceName } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import type { Guard } from './guard';
import type { Permit } from './permit';
import type { Audience } from './principal';

type Guarded<Handler> = Handler extends (request: infer Request, context: CallContext) => infer Response
  ? {
      readonly admits: readonly Audience[];
      readonly handle: (request: Request, context: CallContext, permit: Permit) => Response;
    }
  : never;

/**
 * Methods of a service, each with its allowed callers. Bidirectional streams are not listed, because their handlers call `Guard.admit` for
 * each message.
 */
export type GuardedMethods<Name extends ServiceName> = {
  readonly [Method in keyof ServiceHandlers<Name>]?: Guarded<NonNullable<ServiceHandlers<Name>[Method]>>;
};

type AnyMethod = Guarded<(request: unknown, context: CallContext) => unknown>;

/**
 * Wraps gRPC handlers with access checks. Every method must list its allowed callers. A response stream repeats the check before each
 * response, so the stream ends when its user is removed.
 */
export function guardedService<Name extends ServiceName>(
  guard: Guard,
  name: Name,
  methods: GuardedMethods<Name>,
): ServiceHandlers<Name> {
  const definitions = serviceDefinition(name) as Record<string, { readonly responseStream: boolean }>;
  const handlers = Object.entries(methods as Record<string, AnyMethod>).map(([method, { admits, handle }]) => {
    const admit = (context: CallContext) => guard.admit(context, `${name}/${method}`, admits);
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
