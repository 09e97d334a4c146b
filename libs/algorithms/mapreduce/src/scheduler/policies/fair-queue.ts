// A free slot goes to the user with the fewest running attempts. Four of that user's waiting jobs compete for the slot:
//   seats 0 to 2   the three oldest, so that jobs end at a steady rate however many arrive
//   seat 3         the smallest of the others, so that a small job passes any number of large ones
// The job with the fewest running attempts wins. Users and seats break ties in rotation.
// Turns belong to seats and not to jobs: a new job has never had a turn, and would overtake all older jobs.

/** Number of seats for the oldest jobs of a user. */
const OLDEST_COUNT = 3;
const SEAT_COUNT = OLDEST_COUNT + 1;

interface Contender {
  readonly owner: string;
  readonly runningCount: number;
  /** Size of the job, as the number of turns that it needs in all. */
  readonly taskCount: number;
}

/** Cluster usage of one seat, or of all jobs of one user. */
interface Usage {
  readonly runningCount: number;
  /** Sequence number of the latest turn; 0 before the first. */
  readonly lastTurn: number;
}

/** Shares the slots between users and their jobs. The seats follow from the journal, so a new master only starts the rotation again. */
export class FairQueue {
  private turn = 0;
  /** Latest turn of each seat, for the users who have jobs. */
  private readonly turns = new Map<string, number[]>();

  /**
   * Chooses the job that gets a free slot, and counts its turn.
   * @param candidates jobs that have a task to start, oldest first
   * @param all all unfinished jobs, for counting the attempts of each user
   */
  next<J extends Contender>(candidates: Iterable<J>, all: Iterable<J>): J | undefined {
    const running = new Map<string, number>();
    for (const { owner, runningCount } of all) running.set(owner, (running.get(owner) ?? 0) + runningCount);
    for (const owner of this.turns.keys()) if (!running.has(owner)) this.turns.delete(owner);
    const user = leastServed(
      [...seatsByOwner(candidates)].map(([owner, jobs]) => {
        const turns = this.turns.get(owner) ?? new Array<number>(SEAT_COUNT).fill(0);
        return { owner, jobs, turns, runningCount: running.get(owner) ?? 0, lastTurn: Math.max(...turns) };
      }),
    );
    const winner = leastServed(
      user?.jobs.map((job, seat) => {
        // Jobs of one task always have the fewest attempts. A stream of them would leave the oldest job a single slot.
        const isOwed = seat === 0 && job.runningCount < user.runningCount / SEAT_COUNT;
        return { job, seat, runningCount: isOwed ? 0 : job.runningCount, lastTurn: user.turns[seat] ?? 0 };
      }) ?? [],
    );
    if (user === undefined || winner === undefined) return undefined;
    user.turns[winner.seat] = ++this.turn;
    this.turns.set(user.owner, user.turns);
    return winner.job;
  }
}

function seatsByOwner<J extends Contender>(candidates: Iterable<J>): Map<string, J[]> {
  const byOwner = new Map<string, J[]>();
  for (const job of candidates) {
    const seats = byOwner.get(job.owner);
    const smallest = seats?.[OLDEST_COUNT];
    if (seats === undefined) byOwner.set(job.owner, [job]);
    else if (smallest === undefined) seats.push(job);
    else if (job.taskCount < smallest.taskCount) seats[OLDEST_COUNT] = job;
  }
  return byOwner;
}

function leastServed<U extends Usage>(usages: readonly U[]): U | undefined {
  let best: U | undefined;
  for (const usage of usages) {
    if (best === undefined || (usage.runningCount - best.runningCount || usage.lastTurn - best.lastTurn) < 0)
      best = usage;
  }
  return best;
}
