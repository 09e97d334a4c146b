import {
  exceedsEntries,
  type MethodLimits,
  Namespace,
  NAMESPACE_HEADER,
  type MethodRule,
  ruleOfMethod,
} from '@synod/messages';
import { SynodError, tooLarge } from '@synod/runtime';
import type { RpcLimits } from '../limits';
import type { CallContext } from './call-context';

/** Rules that a server applies to the calls of one gRPC method. */
export interface CallPolicy extends MethodLimits, Pick<MethodRule, 'namespace'> {
  /** Full name of the method, `/package.Service/Method`. */
  readonly method: string;
  /** Whether the method is a long-lived stream. Such streams have separate limits, and shutdown ends them without waiting. */
  readonly stream: boolean;
  /**
   * Whether the method is a health check or a reflection call. Such calls are exempt from the general limits, and are accepted even during
   * shutdown.
   */
  readonly exempt: boolean;
}

/** Limits that replace those of a method's row. */
export interface LimitOverrides {
  readonly deadlineMsMax?: number;
  /** Size of a request message. A larger request may have more entries, in proportion. */
  readonly messageBytesMax?: number | undefined;
}

/** Rule of a stream between peers, which has no row. */
const PEER_RULE = {
  namespace: 'refused',
  requestBytesMax: Infinity,
  entriesMax: Infinity,
  deadlineMsMax: Infinity,
} as const;

/** Returns the policy of a method, from its row in `CLIENT_METHODS`. */
export function policyOf(
  method: string,
  shape: 'unary' | 'stream',
  limits: Pick<RpcLimits, 'messageBytesMax'>,
  overrides: LimitOverrides = {},
): CallPolicy {
  const rule = ruleOfMethod(method) ?? PEER_RULE;
  const requestBytesMax = overrides.messageBytesMax ?? Math.min(rule.requestBytesMax, limits.messageBytesMax);
  return {
    ...rule,
    method,
    stream: shape === 'stream',
    exempt: method.startsWith('/grpc.'),
    requestBytesMax,
    entriesMax: Math.ceil(rule.entriesMax * Math.max(1, requestBytesMax / rule.requestBytesMax)),
    // Streams have no time limit, because a watch or a large snapshot may take a long time.
    deadlineMsMax: shape === 'stream' ? Infinity : (overrides.deadlineMsMax ?? rule.deadlineMsMax),
  };
}

/** @throws {SynodError} `invalid-argument` if the call names an invalid namespace, or any namespace that its method would ignore */
export function checkNamespace({ method, namespace }: CallPolicy, context: CallContext): void {
  if (context.metadata(NAMESPACE_HEADER) === undefined) return;
  Namespace.ofCall(context);
  if (namespace !== 'refused') return;
  const hasTwin = /^\/synod\.(storage|txn)\./.test(method);
  const advice = `without it, the call works outside that namespace${hasTwin ? '; synod.store.v1.Store works inside' : ''}`;
  throw new SynodError('invalid-argument', `${method.slice(1)} refuses the header ${NAMESPACE_HEADER}; ${advice}`);
}

/** @throws {SynodError} `invalid-argument` if decoding the request would build too many objects */
export function checkEntries({ method, entriesMax }: CallPolicy, request: Buffer): void {
  if (!exceedsEntries(method, request, entriesMax)) return;
  throw tooLarge(`the lists of the request have over ${entriesMax} entries together; send several smaller requests`);
}
