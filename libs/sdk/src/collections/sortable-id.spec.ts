import { sortableId } from './sortable-id';

it('ids are UUIDs of version 7, and rise while the clock stands or goes back', () => {
  const clock = jest.spyOn(Date, 'now').mockReturnValue(0x0190_0000_0000).mockReturnValueOnce(0x0190_0000_0001);
  const ids = Array.from({ length: 5_000 }, sortableId);
  clock.mockRestore();
  expect(ids[0]).toMatch(/^01900000-0001-7000-[89ab][\da-f]{3}-[\da-f]{12}$/);
  expect([...new Set(ids)].sort()).toEqual(ids);
});
