import { Readable } from 'node:stream';
import { readNewPassword } from './password';

function readFrom(input: string): Promise<string> {
  const stdin = jest.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([Buffer.from(input)]) as never);
  return readNewPassword('ann').finally(() => stdin.mockRestore());
}

it('a new password has at most 72 bytes, without its line end', async () => {
  expect(await readFrom(`${'é'.repeat(36)}\r\n`)).toBe('é'.repeat(36));
  await expect(readFrom(`${'é'.repeat(36)}x\n`)).rejects.toThrow('at most 72 bytes');
});
