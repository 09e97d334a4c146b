import * as fc from 'fast-check';

it('a property test gets the seed of the run', async () => {
  const seed = Number(process.env['SYNOD_FUZZ_SEED'] ?? 1);
  await expect(fc.assert(fc.property(fc.nat(), () => false))).rejects.toThrow(`seed: ${seed},`);
  expect(await fc.sample(fc.nat())).toEqual(await fc.sample(fc.nat()));
});
