import type { CoordinationChange, CoordinationRecord } from '@synod/metadata';
import type { Manifest, SavedCut } from './manifest';

/** State of the coordination service at the moment of a restore. */
export interface CoordinationMoment {
  /** Revision of the clients' keys at the moment. */
  readonly revision: bigint;
  /** Highest revision that the place knows, also from later moments. */
  readonly highestRevision: bigint;
  /** Kinds in which the moment may differ from the snapshot. Roles count as users. */
  readonly changedKinds: readonly ('keys' | 'users')[];
  /**
   * Yields the state: authentication, roles, users, the keys in the order of their last changes with each lease before its first key,
   * and at last the settings and quotas.
   * @param ofSnapshot returns the records of the full backup's snapshot
   */
  records(ofSnapshot: () => AsyncIterable<CoordinationRecord>): AsyncGenerator<CoordinationRecord>;
}

type KeyChange = Extract<CoordinationChange, { kind: 'key' }>;
type Group = 'authentication' | 'role' | 'user' | 'settings' | 'quota';

/** Returns the state at a full backup; undefined if an earlier release has saved it, or if it has the store alone. */
export function savedCoordination({ cut }: Manifest): CoordinationMoment | undefined {
  return cut && new ChangedState(cut);
}

/** Differences from a snapshot. It keeps the last value of each changed key in memory, and nothing of a key that came and went. */
export class ChangedState implements CoordinationMoment {
  revision: bigint;
  highestRevision: bigint;
  /** Changed keys in the order of their last changes. */
  private readonly keys = new Map<string, { readonly isNew: boolean; readonly change: KeyChange | undefined }>();
  /** Changed records of the other kinds, by name. Undefined stands for a removal. */
  private others = noOthers();
  /** Whether a leap has listed all users and roles, so that those of the snapshot no longer count. */
  private hasLeapt = false;

  constructor({ position, limits }: SavedCut) {
    this.revision = BigInt(position.revision);
    this.highestRevision = this.revision;
    for (const limit of limits) this.apply(limit);
  }

  get changedKinds(): ('keys' | 'users')[] {
    const haveUsersChanged = this.hasLeapt || this.others.user.size + this.others.role.size > 0;
    return [...(this.keys.size > 0 ? (['keys'] as const) : []), ...(haveUsersChanged ? (['users'] as const) : [])];
  }

  apply(change: CoordinationChange): void {
    switch (change.kind) {
      case 'key':
        return this.changeKey(change.key, change);
      case 'removed':
        if (change.of === 'key') return this.changeKey(change.name, undefined);
        this.others[change.of].set(change.name, undefined);
        return;
      case 'role':
      case 'user':
        this.others[change.kind].set(change.name, change);
        return;
      case 'quota':
        this.others.quota.set(change.namespace, change);
        return;
      case 'authentication':
      case 'settings':
        this.others[change.kind].set('', change);
        return;
      case 'revision':
        this.revision = BigInt(change.revision);
        return this.raise(this.revision);
      case 'leap':
        this.others = noOthers();
        this.hasLeapt = true;
    }
  }

  raise(revision: bigint): void {
    if (revision > this.highestRevision) this.highestRevision = revision;
  }

  async *records(ofSnapshot: () => AsyncIterable<CoordinationRecord>): AsyncGenerator<CoordinationRecord> {
    const saved = noOthers();
    const ttls = new Map<string, string>();
    const granted = new Set<string>();
    function* withLease(
      { key, value, lease }: KeyChange,
      ttlSeconds: string | undefined,
    ): Generator<CoordinationRecord> {
      if (ttlSeconds !== undefined && !granted.has(lease)) yield { kind: 'lease', id: lease, ttlSeconds };
      granted.add(lease);
      yield { kind: 'key', key, value, lease };
    }
    let hasYieldedUsers = false;
    for await (const record of ofSnapshot()) {
      if (record.kind === 'authentication') saved.authentication.set('', record);
      else if (record.kind === 'role' || record.kind === 'user') saved[record.kind].set(record.name, record);
      else if (record.kind === 'lease') ttls.set(record.id, record.ttlSeconds);
      else if (record.kind === 'key') {
        if (!hasYieldedUsers) yield* this.merged(saved, ['authentication', 'role', 'user']);
        hasYieldedUsers = true;
        if (!this.keys.has(record.key)) yield* withLease(record, ttls.get(record.lease));
      }
    }
    if (!hasYieldedUsers) yield* this.merged(saved, ['authentication', 'role', 'user']);
    for (const { change } of this.keys.values()) if (change !== undefined) yield* withLease(change, change.ttlSeconds);
    yield* this.merged(saved, ['settings', 'quota']);
  }

  private *merged(saved: ReturnType<typeof noOthers>, groups: readonly Group[]): Generator<CoordinationRecord> {
    for (const group of groups)
      for (const record of new Map([...(this.hasLeapt ? [] : saved[group]), ...this.others[group]]).values())
        if (record !== undefined) yield record;
  }

  private changeKey(name: string, change: KeyChange | undefined): void {
    const isNew = this.keys.get(name)?.isNew ?? change?.isNew === true;
    this.keys.delete(name);
    if (change !== undefined || !isNew) this.keys.set(name, { isNew, change });
  }
}

function noOthers(): Record<Group, Map<string, CoordinationRecord | undefined>> {
  return { authentication: new Map(), role: new Map(), user: new Map(), settings: new Map(), quota: new Map() };
}
