/** Source of random numbers: the operating system in production, or a seeded generator in simulation. */
export interface Random {
  /**
   * Returns a random integer from 0 to `bound - 1`. All values are equally likely.
   * @param bound 1 to 2^32
   */
  below(bound: number): number;
  /** Returns `length` random bytes. */
  bytes(length: number): Buffer;
}
