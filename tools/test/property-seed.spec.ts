import fc from 'fast-check';

it('a property test gets the seed of the run', async () => {
  const { seed } = fc.check(fc.property(fc.nat(), () => true));
  expect(seed).toBe(Number(process.env['SYNOD_FUZZ_SEED'] ?? 1));
  expect(await fc.sample(fc.nat())).toEqual(await fc.sample(fc.nat()));
});
