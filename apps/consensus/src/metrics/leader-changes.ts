import type { BackgroundTask } from '../background-task';

/** Counter of leader changes seen by this member. */
export class LeaderChanges implements BackgroundTask {
  private changes = 0;
  private known: string | undefined;
  /** Id of the most recent leader. The id is kept while the cluster has no leader. */
  private latest: string | undefined;

  /**
   * Starts counting leader changes.
   * @param leader returns the id of the current leader; undefined if there is none
   * @param changed receives the leader before each change; undefined if this member knew none
   */
  constructor(
    private readonly leader: () => string | undefined,
    private readonly changed: (previous: string | undefined) => void = () => undefined,
  ) {
    this.leaderChanged();
  }

  get count(): number {
    return this.changes;
  }

  leaderChanged(): void {
    const leader = this.leader();
    if (leader !== undefined && leader !== this.known) {
      this.changes++;
      this.changed(this.latest === leader ? undefined : this.latest);
      this.latest = leader;
    }
    this.known = leader;
  }
}
