import {
  type ClientService,
  type MethodRule,
  ruleOfMethod,
  serviceDefinition,
  type ServiceName,
} from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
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
 * Wraps gRPC handlers so that they admit only the callers of `CLIENT_METHODS`. A call is aborted when its user loses a right that
 * the method or the handler has checked.
 */
export function guardedService<Name extends ClientService>(
  guard: Guard,
  name: Name,
  methods: GuardedMethods<Name>,
): ServiceHandlers<Name> {
  const definitions = serviceDefinition(name) as Record<string, { readonly responseStream: boolean }>;
  const handlers = Object.entries(methods as Record<string, AnyMethod>).map(([method, handle]) => {
    const { callers, isReadOnly } = ruleOfMethod(`/${name}/${method}`) as MethodRule;
    const admit = (context: CallContext) => guard.admit(context, `${name}/${method}`, callers);
    async function answer(request: unknown, context: CallContext): Promise<unknown> {
      const permit = await admit(context);
      if (permit.user === undefined) return handle(request, context, permit);
      if (isReadOnly === true) permit.noteEffect('none');
      return answerWhileAllowed(permit, context, () => handle(request, context, permit));
    }
    async function* stream(request: unknown, context: CallContext): AsyncGenerator<unknown> {
      const permit = await admit(context);
      yield* streamWhileAllowed(permit, context, () => handle(request, context, permit) as AsyncIterable<unknown>);
    }
    return [method, definitions[method]?.responseStream === true ? stream : answer];
  });
  return Object.fromEntries(handlers) as ServiceHandlers<Name>;
}

function answerWhileAllowed(permit: Permit, context: CallContext, handle: () => unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const stopFollowing = permit.follow((refusal) => {
      const error = permit.mayHaveEffect ? cutOff(refusal) : refusal;
      reject(error);
      context.abort(error);
    });
    new Promise((answer) => answer(handle())).finally(stopFollowing).then(resolve, reject);
  });
}

/** The server ends an aborted stream at once, even if its handler is waiting, or its client does not read. */
async function* streamWhileAllowed(
  permit: Permit,
  context: CallContext,
  handle: () => AsyncIterable<unknown>,
): AsyncGenerator<unknown> {
  // A stream that writes says so itself.
  permit.noteEffect('none');
  const stopFollowing = permit.follow((refusal) => context.abort(permit.mayHaveEffect ? cutOff(refusal) : refusal));
  try {
    for await (const response of handle()) {
      if (context.signal.aborted) break;
      yield response;
    }
    context.signal.throwIfAborted();
  } finally {
    stopFollowing();
  }
}

/** A refusal would tell the caller that nothing has happened. */
function cutOff(refusal: SynodError): SynodError {
  return new SynodError('outcome-unknown', `the call was cut off, and may have taken effect: ${refusal.message}`);
}
