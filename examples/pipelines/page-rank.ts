import { definePipeline } from 'synod/jobs';

export default definePipeline({ params: { links: 'links.csv', rounds: 5, output: 'ranks' } }, ({ read, params }) => {
  const pages = read({ files: params.links, columns: { from: 'integer', to: 'integer' } })
    .groupBy((link) => link.from)
    .sorted((link) => link.to, (links, page) => [{ page, targets: [...links].map((link) => link.to) }]);
  let ranks = pages.map(({ page }) => ({ key: page, rank: 1 }));
  for (let round = 0; round < params.rounds; round++) {
    ranks = pages
      .join(ranks, (links) => links.page, (ranked) => ranked.key)
      .flatMap(([{ page, targets }, { rank }]) => [
        { page, share: 0 }, // A page that nobody links to keeps a rank.
        ...targets.map((target) => ({ page: target, share: rank / targets.length })),
      ])
      .groupBy((vote) => vote.page)
      .aggregate(({ sum }) => ({ shares: sum((vote) => vote.share) }))
      .map(({ key, shares }) => ({ key, rank: 0.15 + 0.85 * shares }));
  }
  ranks.write({ folder: params.output });
});
