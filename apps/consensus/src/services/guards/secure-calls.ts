import { type Audience, type ClientService, type MethodRule, ruleOfMethod } from '@synod/messages';
import { type CallContext, failureOf, type ServiceHandlers } from '@synod/rpc';
import type { Identify, LogFields } from '@synod/runtime';
import type { AccessCheck } from '../../auth/gatekeeper';
import { rightsOf } from '../../cluster/resolve-user';
import { type AuditEntry, nameOf, type Security } from '../../auth/security';
import type { CoordinationHost } from '../../coordination-host';
import { type Authority, NOBODY } from '../../state/auth/authority';
import { ETCD_ERRORS, EtcdError } from '../../state/errors';
import { auditDetails } from './audited-methods';
import { callerOf } from './caller-of';
import { intercepted, type Interception } from './interception';
import { asStatus } from '../member';

/**
 * Wraps a service's handlers for a secure cluster. The wrapper checks that the caller may use the method. It logs denied calls and writes
 * changes to the audit log. Permissions for keys and leases are still checked by the handlers.
 */
export function secured<Name extends ClientService, Handlers extends ServiceHandlers<Name>>(
  name: Name,
  handlers: Handlers,
  host: CoordinationHost,
  security: Security,
): Handlers {
  return intercepted<Name, Handlers>(name, handlers, (method) => {
    const audiences = audiencesOf(name, method);
    return (request, context) =>
      new SecureCall(host, security, { method, audiences, context, audited: auditDetails(name, method, request) });
  });
}

/** Returns a check that rejects unauthenticated callers before their requests are decoded. */
export function identifying({ gatekeeper }: CoordinationHost, { refusals }: Security): Identify {
  return async (caller) => {
    const { token, node, peer } = caller;
    try {
      await gatekeeper.authorityOf({ identity: 'client', token, node, certified: () => caller, peer: () => peer });
    } catch (error) {
      if (error instanceof EtcdError && error.status === 'UNAUTHENTICATED') {
        refusals.note('unauthenticated', { peer, reason: error.message });
      }
      throw asStatus(error);
    }
  };
}

/** Returns the kinds of caller that may use a method; undefined if the method needs no authentication. */
function audiencesOf(service: ClientService, method: string): readonly Audience[] | undefined {
  const { callers } = ruleOfMethod(`/${service}/${method}`) as MethodRule;
  return callers.includes('stranger') ? undefined : callers;
}

/** Returns a check that passes if the caller belongs to one of the given classes of callers. */
function belongsTo(audiences: readonly string[]): AccessCheck {
  return (authorities, store, authority) => {
    if (audiences.includes(authority.kind === 'node' ? authority.role : authority.kind)) return undefined;
    if (authority.kind !== 'user') return 'permission-denied';
    const { root, rights } = rightsOf(authorities, store, authority.name);
    if (audiences.includes('administrator') && root) return undefined;
    if (audiences.includes('operator') && (root || rights.some(({ kind }) => kind === 'operate'))) return undefined;
    return 'permission-denied';
  };
}

interface Call {
  readonly method: string;
  readonly audiences: readonly Audience[] | undefined;
  readonly context: CallContext;
  /** Fields for the audit log; undefined if the call is not audited. */
  readonly audited: LogFields | undefined;
}

class SecureCall implements Interception {
  private authority: Authority = NOBODY;
  private admitted = false;

  constructor(
    private readonly host: CoordinationHost,
    private readonly security: Security,
    private readonly call: Call,
  ) {}

  async before(): Promise<void> {
    const { gatekeeper } = this.host;
    const { method, audiences, context, audited } = this.call;
    if (audiences === undefined) return;
    try {
      this.authority = await gatekeeper.authorityOf(callerOf(context));
      if (this.authority.kind === 'user') context.user = this.authority.name;
      // Changes of members are not checked again in the log, so a lagging member must not rely on a role that was just revoked. A snapshot
      // must stay possible without a majority.
      if (audited !== undefined && method !== 'Snapshot') await this.host.readBarrier();
      // Only administrators and operators get as far as the audit log, which has no rate limit.
      const privileged = audiences.includes('operator') ? ['operator'] : ['administrator'];
      await gatekeeper.confirm(this.authority, belongsTo(audited === undefined ? audiences : privileged));
    } catch (error) {
      throw asStatus(error);
    }
    this.admitted = true;
    this.audit('requested');
  }

  succeeded(): void {
    this.audit('done');
  }

  failed(error: unknown): void {
    const { context, audiences } = this.call;
    const { kind = 'outcome-unknown', details: reason = 'internal error' } =
      failureOf(error, { idempotent: false }) ?? {};
    if (this.admitted) this.audit(kind === 'outcome-unknown' ? 'unknown' : 'failed', { reason });
    // A failed login names no user, because people type passwords into that field by mistake.
    const failedLogin =
      audiences === undefined && (kind === 'overloaded' || reason.endsWith(ETCD_ERRORS['auth-failed'][1]));
    if (!failedLogin && kind !== 'unauthenticated' && kind !== 'permission-denied') return;
    const { method, peer } = context;
    this.security.refusals.note(failedLogin ? 'login' : kind, { method, peer, by: nameOf(this.authority), reason });
  }

  private audit(outcome: AuditEntry['outcome'], more: LogFields = {}): void {
    const { method: action, context, audited } = this.call;
    if (audited === undefined) return;
    const { peer, traceId } = context;
    this.security.audit.record({ action, by: nameOf(this.authority), outcome }, { ...audited, ...more, peer, traceId });
  }
}
