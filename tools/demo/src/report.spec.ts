import { Report } from './report';
import { Screen } from './screen';

/** Runs a short sample phase through `Report`, and returns the printed text. */
async function output(stream: { readonly isTTY?: boolean }, balance: number): Promise<string> {
  let text = '';
  const write = (chunk: string): boolean => {
    text += chunk;
    return true;
  };
  const report = new Report(new Screen({ ...stream, hasColors: () => true, write } as never));
  await report.phase({ name: 'Transfers', introduction: 'Money moves.' }, async () => {
    const progress = () => ({ done: 1, total: 2, text: '40 transfers/s' });
    await report.during(
      Promise.resolve().then(() => report.killed('consensus-1', 'after 1 transfer')),
      progress,
    );
    report.consequence('consensus-1', 'consensus-2 elected after 300 ms');
    report.check('transfers: no money was lost', balance === 100, `${balance} of 100`);
    return {};
  });
  report.summary();
  return text;
}

it('a pipe gets plain lines without the live line', async () => {
  expect(await output({}, 100)).toBe(`
1. Transfers
  Money moves.
  Killed consensus-1 after 1 transfer
  → consensus-2 elected after 300 ms
  ✓ no money was lost

All 1 checks hold.

Killed while the cluster worked:
  consensus-1         consensus-2 elected after 300 ms

Next, start a cluster of your own. It prints commands to try:
  npx synod up
`);
});

it('a terminal gets colours and the live line', async () => {
  const text = await output({ isTTY: true }, 100);
  expect(text).toContain('\u001b[32m✓');
  expect(text).toContain('40 transfers/s');
});

it('a failed check gives its detail at once and in the summary', async () => {
  const text = await output({}, 99);
  expect(text.split('✗ FAILED transfers: no money was lost: 99 of 100')).toHaveLength(3);
  expect(text).toContain('1 of 1 checks FAILED.');
  expect(text).not.toContain('npx synod up');
});
