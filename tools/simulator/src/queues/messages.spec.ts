import { World } from '@synod/simulation';
import type { Application } from '../sdk/application';
import { type Data, Messages } from './messages';

const [PURGE, REPLACE] = [1, 2];

/** Runs steps on a queue that no worker takes from. Its listing always shows the first message. Returns the check for lost messages. */
async function verdictAfter(...steps: number[]) {
  const sent: { id: string; data: Data }[] = [];
  const queues = {
    enqueue: async (_queue: string, data: Data, { id }: { id: string }) => ({
      id,
      duplicate: !sent.push({ id, data }),
    }),
    peek: async () => sent.slice(0, 1),
    purge: async () => 1,
  };
  const app = {
    synod: { queues, snapshot: () => Promise.reject(new Error('no further messages')) },
    random: { below: (count: number) => (count === 20 ? steps.shift() : 0) },
    sleep: async () => undefined,
    call: (work: (options: object) => Promise<unknown>) =>
      work({}).then(
        (value) => ({ kind: 'yes', value }),
        () => ({ kind: 'no' }),
      ),
  } as unknown as Application;
  const messages = new Messages(new World({ seed: 1 }));
  while (steps.length > 0) await messages.step(app);
  return JSON.stringify(messages.check().find(({ name }) => name === 'no-message-is-lost'));
}

it('a replacement without an effect is lost', async () => {
  expect(await verdictAfter(REPLACE)).toContain('"detail":"m2"');
});

it('a purge by id excuses the replacement that has taken over the id, and no other', async () => {
  const verdict = await verdictAfter(REPLACE, REPLACE, PURGE);
  expect(verdict.match(/"detail":"\w+"/g)).toEqual(['"detail":"m6"']);
});
