/** Longest probation. A fault that comes this long after the end of a probation counts as the first. */
const LENGTH_US_MAX = 600_000_000;

/**
 * Time for which something that has failed must work before it is trusted again. A fault during a probation restarts it. A fault soon
 * after a probation starts one of twice the length, so whatever comes and goes is soon passed over for good.
 * Source: Villamizar et al., "BGP Route Flap Damping", RFC 2439.
 */
export class Probation {
  private lengthUs = 0;
  private endUs = -Infinity;

  constructor(private readonly firstUs: number) {}

  isRunning(nowUs: number): boolean {
    return nowUs < this.endUs;
  }

  recordFault(nowUs: number): void {
    if (nowUs - this.endUs > LENGTH_US_MAX) this.lengthUs = this.firstUs;
    else if (!this.isRunning(nowUs)) this.lengthUs = Math.min(LENGTH_US_MAX, 2 * this.lengthUs);
    this.endUs = nowUs + this.lengthUs;
  }
}
