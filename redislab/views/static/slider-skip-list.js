// A skip list in a slider figure, with the path of a search (`SkipList` in views/sliders.py).

import { svg } from "./dom.js";

const WIDTH_MAX = 700;
const ROW_HEIGHT = 40;
const BOX_HEIGHT = 24;
const BOX_WIDTH_MAX = 28;

/**
 * @typedef {object} SkipList
 * @property {string} label
 * @property {[score: number, height: number][]} members
 * @property {[column: number, level: number][]} visited column 0 is the head, and level 1 is the lowest
 */

/** @type {(list: SkipList, available: number) => Element} */
export function drawSkipList({ label, members, visited }, available) {
  const width = Math.min(available, WIDTH_MAX);
  const levels = Math.max(...members.map(([, height]) => height));
  const heights = [levels, ...members.map(([, height]) => height)];
  const pitch = width / heights.length;
  const half = Math.min(BOX_WIDTH_MAX, pitch * 0.7) / 2;
  const toX = (/** @type {number} */ column) => (column + 0.5) * pitch;
  const toY = (/** @type {number} */ level) => (levels - level) * ROW_HEIGHT + BOX_HEIGHT / 2 + 4;
  /** @type {(column: number, level: number) => boolean} */
  const isVisited = (column, level) => visited.some((each) => each[0] === column && each[1] === level);
  /** @type {(d: string, isTaken: boolean) => Element} */
  const line = (d, isTaken) => svg("path", { d, class: isTaken ? "rl-taken" : null });

  /** @type {(column: number, level: number) => (Element | null)[]} One level of a member, with the pointers from it. */
  function cell(column, level) {
    const [x, y, isHere] = [toX(column), toY(level), isVisited(column, level)];
    const next = heights.findIndex((height, at) => at > column && height >= level);
    const isDrop = isHere && isVisited(column, level - 1);
    const isEnd = String(visited.at(-1)) === String([column, level]);
    return [
      next < 0 ? null : line(`M${x + half},${y}H${toX(next) - half - 1}m-4,-4l4,4l-4,4`, isHere && isVisited(next, level)),
      level === 1 ? null : line(`M${x},${y + BOX_HEIGHT / 2}v${ROW_HEIGHT - BOX_HEIGHT - 1}${isDrop ? "m-4,-5l4,5l4,-5" : ""}`, isDrop),
      svg(
        "g", { class: isEnd ? "rl-taken rl-found" : isHere ? "rl-taken" : null },
        svg("rect", { x: x - half, y: y - BOX_HEIGHT / 2, width: 2 * half, height: BOX_HEIGHT, rx: column ? 5 : 0 }),
        svg("text", { x, y: y + 4, "text-anchor": "middle" }, column ? String(members[column - 1][0]) : `L${level}`),
      ),
    ];
  }

  const height = toY(1) + BOX_HEIGHT / 2 + 4;
  return svg(
    "svg", { class: "rl-skip-list", viewBox: `0 0 ${width} ${height}`, width, height, role: "img", "aria-label": label },
    heights.flatMap((top, column) => Array.from({ length: top }, (_, below) => cell(column, below + 1)).flat()),
  );
}
