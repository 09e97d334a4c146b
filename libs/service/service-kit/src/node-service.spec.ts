import { PassThrough } from 'node:stream';
import type { CallContext } from '@synod/rpc';
import { nodeService } from './node-service';
import { ServiceLog } from './service-log';

const context = {} as CallContext;

function aNode(config: object = {}) {
  const log = new ServiceLog({ service: 'consensus', node: 'a' }, 'info', new PassThrough().resume());
  const service = nodeService({
    isOverloaded: () => false,
    log,
    config,
    vitals: { report: () => Promise.resolve({}) },
    obstacle: () => undefined,
    metrics: () => Promise.resolve('synod_ready 1'),
  });
  const lines = async (limit = 0) => (await service.GetLog({ worker: '', limit }, context)).lines ?? [];
  return { log, service, lines };
}

describe('the service Node', () => {
  it('returns the newest 500 lines of the log, without lines below its level', async () => {
    const { log, lines } = aNode();
    for (let index = 0; index < 600; index++) log.info('step', { index, absent: undefined });
    log.debug('detail');
    expect(await lines()).toHaveLength(500);
    expect(await lines(1)).toMatchObject([
      { level: 'info', message: 'step', fields: [{ name: 'index', value: '599' }] },
    ]);
  });

  it('returns the metrics only to a caller who asks for them', async () => {
    const ask = async (withMetrics: boolean) =>
      (await aNode().service.GetVitals({ worker: '', afterMs: '0', withMetrics }, context)).metrics;
    expect([await ask(true), await ask(false)]).toEqual(['synod_ready 1', '']);
  });

  it('truncates a long line', async () => {
    const { log, lines } = aNode();
    log.warn('long', { first: 'x'.repeat(1e6), second: 'y'.repeat(1e6) });
    expect(JSON.stringify(await lines()).length).toBeLessThan(2_200);
  });

  it('returns the settings without secrets', async () => {
    const { service } = aNode({
      listen: '127.0.0.1:2500',
      consensusCredentials: { user: 'ann', password: 'hunter2' },
      nested: { authToken: 'hunter2', tokenTtlUs: 5, hosts: new Set(['a']) },
      collector: 'https://ann:hunter2@example.org/',
      quotaBytes: Infinity,
    });
    expect((await service.GetSettings({ worker: '' }, context)).settings).toEqual([
      { name: 'listen', value: '"127.0.0.1:2500"' },
      { name: 'consensusCredentials', value: '"(hidden)"' },
      { name: 'nested', value: '{"authToken":"(hidden)","tokenTtlUs":5,"hosts":["a"]}' },
      { name: 'collector', value: '"https://(hidden)@example.org/"' },
      { name: 'quotaBytes', value: '"Infinity"' },
    ]);
  });
});
