import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '@synod/harness';
import type { Collection, Message, Synod, Worker } from '@synod/sdk';

const ORDERS = 'orders';
const THINK_MS = 100;

/**
 * Background application for a test. It stores orders in a collection, and enqueues a message with each. Its worker counts the messages of
 * all such applications, which share the collection and the queue.
 */
export class OrderLoad {
  /** Number of messages that this application's worker has handled. */
  handledCount = 0;
  private orderCount = 0;
  private readonly failures: unknown[] = [];
  private readonly worker: Worker;
  private readonly ordering: Promise<unknown>;
  private running = true;

  private constructor(
    private readonly synod: Synod,
    private readonly orders: Collection,
    private readonly shop: string,
  ) {
    this.worker = synod.queues.work(ORDERS, async ({ data, transaction }: Message<string>) => {
      await transaction((tx) => tx.increment(`shipped/${data}`));
      this.handledCount++;
    });
    this.ordering = this.order().catch((error) => this.failures.push(error));
  }

  static async start(synod: Synod, shop: string): Promise<OrderLoad> {
    await synod.collection(ORDERS, { key: ['id'], indexes: { byShop: ['shop'] } });
    return new OrderLoad(synod, await synod.collection(ORDERS), shop);
  }

  /** Waits until a new order is stored and shipped. */
  async progress(): Promise<void> {
    const key = `shipped/${this.shop}/${this.orderCount + 1}`;
    await eventually(`${key} to be written`, async () => {
      expect(this.failures).toEqual([]);
      return (await this.synod.kv.get(key)) !== undefined;
    });
  }

  /** Stops, and checks that each acknowledged order was shipped exactly once. */
  async verify(): Promise<void> {
    this.running = false;
    await this.ordering;
    expect(this.failures).toEqual([]);
    const counts = await eventually('all orders to be shipped', async () => {
      const entries = await this.synod.kv.entries(`shipped/${this.shop}/`).toArray();
      return entries.length >= this.orderCount ? entries.map(({ value }) => value) : undefined;
    });
    expect(counts).toEqual(Array.from({ length: this.orderCount }, () => '1'));
    expect((await this.orders.check()).problems).toEqual([]);
    await this.worker.close();
  }

  private async order(): Promise<void> {
    const { synod, orders, shop } = this;
    while (this.running) {
      const id = `${shop}/${this.orderCount}`;
      await synod.transaction(async (tx) => {
        await orders.in(tx).insert({ id, shop });
        tx.enqueue(ORDERS, id);
      });
      this.orderCount++;
      expect(await orders.find({ shop }).count()).toBe(this.orderCount);
      await pause(THINK_MS);
    }
  }
}
