import type { Effect, KeyUse, Permit } from '@synod/access';
import { type Footprint, type Namespace, ORDERED_PREFIX } from '@synod/messages';
import { Layout } from '@synod/records';
import { prefixEnd } from '@synod/runtime';
import { queueKeys } from '@synod/sdk';

/**
 * Rights of a caller, by the names that requests use. Storage nodes trust a coordinator with all keys, so every request must pass these
 * checks before anything is read (invariant `access-needs-a-right`). Each throws `permission-denied`.
 */
export class CallRights {
  /** Name of the caller; undefined in a cluster without users. */
  readonly user: string | undefined;
  /** Checks of collections that have passed. The permit keeps each to repeat it, and a bulk change makes them for every batch. */
  private readonly passed = new Set<string>();

  constructor(
    private readonly permit: Permit,
    readonly namespace: Namespace,
  ) {
    this.user = permit.user?.name;
  }

  checkKey(use: KeyUse, key: Uint8Array | string): void {
    this.permit.checkKey(use, this.namespace.keys.add(Buffer.from(key)));
  }

  checkPrefix(prefix: string): void {
    this.checkAll('read', this.namespace.keys.add(Buffer.from(prefix)));
  }

  /** A write also reads its record and the definition, and so needs both rights. */
  checkCollection(use: KeyUse, name: string): void {
    if (this.passed.has(`${use} ${name}`)) return;
    const { prefix } = Layout.in(this.namespace, name);
    this.checkAll(use, prefix);
    if (use === 'write') this.checkAll('read', prefix);
    this.passed.add(`${use} ${name}`);
  }

  /** Returns the prefixes of the collections that the caller may read; undefined for all. A caller without any is refused. */
  readableCollections(): Buffer[] | undefined {
    const prefixes = this.permit.user?.rights.collectionPrefixes();
    this.checkAll('read', prefixes?.[0] ?? Buffer.from(ORDERED_PREFIX));
    return prefixes;
  }

  /** @param use `append` is a write that reads nothing */
  checkQueue(use: KeyUse | 'append', name: string): void {
    const prefix = Buffer.from(queueKeys(name, this.namespace).prefix);
    if (use !== 'read') this.checkAll('write', prefix);
    if (use !== 'append') this.checkAll('read', prefix);
  }

  checkFootprint(footprint: Footprint): void {
    this.permit.checkFootprint(footprint);
  }

  noteEffect(effect: Effect): void {
    this.permit.noteEffect(effect);
  }

  private checkAll(use: KeyUse, prefix: Buffer): void {
    // Rights are granted on prefixes, so the right to write this one holds for every key that begins with it.
    if (use === 'write') this.permit.checkKey(use, prefix);
    else this.permit.checkScan(prefix, prefixEnd(prefix) ?? Buffer.alloc(0));
  }
}
