import { CHAPTER_IDS } from '../src/model/script';
import { Reader } from '../src/testing/reader';
import { vandalize } from '../src/testing/vandal';

const SEEDS = Array.from({ length: 20 }, (_, index) => index + 1);

describe.each(CHAPTER_IDS)('the chapter %s', (chapter) => {
  it.each(SEEDS)('reaches every goal of its tour with seed %i', async (seed) => {
    await (await Reader.open(chapter, seed)).takeSteps();
  });

  it.each(SEEDS.slice(0, 5))('keeps its invariants under 200 random commands with seed %i', async (seed) => {
    expect((await vandalize(chapter, seed, 200)).frame.violation).toBeUndefined();
  });
});
