import type { JobWorld } from './job-world';

/** Times after which the real hosts give up. */
export const GIVE_UP_MS = {
  /** Three fetches that are reset, with a pause between them. */
  refusedFetch: 300,
  /** Three fetches without an answer. */
  silentFetch: 12_300,
  /** Download of a job's program. */
  bundle: 10_000,
  /** Attempt without progress outside user code. */
  stall: 60_000,
  /** Session whose stream is stuck behind a message that never arrives. */
  session: 5_000,
} as const;

/**
 * Faults that stay. Each hits one worker, the _victim_.
 * - `link`: the victim and one other worker cannot fetch from each other.
 * - `one-way-link`: the victim cannot fetch from one other worker.
 * - `no-way-in`: no other worker can fetch from the victim.
 * - `no-way-out`: the victim can fetch from no other worker.
 * - `no-master`: the victim reaches no master.
 * - `no-bundles`: the victim's session lives, but no program arrives.
 * - `no-large-orders`: an order to reduce never arrives, and blocks the victim's session until the session breaks.
 * - `hung-disk`: the victim's session lives, but its attempts stall, and its map outputs cannot be read.
 */
export const LASTING_KINDS = [
  'link',
  'one-way-link',
  'no-way-in',
  'no-way-out',
  'no-master',
  'no-bundles',
  'no-large-orders',
  'hung-disk',
] as const;
export type LastingKind = (typeof LASTING_KINDS)[number];

/** Fault of one link or one machine that does not heal while a job runs. */
export class LastingFault {
  readonly kind: LastingKind;
  /** Time that a failing fetch takes. A link drops packets, or rejects them. */
  readonly fetchMs: number;
  private readonly victim: string | undefined;
  private readonly other: string | undefined;

  /** @param nodes nodes of at least two workers */
  constructor({ random }: JobWorld, nodes: readonly string[]) {
    this.kind = random.pick(LASTING_KINDS);
    [this.victim, this.other] = random.shuffled(nodes);
    this.fetchMs = this.kind !== 'hung-disk' && random.chance(1, 3) ? GIVE_UP_MS.refusedFetch : GIVE_UP_MS.silentFetch;
  }

  /** Longest time for which this fault holds up one attempt. */
  get delayMs(): number {
    if (this.kind === 'hung-disk') return GIVE_UP_MS.stall;
    return this.kind === 'no-bundles' ? GIVE_UP_MS.bundle : GIVE_UP_MS.silentFetch;
  }

  hits(node: string, kind: LastingKind): boolean {
    return node === this.victim && kind === this.kind;
  }

  blocksFetch(reducer: string, holder: string): boolean {
    if (this.hits(holder, 'hung-disk')) return true;
    if (reducer === holder) return false;
    if (this.hits(holder, 'no-way-in') || this.hits(reducer, 'no-way-out')) return true;
    if (holder === this.other) return this.hits(reducer, 'link') || this.hits(reducer, 'one-way-link');
    return reducer === this.other && this.hits(holder, 'link');
  }
}
