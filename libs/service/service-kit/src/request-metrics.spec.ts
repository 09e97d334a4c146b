import { Histogram, Registry } from 'prom-client';
import { RequestMetrics } from './request-metrics';

const STORAGE = '/synod.storage.v1.Storage/Exchange';
const DURATIONS_US = [0, 500, 501, 250_000, 60_000_000];

function observed(): Registry {
  const registry = new Registry();
  const metrics = new RequestMetrics(registry);
  jest.spyOn(metrics, 'nowUs').mockReturnValue(0);
  for (const us of DURATIONS_US) metrics.ended(STORAGE, 'get', us > 1_000 ? 'unavailable' : 'ok', -us);
  return registry;
}

describe('RequestMetrics', () => {
  it('requests are counted by result, also after an earlier scrape', async () => {
    const registry = observed();
    await registry.metrics();
    expect((await registry.metrics()).match(/^synod_requests_total.*/gm)).toEqual([
      'synod_requests_total{request="Storage/get",result="ok"} 3',
      'synod_requests_total{request="Storage/get",result="unavailable"} 2',
    ]);
  });

  it("the histogram has the same values as prom-client's own", async () => {
    const text = await observed().getSingleMetricAsString('synod_request_seconds');
    const buckets = [...text.matchAll(/le="([\d.]+)"/g)].map(([, limit]) => Number(limit));
    const twin = new Histogram({ name: 'twin', help: 'twin', buckets, registers: [] });
    for (const us of DURATIONS_US) twin.observe(us / 1_000_000);
    const values = [...text.matchAll(/\} (\S+)$/gm)].map(([, value]) => Number(value));
    expect(values).toEqual((await twin.get()).values.map(({ value }) => value));
  });
});
