import { type ListResult, ORDERED_SPAN, type ScanRange, type Span, spanOwns } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardMap } from '../../routing/shard-map';

export type DirectedRange = ScanRange & { readonly reverse: boolean };
export type Listing = Pick<ListResult, 'rows' | 'resume' | 'skippedShards'>;

export interface FirstRows<Answer> {
  /** Rows of the first shard that has any in the range. */
  readonly answer: Answer;
  /** Part of the range beyond that shard, if any. */
  readonly beyond: ScanRange | undefined;
}

/** Number of shards that a search asks at a time. */
const WIDTH_MAX = 1_024;
/** Number of shards that a search asks ahead for each one that it has unexpectedly found empty. */
const GROWTH = 4;

/**
 * Search for the first rows of an ordered range. It asks one shard at a time, but a run of emptied shards together with the shard after it,
 * in one request for each node. Invariant `empty-shards-are-asked`: an emptied shard may get a row at any time, so none is ever left out.
 */
export class OrderedSearch<Answer extends Listing> {
  private readonly bounds: Span;
  /** Answer to the latest request that names each shard; undefined if single requests have replaced that request. */
  private readonly answers = new Map<ShardId, Promise<Answer | undefined>>();

  /** @param emptied shards in which the latest search found no row at all. This search updates them. */
  constructor(
    private readonly map: ShardMap,
    private readonly range: DirectedRange,
    private readonly emptied: Set<ShardId>,
    private readonly nodes: {
      group(shards: readonly ShardId[]): ShardId[][];
      ask(shards: readonly ShardId[]): Promise<Answer>;
    },
  ) {
    this.bounds = { start: range.start.toString('latin1'), end: range.end.toString('latin1') || ORDERED_SPAN.end };
  }

  async run(): Promise<FirstRows<Answer>> {
    const { map, emptied, bounds } = this;
    let first = this.range.reverse
      ? map.heirBefore(map.hashedCount, bounds.end)
      : map.heirAt(map.hashedCount, bounds.start);
    for (let surprises = 0; ;) {
      const { shards, next } = this.roundFrom(first, GROWTH * surprises);
      for (const group of shards.length === 1 ? [shards] : this.nodes.group(shards)) this.ask(group);
      // The answers count in the order of the shards, so a shard that is down delays only the searches that reach it.
      for (const shard of shards) {
        const answer = ((await this.answers.get(shard)) ?? (await this.answers.get(shard))) as Answer;
        const span = this.spanOf(shard);
        const key = answer.rows[0]?.key ?? answer.resume;
        const hasRows = key !== undefined && (shards.length === 1 || spanOwns(span, key));
        if (hasRows) emptied.delete(shard);
        else if (bounds.start <= span.start && span.end <= bounds.end && !emptied.has(shard)) {
          emptied.add(shard);
          surprises++;
        }
        if (hasRows || this.edgeOf(span) === undefined)
          return { answer: shards.length === 1 ? answer : partIn(span, answer), beyond: this.beyond(span) };
      }
      first = next as ShardId;
    }
  }

  /** Returns the shards to ask together, and the one after them: at least `widthMin`, and up to one that probably has rows. */
  private roundFrom(first: ShardId, widthMin: number): { shards: ShardId[]; next: ShardId | undefined } {
    const { map } = this;
    const shards: ShardId[] = [];
    for (let shard = first; ;) {
      shards.push(shard);
      const edge = this.edgeOf(this.spanOf(shard));
      if (edge === undefined) return { shards, next: undefined };
      const next = this.range.reverse ? map.heirBefore(map.hashedCount, edge) : map.heirAt(map.hashedCount, edge);
      if (shards.length >= (this.emptied.has(shard) ? WIDTH_MAX : Math.min(WIDTH_MAX, widthMin)))
        return { shards, next };
      shard = next;
    }
  }

  /** Asks a node for some shards. Before the answer counts, each shard that it leaves out gets a request of its own. */
  private ask(shards: readonly ShardId[]): void {
    let asked: Promise<Answer | undefined> = this.nodes.ask(shards);
    if (shards.length > 1)
      asked = asked
        .catch((error: unknown) => {
          // The search may end before it reaches the disputed rows.
          if (!(error instanceof SynodError && error.kind === 'disputed')) throw error;
          return undefined;
        })
        .then((answer) => {
          for (const shard of answer?.skippedShards ?? shards) this.ask([shard]);
          return answer;
        });
    // The search awaits only the answers that it needs.
    asked.catch(() => undefined);
    for (const shard of shards) this.answers.set(shard, asked);
  }

  private spanOf(shard: ShardId): Span {
    return this.map.spanOf(shard) ?? ORDERED_SPAN;
  }

  /** Returns the place at which the range leaves a span; undefined if it ends within the span. */
  private edgeOf({ start, end }: Span): string | undefined {
    if (this.range.reverse) return start > this.bounds.start && start > ORDERED_SPAN.start ? start : undefined;
    return end < this.bounds.end && end < ORDERED_SPAN.end ? end : undefined;
  }

  private beyond(span: Span): ScanRange | undefined {
    const { start, end, reverse } = this.range;
    const edge = this.edgeOf(span);
    if (edge === undefined) return undefined;
    return reverse ? { start, end: Buffer.from(edge, 'latin1') } : { start: Buffer.from(edge, 'latin1'), end };
  }
}

/** Returns one shard's part of a node's answer. The shards between those of one node may have rows too. */
function partIn<Answer extends Listing>(span: Span, answer: Answer): Answer {
  const { rows, resume } = answer;
  return {
    ...answer,
    rows: rows.filter(({ key }) => spanOwns(span, key)),
    resume: resume !== undefined && spanOwns(span, resume) ? resume : undefined,
  };
}
