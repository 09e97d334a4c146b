import { Namespace } from '@synod/messages';
import { invariant } from '@synod/invariant';
import type { Caller } from '../auth/caller';
import type { Gatekeeper } from '../auth/gatekeeper';
import type { LeaderAccess, Waiter } from './leader-access';
import type { ReadGate } from './read-gate';
import type { Alarms } from '../alarms/alarms';
import type { MemberRoom } from '../alarms/member-room';
import type { Quota } from '../alarms/quota';
import { addsData } from '../state/alarm';
import { isSecure, MEMBER, NOBODY, type Authority } from '../state/auth/authority';
import type { Command } from '../state/command';
import { encodeCommand } from '../state/command-codec';
import { EtcdError } from '../state/errors';
import type { RequestLimits } from '../state/request-check';
import type { ApplyResult } from '../state/results';
import type { OperationRequest } from '../state/requests';

/** Maximum number of attempts to propose a command. A command is retried if users or roles change while it is in progress. */
const ATTEMPTS_MAX = 8;

/** Dependencies of `Proposals`. */
export interface Proposer {
  readonly access: LeaderAccess;
  readonly gate: ReadGate;
  readonly gatekeeper: Gatekeeper;
  readonly limits: RequestLimits;
  readonly alarms: Alarms;
  /** Storage quota of this member; undefined if storage is not measured. */
  readonly quota: Quota | undefined;
  readonly room: MemberRoom;
  /** Returns the names of the namespaces that are being dropped. */
  readonly fenced?: (() => readonly string[]) | undefined;
}

/** Proposes client and service commands, tagged with the caller's identity. Rejects them if storage space is insufficient. */
export class Proposals {
  constructor(private readonly proposer: Proposer) {}

  /**
   * Proposes a command and waits for its result.
   * @throws {EtcdError} the reason, if the command was not proposed or if its outcome is unknown
   */
  propose(command: Command, caller: Caller): Promise<ApplyResult> {
    if (this.proposer.gatekeeper.secure && caller !== 'service') return this.proposeSecurely(command, caller);
    return this.isNamed(caller) ? this.proposeNamed(command, caller) : this.proposeAs(NOBODY, command);
  }

  /**
   * Proposes a command like `propose`, but reports the outcome to `waiter`.
   * @throws {EtcdError} if the command is rejected at once; `waiter` is then not called
   */
  submit(command: Command, caller: Caller, waiter: Waiter): void {
    if (!this.isNamed(caller)) return this.proposer.access.submit(this.encodeAdmitted(command, NOBODY), waiter);
    this.propose(command, caller).then(
      (result) => waiter.resolve(result),
      (error: unknown) => waiter.reject(error),
    );
  }

  /**
   * Checks that a write fits in the available space, before it is appended to the log.
   * @throws {EtcdError} `no-space`
   */
  admit(bytes: number): void {
    const { alarms, quota, room } = this.proposer;
    // Let the request pass while the CORRUPT alarm is raised. The state machine rejects it with the error for corruption, which is more
    // serious than missing space. An absent member has stale alarms, and leaves the decision to the state machines of the others.
    if (alarms.isRaised('corrupt') || room.isAbsent) return;
    if (alarms.isRaised('no-space')) throw new EtcdError('no-space');
    quota?.admit(bytes);
  }

  /** Reports whether the caller's identity is stored in the log together with its commands. */
  private isNamed(caller: Caller): boolean {
    return this.proposer.gatekeeper.enabled || caller === 'service';
  }

  private async proposeNamed(command: Command, caller: Caller): Promise<ApplyResult> {
    const { gatekeeper } = this.proposer;
    const authority = gatekeeper.enabled ? await gatekeeper.authorityOf(caller) : NOBODY;
    const result = await (caller === 'service'
      ? this.proposer.access.proposePatiently(this.encodeAdmitted(command, authority))
      : this.proposeAs(authority, command));
    const unnamed = authority.kind === 'nobody' && result.kind === 'refused' && result.error === 'user-empty';
    // This member did not know yet that authentication is enabled, so it proposed the service's command without an identity. The command
    // was rejected. Propose it again with the identity of a member.
    return unnamed && caller === 'service' ? this.proposeAs(MEMBER, command) : result;
  }

  /**
   * Proposes a remote caller's command together with the caller's identity. Invariant `secure-is-never-open`: the caller's permissions are
   * always checked when the command is applied.
   */
  private async proposeSecurely(command: Command, caller: Caller): Promise<ApplyResult> {
    const { gatekeeper, gate } = this.proposer;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const authority = await gatekeeper.authorityOf(caller);
      invariant(isSecure(authority), 'secure-is-never-open');
      // The early check keeps callers without permission from filling the log. It is stricter than the one at apply; see `Authority`.
      await gatekeeper.confirm(authority, (authorities, store, who) => authorities.refuseCommand(store, who, command));
      const result = await this.proposeAs(authority, command);
      // A client with a certificate cannot sign in again after a change of users, so the member repeats the refused command.
      if (result.kind !== 'refused' || result.error !== 'auth-old-revision') return result;
      await gate.pass();
    }
    throw new EtcdError('too-many-requests');
  }

  private proposeAs(authority: Authority, command: Command): Promise<ApplyResult> {
    return this.proposer.access.propose(this.encodeAdmitted(command, authority));
  }

  /** Checks the size of a command, the fences and the free space, and encodes the command. @throws {EtcdError} the reason */
  private encodeAdmitted(command: Command, authority: Authority): Buffer {
    const encoded = encodeCommand(command, authority);
    if (encoded.length > this.proposer.limits.requestBytesMax) throw new EtcdError('request-too-large');
    if ((command.kind !== 'put' && command.kind !== 'txn') || !addsData(command)) return encoded;
    const fenced = this.proposer.fenced?.() ?? [];
    const { room } = this.proposer;
    // An absent member cannot know which namespaces are being dropped.
    if (room.isAbsent && putsInto(command, (name) => name !== '')) room.checkPresent();
    if (fenced.length > 0 && putsInto(command, (name) => fenced.includes(name)))
      throw new EtcdError('namespace-dropping');
    this.admit(encoded.length);
    return encoded;
  }
}

function putsInto(operation: OperationRequest, matches: (namespace: string) => boolean): boolean {
  if (operation.kind === 'put') return matches(Namespace.ofKey(operation.key, 'coordination').name);
  if (operation.kind !== 'txn') return false;
  return [...operation.success, ...operation.failure].some((inner) => putsInto(inner, matches));
}
