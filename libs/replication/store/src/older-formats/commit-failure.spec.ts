import { commitFailure } from './commit-failure';

const failed = (commitError: Promise<never>): Error => Object.assign(new Error('Commit failed'), { commitError });

describe('a failed commit of LMDB', () => {
  it.each([
    [0, 'No space left on device (Input/output error); check the disk of /data'],
    [2 ** 30, 'Input/output error; check the disk of /data'],
  ])('names its reason when %s bytes are free', async (freeBytes, start) => {
    const { message } = await commitFailure(
      failed(Promise.reject(new Error('Input/output error'))),
      '/data',
      freeBytes,
    );
    expect(message).toContain(`the store cannot be written: ${start}`);
  });

  it('is reported even if the reason never arrives', async () => {
    const { message } = await commitFailure(failed(new Promise(() => undefined)), '/no/such/folder');
    expect(message).toMatch(/^the store cannot be written: Commit failed; check the disk/);
  });
});
