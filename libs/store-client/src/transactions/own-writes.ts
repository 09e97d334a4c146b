import { contains, type ScanRange, type Write } from '@synod/messages';
import { compareBytes, partitionPoint } from '@synod/runtime';

/** Number of searches that cost about as much as sorting the writes. */
const SEARCHES_BEFORE_SORT = 8;

/** Writes of a transaction at one moment, as its scans see them. A thousand scans after 30,000 writes must not each test every write. */
export class OwnWrites {
  private searchCount = 0;

  constructor(private readonly writes: Write[]) {}

  within(range: ScanRange): Write[] {
    const { writes } = this;
    if (++this.searchCount < SEARCHES_BEFORE_SORT) return writes.filter(({ key }) => contains(range, key));
    if (this.searchCount === SEARCHES_BEFORE_SORT) writes.sort((a, b) => compareBytes(a.key, b.key));
    const countBelow = (bound: Buffer): number =>
      partitionPoint(writes.length, (at) => (writes[at] as Write).key.compare(bound) < 0);
    return writes.slice(countBelow(range.start), range.end.length === 0 ? writes.length : countBelow(range.end));
  }
}
