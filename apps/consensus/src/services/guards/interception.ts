import { serviceDefinition, type ServiceName } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';

/** Hooks that run before and after a call's handler. */
export interface Interception {
  /** Runs before the handler. If the returned promise rejects, the call is refused. */
  before(): Promise<void>;
  succeeded?(): void;
  /** Receives any error thrown by the `before` hook or by the call's handler. */
  failed?(error: unknown): void;
}

type Interceptor = (request: unknown, context: CallContext) => Interception;

/** Handler of any gRPC method. */
type AnyHandler = (...args: [...unknown[], CallContext]) => unknown;

/**
 * Wraps the handlers of a service.
 * @param interceptorOf returns undefined to leave a method as it is
 */
export function intercepted<Name extends ServiceName, Handlers extends ServiceHandlers<Name>>(
  name: Name,
  handlers: Handlers,
  interceptorOf: (method: string) => Interceptor | undefined,
): Handlers {
  const methods = serviceDefinition(name) as Readonly<
    Record<string, { responseStream: boolean; requestStream: boolean }>
  >;
  return Object.fromEntries(
    Object.entries(handlers as unknown as Readonly<Record<string, AnyHandler>>).map(([method, handler]) => {
      const interceptor = interceptorOf(method);
      if (interceptor === undefined) return [method, handler];
      const { responseStream = false, requestStream = false } = methods[method] ?? {};
      return [method, (responseStream && !requestStream ? aroundStream : aroundCall)(handler, interceptor)];
    }),
  ) as unknown as Handlers;
}

function aroundCall(handler: AnyHandler, interceptor: Interceptor): AnyHandler {
  return async (...args) => {
    const steps = interceptor(args[0], args.at(-1) as CallContext);
    try {
      await steps.before();
      const response = await handler(...args);
      steps.succeeded?.();
      return response;
    } catch (error) {
      steps.failed?.(error);
      throw error;
    }
  };
}

function aroundStream(handler: AnyHandler, interceptor: Interceptor): AnyHandler {
  return async function* (...args) {
    const steps = interceptor(args[0], args.at(-1) as CallContext);
    try {
      await steps.before();
      yield* handler(...args) as AsyncIterable<unknown>;
      steps.succeeded?.();
    } catch (error) {
      steps.failed?.(error);
      throw error;
    }
  };
}
