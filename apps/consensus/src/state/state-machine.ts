import type { Position, StateMachine } from '@synod/groups';
import type { StoreReader, StoreTransaction } from '@synod/runtime';
import { changeAlarm, refuseAlarmed } from './alarm';
import { applyAuth, type AuthCommand, type TokenEvent } from './auth/auth-commands';
import { type AuthNames, AuthSpace } from './auth/auth-space';
import { Authorities, type Authority } from './auth/authority';
import type { Command } from './command';
import { decodeCommand } from './command-codec';
import { compact, compactStep, trimHistory } from './compaction';
import { deleteRange } from './delete';
import type { KeySpace } from './key-space';
import { KeySpaces } from './key-spaces';
import { checkpointLeases, grantLease, revokeLease } from './lease';
import { put, refusePut } from './put';
import type { DeleteRangeRequest, LeaseId, OperationRequest, PutRequest, Revision, TxnRequest } from './requests';
import type { ApplyResult, Change } from './results';
import { RevisionWriter } from './revision-writer';
import { separate } from './separation';
import { checkState } from './state-check';
import { choosePath, refusePath, runPath } from './txn';

/** Effects of all commands in one store transaction. */
export interface Applied {
  /** Changes of clients' keys, grouped by revision. The revisions are consecutive, except before a change without events. */
  readonly changes: readonly Change[];
  /** Changes to Synod's internal key space. Empty while internal keys still share the client key space. */
  readonly clusterChanges: readonly Change[];
  /** Whether Synod's internal keys have their own key space. They share the client key space until the `separate` command is applied. */
  readonly separated: boolean;
  /** Leases that were granted or revoked, in log order. */
  readonly leases: readonly LeaseChange[];
  readonly checks: readonly StateCheck[];
  /** Tokens that were issued or revoked, in log order. */
  readonly tokens: readonly TokenEvent[];
  /** Whether a command changed `AuthMeta`. */
  readonly authChanged: boolean;
  /** Users and roles that were written or removed. */
  readonly authNames: AuthNames;
}

/** Partial hash of this member's state at a given log position. */
export interface StateCheck {
  readonly position: Position;
  readonly hash: bigint;
}

export type LeaseChange =
  | { readonly kind: 'granted'; readonly id: LeaseId; readonly ttlSeconds: bigint }
  | { readonly kind: 'revoked'; readonly id: LeaseId };

/**
 * Replicated state of the coordination service, with the data model of etcd. Each change creates a new revision. Clients can read and watch
 * past revisions until these are compacted. Source: the API guarantees of etcd v3; for details, etcd's server/etcdserver/apply.
 */
export class EtcdStateMachine implements StateMachine<ApplyResult> {
  readonly keySpaces: KeySpaces;
  readonly authSpace: AuthSpace;
  readonly authorities: Authorities;
  private changes: Change[] = [];
  private clusterChanges: Change[] = [];
  private separated = false;
  private leases: LeaseChange[] = [];
  private checks: StateCheck[] = [];
  private tokens: TokenEvent[] = [];
  private authChanged = false;

  /**
   * Creates the state machine of one group.
   * @param prefix the group's key prefix in the node's store
   * @param applied callback run after each store transaction, before clients receive the results
   * @param loaded callback run at startup and after each snapshot install
   */
  constructor(
    prefix: Buffer,
    private readonly applied: (applied: Applied, store: StoreReader) => void = () => undefined,
    private readonly loaded: () => void = () => undefined,
  ) {
    this.keySpaces = new KeySpaces(prefix);
    this.authSpace = new AuthSpace(prefix);
    this.authorities = new Authorities(this.authSpace, this.keySpaces);
  }

  /** Key space for client data, as opposed to Synod's internal keys. */
  get keySpace(): KeySpace {
    return this.keySpaces.clients;
  }

  apply(transaction: StoreTransaction, bytes: Uint8Array, position: Position): ApplyResult {
    const { authority, command } = decodeCommand(bytes);
    return this.refuse(transaction, authority, command) ?? this.run(transaction, command, position);
  }

  /** Names the index records of the keys that a command uses. Internal keys are few and often written, so they need no prefetch. */
  keysRead(bytes: Uint8Array): Buffer[] {
    const { command } = decodeCommand(bytes);
    if (command.kind !== 'put' && command.kind !== 'delete-range' && command.kind !== 'txn') return [];
    return keysOf(command).map((key) => this.keySpace.latestRowOf(key));
  }

  /** Saves the store's counters. Runs once per store transaction instead of once per command. */
  finish(transaction: StoreTransaction): void {
    this.keySpaces.writeMeta(transaction);
  }

  load(prefix: Buffer): void {
    this.keySpaces.moveTo(prefix);
    this.authSpace.moveTo(prefix);
    this.authorities.forget();
    this.loaded();
  }

  committed(store: StoreReader): void {
    const { changes, clusterChanges, separated, leases, checks, tokens, authChanged } = this;
    this.changes = [];
    this.clusterChanges = [];
    this.separated = false;
    this.leases = [];
    this.checks = [];
    this.tokens = [];
    this.authChanged = false;
    const authNames = this.authSpace.takeWritten();
    this.applied({ changes, clusterChanges, separated, leases, checks, tokens, authChanged, authNames }, store);
  }

