import { ORDERED_SPAN, placeOfSlot, slotsOf, type Span } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { Coordination } from '../port';
import { foundShard } from './found-span';
import { presentSpans, spanCodec, spanKey, type SpanPlacement } from './spans';
import { readStoreState } from './store-state';

/** A shard's number has two bytes in the keys of its rows. */
export const SHARD_COUNT_MAX = 0x10000;

/**
 * Orders a shard to split, by founding its child. The shard's leader does the rest. Invariant `one-split-at-a-time`: if the shard is
 * splitting already, nothing is written.
 * @param cut first place of the child; by default the middle slot of a hashed shard
 * @param pendingMax number of unfinished splits in the cluster at which the order is refused, also among concurrent callers
 * @returns the descriptor of the child
 * @throws {SynodError} `not-found`, `invalid-argument`, `failed-precondition`; `unavailable` if too few storage nodes run
 */
export async function orderSplit(
  coordination: Coordination,
  parent: number,
  cut?: string,
  pendingMax = Infinity,
): Promise<SpanPlacement> {
  for (;;) {
    const state = await readStoreState(coordination);
    const { shards, descriptors } = state;
    if (shards[parent] === undefined)
      throw new SynodError('not-found', `shard ${parent} does not exist; see "synod shards"`);
    const pending = descriptors.filter((each) => each.pending === true);
    const running = pending.find((each) => each.parent === parent);
    if (running !== undefined) return running;
    if (pending.length >= pendingMax) throw refusal(`shard ${parent} must wait until another split has ended`);
    const span = presentSpans(shards.length - descriptors.length, descriptors)[parent];
    if (span === undefined) throw refusal(`shard ${parent} still receives its rows; wait until that split has ended`);
    if (shards.length >= SHARD_COUNT_MAX) throw refusal(`a cluster has at most ${SHARD_COUNT_MAX} shards`);
    const start = cut ?? middleOf(parent, span);
    if (start <= span.start || start >= span.end)
      throw new SynodError('invalid-argument', `the cut does not lie inside the span of shard ${parent}`);
    // The first number after the hashed roots belongs to the ordered root.
    const next = descriptors.length === 0 ? ORDERED_SPAN : { start, end: span.end, parent, pending: true };
    const founded = await foundShard(coordination, state, next);
    if (founded?.parent !== undefined) return founded;
  }
}

/** Sends all clients to the child of a split, which must have taken over its span. A repeat has no effect. */
export async function publishSplit(coordination: Coordination, child: SpanPlacement): Promise<void> {
  const value = spanCodec.encode({ ...child, pending: undefined });
  await coordination.transaction({
    compare: [],
    success: [{ kind: 'put', key: spanKey(child.shard), value }],
    failure: [],
  });
}

function middleOf(shard: number, span: Span): string {
  const slots = slotsOf(span);
  if (slots === undefined)
    throw refusal(`shard ${shard} holds collections, and splits by itself; see "synod settings --split-size"`);
  if (slots[1] - slots[0] < 2) throw refusal(`shard ${shard} has a single hash slot`);
  return placeOfSlot((slots[0] + slots[1]) >> 1);
}

function refusal(message: string): SynodError {
  return new SynodError('failed-precondition', message);
}
