/** Extra patience as a multiple of the node's own delay, and its limit in election timeouts. */
const PATIENCE_FACTOR = 4;
const PATIENCE_TIMEOUTS_MAX = 2;
/** Share of an election timeout below which a delay is ignored. */
const DELAY_SHARE_MIN = 0.1;
/** Time in which patience fades, as a multiple of its length. */
const FADING = 4;

/**
 * Notices that this node's own heartbeats are late. Its leader's messages may then lie unread, or the leader may be as short of processor
 * time as this node. An election helps in neither case, so the node waits longer for a silent leader.
 * Source: Dadgar et al., "Lifeguard: Local Health Awareness for More Accurate Failure Detection", 2018.
 */
export class LocalHealth {
  /** Time to wait for a silent leader beyond the election timeout. */
  patienceUs = 0;
  private heartbeatAtUs: number | undefined;

  constructor(
    private readonly periodUsMax: number,
    private readonly electionTimeoutUs: number,
  ) {}

  recordHeartbeat(nowUs: number): void {
    const elapsedUs = nowUs - (this.heartbeatAtUs ?? nowUs);
    this.heartbeatAtUs = nowUs;
    const delayUs = elapsedUs - this.periodUsMax;
    const earnedUs = delayUs < DELAY_SHARE_MIN * this.electionTimeoutUs ? 0 : PATIENCE_FACTOR * delayUs;
    const leftUs = this.patienceUs - elapsedUs / FADING;
    this.patienceUs = Math.min(PATIENCE_TIMEOUTS_MAX * this.electionTimeoutUs, Math.max(earnedUs, leftUs));
  }
}
