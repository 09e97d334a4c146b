import { decodeIfValid, prefixRange } from '../metadata';
import { RangeMirror } from '../range-mirror';
import {
  parseQuotaKey,
  quotaLimitCodec,
  quotaLimitKey,
  type QuotaPart,
  quotaPartCodec,
  quotasPrefix,
  usedBytesOf,
} from './quota-records';

export interface Quota {
  readonly namespace: string;
  readonly limitBytes: number;
  /** Estimated size of the namespace's keys and newest values, for one copy. */
  readonly usedBytes: number;
}

/** Share of a quota from which logs, alerts and the doctor warn. */
export const QUOTA_WARNING_SHARE = 0.8;

/** Cache of all quotas and their parts. It may be stale. An invalid record counts as absent. */
export class QuotaView {
  /** Quotas by namespace. Empty until `ready`. */
  readonly quotas = new Map<string, Quota>();
  private readonly parts = new Map<string, Map<number, QuotaPart>>();
  private readonly mirror: RangeMirror;

  /** @param changed called after each change of a quota or of its parts; `present` is undefined if the quota is gone */
  constructor(
    ports: ConstructorParameters<typeof RangeMirror>[0],
    private readonly changed: (namespace: string, present: Quota | undefined, before: Quota | undefined) => void,
  ) {
    this.mirror = new RangeMirror(ports, prefixRange(quotasPrefix()));
    this.mirror.onChange((keys) => this.update(keys));
  }

  get ready(): boolean {
    return this.mirror.ready;
  }

  partOf(namespace: string, shard: number): QuotaPart | undefined {
    return this.parts.get(namespace)?.get(shard);
  }

  /** Returns the revision at which a quota was created; 0n if there is none. */
  createRevisionOf(namespace: string): bigint {
    return this.mirror.get(quotaLimitKey(namespace))?.createRevision ?? 0n;
  }

  close(): void {
    this.mirror.close();
  }

  private update(keys: readonly Buffer[] | undefined): void {
    const touched = new Set(keys === undefined ? this.quotas.keys() : []);
    if (keys === undefined) this.parts.clear();
    for (const key of keys ?? this.mirror.entries().map((entry) => entry.key)) {
      const { namespace, shard } = parseQuotaKey(key) ?? {};
      if (namespace === undefined) continue;
      touched.add(namespace);
      if (shard !== undefined) this.setPart(namespace, shard, decodeIfValid(quotaPartCodec, this.mirror.get(key)));
    }
    for (const namespace of touched) {
      const before = this.quotas.get(namespace);
      const limit = decodeIfValid(quotaLimitCodec, this.mirror.get(quotaLimitKey(namespace)));
      const usedBytes = usedBytesOf(this.parts.get(namespace) ?? new Map());
      if (limit === undefined) this.quotas.delete(namespace);
      else this.quotas.set(namespace, { namespace, limitBytes: limit.bytes, usedBytes });
      this.changed(namespace, this.quotas.get(namespace), before);
    }
  }

  private setPart(namespace: string, shard: number, part: QuotaPart | undefined): void {
    const parts = this.parts.get(namespace) ?? new Map<number, QuotaPart>();
    if (part === undefined) parts.delete(shard);
    else parts.set(shard, part);
    if (parts.size === 0) this.parts.delete(namespace);
    else this.parts.set(namespace, parts);
  }
}
