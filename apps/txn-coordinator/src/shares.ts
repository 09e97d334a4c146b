import { type Cancel, SynodError } from '@synod/runtime';

/** Budget of a coordinator. Each user may use half of it, which leaves room for the others. */
export class Shares {
  private used = 0;
  private readonly byUser = new Map<string | undefined, number>();

  /** @param what name of the budget's content, for the error message */
  constructor(
    private readonly max: number,
    private readonly what: string,
  ) {}

  /**
   * Uses a part of the budget, and returns a function that frees it.
   * @param user undefined in a cluster without users
   * @throws {SynodError} `overloaded`
   */
  enter(user: string | undefined, amount: number): Cancel {
    if (this.used + amount > this.max) throw this.overloaded('this coordinator');
    if (user !== undefined && (this.byUser.get(user) ?? 0) + amount > this.max / 2)
      throw this.overloaded(`user ${user}`);
    this.add(user, amount);
    return () => this.leave(user, amount);
  }

  leave(user: string | undefined, amount: number): void {
    this.add(user, -amount);
  }

  private add(user: string | undefined, amount: number): void {
    const own = (this.byUser.get(user) ?? 0) + amount;
    this.used += amount;
    if (own === 0) this.byUser.delete(user);
    else this.byUser.set(user, own);
  }

  private overloaded(holder: string): SynodError {
    return new SynodError('overloaded', `${holder} has too many ${this.what}; back off`);
  }
}

/** Part of a budget whose size changes. */
export class Share {
  private amount = 0;
  private isReleased = false;

  constructor(
    private readonly shares: Shares,
    private readonly user: string | undefined,
  ) {}

  /** @throws {SynodError} `overloaded`, and then keeps its size */
  resize(amount: number): void {
    if (this.isReleased) return;
    if (amount > this.amount) this.shares.enter(this.user, amount - this.amount);
    else this.shares.leave(this.user, this.amount - amount);
    this.amount = amount;
  }

  release(): void {
    this.resize(0);
    this.isReleased = true;
  }
}
