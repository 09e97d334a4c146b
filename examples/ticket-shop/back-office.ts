// Work that follows a commit or the clock. Every server runs it, and each message goes to one of them.
import type { Synod } from 'synod';
import type { Mail, Order } from './shop.js';

const OWNER = 'owner@example.org';

/** Sends a mail. After a crash it may get a mail again, with the same id; mail services use such an id to drop the copy. */
export type SendMail = (mail: Mail, options: { id: string; signal: AbortSignal }) => Promise<void>;

/** Starts the workers, which run until the connection is closed. */
export async function startBackOffice(synod: Synod, send: SendMail, reportCron = '0 3 * * *'): Promise<void> {
  synod.queues.work<Mail>('mail', { concurrency: 10 }, async ({ id, data, signal, transaction }) => {
    await send(data, { id, signal });
    await transaction((tx) => tx.increment('mails/sent'));
  });

  synod.queues.work('reports', async ({ enqueuedAtMs: dueAtMs, transaction }) => {
    const report = { orders: 0, cents: 0 };
    for await (const { value } of synod.kv.entries('orders/')) {
      report.orders++;
      report.cents += (JSON.parse(value) as Order).cents;
    }
    // This commits with the acknowledgement, so each night has one report and one mail.
    await transaction((tx) => {
      tx.putJson(`reports/${new Date(dueAtMs).toISOString()}`, report);
      const text = `Sold so far: ${report.orders} seats, for ${(report.cents / 100).toFixed(2)}.`;
      tx.enqueue('mail', { to: OWNER, text } satisfies Mail);
    });
  });

  await synod.queues.schedule('nightly-report', { cron: reportCron, timeZone: 'Asia/Shanghai', queue: 'reports' });
}
