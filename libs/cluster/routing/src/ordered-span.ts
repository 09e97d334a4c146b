import { type Call, SynodError, UNLIMITED } from '@synod/runtime';
import type { ShardRouter } from './pipeline/shard-router';

/** Time limit of each step, for a call that has none. */
const TIMEOUT_US = 30_000_000;

/** Finds and founds the span of ordered keys. Sends no request once the span is known. */
export class OrderedSpan {
  constructor(private readonly router: ShardRouter) {}

  /** Reports whether the span is founded. If not, it had no rows at any timestamp that was issued before this call. */
  async exists(call: Call = UNLIMITED): Promise<boolean> {
    const { router } = this;
    const options = { call, timeoutUs: TIMEOUT_US };
    await router.ready(options);
    return router.routing.map.hasOrderedSpan || (await router.readMap(options)).hasOrderedSpan;
  }

  /**
   * Founds the span, unless it exists.
   * @param key prefix of a collection that the caller may write
   * @throws {SynodError} `permission-denied`; `unavailable`
   */
  async found(key: Buffer, call: Call = UNLIMITED): Promise<void> {
    if (await this.exists(call)) return;
    const options = { call, timeoutUs: TIMEOUT_US };
    await this.router.send({ kind: 'found-span', shard: 0, key }, options);
    if (!(await this.exists(call)))
      throw new SynodError('corrupt', 'the ordered span was founded, but has no descriptor');
  }
}