  /** Returns an error if an active alarm blocks the command, or if the caller lacks permission for it at this log position. */
  private refuse(transaction: StoreTransaction, authority: Authority, command: Command): ApplyResult | undefined {
    const { alarms, revision } = this.keySpace.meta(transaction);
    const error = refuseAlarmed(alarms, command) ?? this.authorities.refuseCommand(transaction, authority, command);
    return error === undefined ? undefined : { kind: 'refused', revision, error };
  }

  private run(transaction: StoreTransaction, command: Command, position: Position): ApplyResult {
    switch (command.kind) {
      case 'put':
      case 'delete-range':
      case 'txn':
        return this.write(transaction, this.keySpaces.usedBy(transaction, command), (writer) =>
          operate(writer, command),
        );
      case 'lease-revoke':
        return this.recordLease(this.revoke(transaction, command.id), command.id);
      case 'lease-grant':
        return this.recordLease(grantLease(this.keySpaces, transaction, command), command.id);
      case 'compact':
        return compact(this.keySpace, transaction, command.revision);
      case 'raise-revision':
        return this.raiseRevision(transaction, command.revision);
      case 'compact-step':
        return compactStep(this.keySpace, transaction, command.events);
      case 'alarm':
        return changeAlarm(this.keySpace, transaction, command);
      case 'lease-checkpoint':
        return checkpointLeases(this.keySpaces, transaction, command.leases);
      case 'separate':
        return this.separate(transaction);
      case 'check-state': {
        // Write the counters before hashing. Otherwise the hash would depend on the number of commands in this store transaction.
        this.keySpaces.writeMeta(transaction);
        const { revision } = this.keySpace.meta(transaction);
        const checked = checkState(this.keySpace, transaction, command.start, command.entries);
        if (checked === undefined) return { kind: 'state-checked', revision, next: undefined };
        this.checks.push({ position, hash: checked.hash });
        return { kind: 'state-checked', revision, next: checked.next, position };
      }
      default:
        return this.administer(transaction, command);
    }
  }

  private write(
    transaction: StoreTransaction,
    keySpace: KeySpace,
    work: (writer: RevisionWriter) => ApplyResult,
  ): ApplyResult {
    const { clients, cluster } = this.keySpaces;
    const writer = new RevisionWriter(keySpace, transaction, keySpace === clients ? cluster : clients);
    const result = work(writer);
    const change = writer.finish();
    if (change === undefined) return result;
    if (keySpace === clients) this.changes.push(change);
    else {
      this.clusterChanges.push(change);
      trimHistory(keySpace, transaction);
    }
    return result;
  }

  private revoke(transaction: StoreTransaction, id: LeaseId): ApplyResult {
    const [first = this.keySpaces.clients, ...others] = this.keySpaces.withLease(transaction, id);
    const result = this.write(transaction, first, (writer) => revokeLease(writer, id));
    for (const keySpace of others) this.write(transaction, keySpace, (writer) => revokeLease(writer, id));
    return result;
  }

  private raiseRevision(transaction: StoreTransaction, revision: Revision): ApplyResult {
    const meta = this.keySpace.meta(transaction);
    if (revision <= meta.revision) return { kind: 'compacted', revision: meta.revision };
    this.keySpace.setMeta(transaction, { ...meta, revision, compacted: revision });
    this.changes.push({ revision, events: [] });
    return { kind: 'compacted', revision };
  }

  private separate(transaction: StoreTransaction): ApplyResult {
    const { clients } = this.keySpaces;
    if (!this.keySpaces.areSeparate(transaction)) {
      this.write(transaction, clients, (writer) => {
        separate(this.keySpaces, writer);
        return { kind: 'separated', revision: writer.revision };
      });
      clients.setMeta(transaction, { ...clients.meta(transaction), separated: true });
      this.separated = true;
    }
    return { kind: 'separated', revision: clients.meta(transaction).revision };
  }

  private administer(transaction: StoreTransaction, command: AuthCommand): ApplyResult {
    const outcome = applyAuth(this.authSpace, transaction, command);
    const { revision } = this.keySpace.meta(transaction);
    if (outcome.kind === 'refused') return { ...outcome, revision };
    if (outcome.tokens !== undefined) this.tokens.push(outcome.tokens);
    if (outcome.meta !== undefined) {
      this.authorities.forget();
      this.authChanged = true;
    }
    return { kind: 'auth-changed', revision };
  }

  private recordLease(result: ApplyResult, id: LeaseId): ApplyResult {
    if (result.kind === 'lease-granted') this.leases.push({ kind: 'granted', id, ttlSeconds: result.ttlSeconds });
    if (result.kind === 'lease-revoked') this.leases.push({ kind: 'revoked', id });
    return result;
  }
}

/** Returns the keys that a request names. A range counts with its first key. */
function keysOf(request: OperationRequest): Buffer[] {
  if (request.kind !== 'txn') return [request.key];
  return [...request.compare.map(({ key }) => key), ...[...request.success, ...request.failure].flatMap(keysOf)];
}

function operate(writer: RevisionWriter, request: PutRequest | DeleteRangeRequest | TxnRequest): ApplyResult {
  switch (request.kind) {
    case 'put': {
      const error = refusePut(writer, request);
      return error === undefined ? put(writer, request) : { kind: 'refused', revision: writer.revision, error };
    }
    case 'delete-range':
      return deleteRange(writer, request);
    case 'txn': {
      const path = choosePath(writer.keySpace, writer.transaction, request);
      const error = refusePath(writer, path);
      return error === undefined ? runPath(writer, path) : { kind: 'refused', revision: writer.revision, error };
    }
  }
}
