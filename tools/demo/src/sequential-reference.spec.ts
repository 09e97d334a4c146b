import { reference } from './sequential-reference';

it('drops the byte order mark of a document, as a job does', () => {
  const { wordCount } = reference([{ name: 'a', bytes: Buffer.from('\uFEFF# title #') }]);
  expect(Object.fromEntries(wordCount)).toEqual({ '#': '2', title: '1' });
});
