/** Work for a record besides copying its bytes, expressed in bytes. It keeps a step with tiny records as short as any other. */
const RECORD_WORK_BYTES = 128;

/** Divides long work into steps, so that the work does not block the event loop. */
export class Pacer {
  private workBytes = 0;

  /** @param wait lets other work run; may reject to abort the work */
  constructor(
    private readonly stepBytes: number,
    private readonly wait: () => Promise<void>,
  ) {}

  /** Counts the work for a record, and reports whether a pause is due. */
  count(bytes: number): boolean {
    this.workBytes += RECORD_WORK_BYTES + bytes;
    return this.workBytes >= this.stepBytes;
  }

  pause(): Promise<void> {
    this.workBytes = 0;
    return this.wait();
  }
}
