/** Work for a record besides copying its bytes, expressed in bytes. It keeps a step with tiny records as short as any other. */
const RECORD_WORK_BYTES = 128;
/** Time in synchronous reads after which a step ends, however few bytes it has handled. */
const BLOCKED_US_MAX = 2_000;

/** Divides long work into steps, so that the work does not block the event loop. */
export class Pacer {
  private workBytes = 0;
  /** Value of `latency.blockedUs` at which the step ends. */
  private endUs: number;

  /** @param wait lets other work run; may reject to abort the work */
  constructor(
    private readonly stepBytes: number,
    private readonly wait: () => Promise<void>,
    private readonly latency: { readonly blockedUs: number } = { blockedUs: 0 },
  ) {
    this.endUs = latency.blockedUs + BLOCKED_US_MAX;
  }

  /** Counts the work for a record, and reports whether a pause is due. */
  count(bytes: number): boolean {
    this.workBytes += RECORD_WORK_BYTES + bytes;
    return this.workBytes >= this.stepBytes || this.latency.blockedUs >= this.endUs;
  }

  async pause(): Promise<void> {
    this.workBytes = 0;
    // Range reads share a pacer, and the others go on meanwhile.
    this.endUs = this.latency.blockedUs + BLOCKED_US_MAX;
    await this.wait();
    this.endUs = this.latency.blockedUs + BLOCKED_US_MAX;
  }
}
