// The rules of the shop. All state is in the store, so any number of servers can run them.
//
//   emails/ADDRESS            id of the customer
//   customers/ID              Customer
//   seats/NUMBER              Seat; a free seat has no key, and a held seat expires
//   orders/{CUSTOMER}/TIME    Order; the braces keep the orders of a customer on one shard
import { randomUUID } from 'node:crypto';
import { type Snapshot, type Synod, timeOf } from 'synod';

export const SEAT_COUNT = 100;
const PRICE_CENTS = 2_500;
const PAGE_ORDERS = 10;

export interface Customer {
  readonly email: string;
}

export interface Order {
  readonly seat: number;
  readonly cents: number;
  readonly orderedAtMs: number;
}

/** Seat that a customer holds, or has bought with `order`. */
export interface Seat {
  readonly customer: string;
  readonly order?: Order;
}

export interface Mail {
  readonly to: string;
  readonly text: string;
}

/** Error for a request that the shop turns down. Thrown in a transaction, it leaves nothing written and no mail sent. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

export class Shop {
  constructor(
    private readonly synod: Synod,
    private readonly holdMs = 600_000,
  ) {}

  /** Creates a customer, and returns the secret id. Each address can register once. */
  async register(address: string): Promise<string> {
    const email = address.trim().normalize().toLowerCase();
    if (!/^[^\s@\p{C}]{1,64}@[^\s@\p{C}]{1,180}$/u.test(email))
      throw new Refusal(400, 'This is not an e-mail address.');
    const id = randomUUID();
    await this.synod.transaction(async (tx) => {
      if (await tx.get(`emails/${email}`)) throw new Refusal(409, 'This address is already registered.');
      tx.put(`emails/${email}`, id);
      tx.putJson(`customers/${id}`, { email } satisfies Customer);
    });
    return id;
  }

  /** Reserves a seat. The store frees it again unless the customer buys it in time. */
  hold(customer: string, number: number): Promise<void> {
    return this.synod.transaction(async (tx) => {
      const [seat] = await Promise.all([tx.getJson<Seat>(seatKey(number)), customerOf(tx, customer)]);
      if (seat === undefined) tx.putJson(seatKey(number), { customer } satisfies Seat, { ttlMs: this.holdMs });
      else if (seat.customer !== customer) throw new Refusal(409, `Seat ${number} is taken.`);
    });
  }

  /** Buys a held seat. A repeated call returns the same order, and sends no second mail. */
  buy(customer: string, number: number): Promise<Order> {
    return this.synod.transaction(async (tx) => {
      const [seat, { email }] = await Promise.all([tx.getJson<Seat>(seatKey(number)), customerOf(tx, customer)]);
      if (seat?.customer !== customer) throw new Refusal(409, `You do not hold seat ${number}, or your time is over.`);
      if (seat.order !== undefined) return seat.order;
      const order: Order = { seat: number, cents: PRICE_CENTS, orderedAtMs: timeOf(tx.timestamp) };
      // Without ttlMs, the key no longer expires.
      tx.putJson(seatKey(number), { customer, order } satisfies Seat);
      tx.putJson(`orders/{${customer}}/${String(tx.timestamp).padStart(20, '0')}-${number}`, order);
      tx.enqueue('mail', { to: email, text: `Seat ${number} is yours.` } satisfies Mail);
      return order;
    });
  }

  /** Returns a page of a customer's orders, newest first, and the cursor of the next page. */
  orders(customer: string, after?: string | null): Promise<{ orders: Order[]; next: string | undefined }> {
    return this.synod.snapshot(async (now) => {
      await customerOf(now, customer);
      const page = now.entries(`orders/{${customer}}/`, { limit: PAGE_ORDERS, reverse: true, after });
      const orders = (await page.toArray()).map(({ value }) => JSON.parse(value) as Order);
      return { orders, next: page.cursor };
    });
  }
}

function seatKey(number: number): string {
  if (Number.isInteger(number) && number >= 1 && number <= SEAT_COUNT) return `seats/${number}`;
  throw new Refusal(404, `The seats are numbered from 1 to ${SEAT_COUNT}.`);
}

async function customerOf(store: Snapshot, id: string): Promise<Customer> {
  const customer = await store.getJson<Customer>(`customers/${id}`);
  if (customer === undefined) throw new Refusal(401, 'Please register first.');
  return customer;
}
