import * as fc from 'fast-check';
import { layOut } from './stage-layout';

const SIZES = { width: 10, columnGap: 4, rowGap: 2, port: 1 };
const aStage = (name: string, ...after: string[]) => ({ name, after, height: 6 });

it('one stage fills the picture', () => {
  expect(layOut([aStage('a')], SIZES)).toEqual({ width: 10, height: 7, corners: [[0, 0]], lines: [] });
});

it('a stage without sources stands next to its reader, and branches do not cross', () => {
  const stages = [
    aStage('a'),
    aStage('b'),
    aStage('b2', 'b'),
    aStage('a2', 'a'),
    aStage('c'),
    aStage('end', 'a2', 'b2', 'c'),
  ];
  expect(layOut(stages, SIZES).corners.join(' ')).toBe('0,0 0,8 14,8 14,0 14,16 28,0');
});

it('a hundred rounds that all read the first stage stay in one row, and share one lane', () => {
  const rounds = Array.from({ length: 99 }, (_, at) => aStage(`s${at + 1}`, `s${at}`, 's0'));
  const { corners, height } = layOut([aStage('s0'), ...rounds], SIZES);
  expect(new Set(corners.map(([, y]) => y))).toEqual(new Set([0]));
  expect(height).toBe(9);
});

it('in any graph, lines lead to the right, and neither a line nor a stage covers a stage', async () => {
  const aShape = fc.record({ sources: fc.array(fc.nat(), { maxLength: 3 }), height: fc.integer({ min: 2, max: 9 }) });
  await fc.assert(
    fc.property(fc.array(aShape, { minLength: 1, maxLength: 100, size: 'max' }), (shapes) => {
      const stages = shapes.map(({ sources, height }, at) => {
        return { name: String(at), height, after: at === 0 ? [] : sources.map((source) => String(source % at)) };
      });
      const { width, height, corners, lines } = layOut(stages, SIZES);
      const boxes = corners.map(([x, top], at) => ({ x, top, bottom: top + stages[at]!.height }));
      const covering = (x: number, y: number) => boxes.filter((box) => box.x === x && box.top <= y && y <= box.bottom);
      expect(boxes.filter(({ x, top, bottom }) => top < 0 || bottom > height || x + SIZES.width > width)).toEqual([]);
      expect(boxes.filter(({ x, top }) => covering(x, top).length !== 1)).toEqual([]);
      const pairs = stages.flatMap(({ name, after }) => [...new Set(after)].map((source) => [source, name]));
      expect(lines).toHaveLength(pairs.length);
      const wrong = lines.filter((points, index) => {
        const [from, to] = pairs[index]!;
        const [start, end] = [boxes[Number(from)]!, boxes[Number(to)]!];
        return (
          String([points[0], points.at(-1)]) !== String([start.x + 10, start.top + 1, end.x, end.top + 1]) ||
          points.slice(1).some(([x], at) => x - points[at]![0] !== (at % 2 === 0 ? 4 : 10)) ||
          points.slice(1, -1).some(([x, y]) => covering(x, y).length > 0)
        );
      });
      expect(wrong).toEqual([]);
    }),
  );
});
