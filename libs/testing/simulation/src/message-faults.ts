import { CALM, type NetworkShape } from './shape';

/** Chooses which datagrams to drop or duplicate, and counts injected network faults. */
export class MessageFaults {
  private readonly tally = new Map<string, number>();
  private calmed = false;

  constructor(private readonly shape: NetworkShape) {}

  /** Stops dropping and duplicating messages. Delays continue. */
  calm(): void {
    this.calmed = true;
  }

  /** Probabilities, in thousandths, that a datagram is lost or arrives twice. */
  get permille(): { readonly lossPermille: number; readonly duplicatePermille: number } {
    return this.calmed ? CALM.network : this.shape;
  }

  /** Counts a fault for the report of a campaign. */
  count(kind: string): void {
    this.tally.set(kind, (this.tally.get(kind) ?? 0) + 1);
  }

  /** Number of faults by kind. */
  counts(): ReadonlyMap<string, number> {
    return this.tally;
  }
}
