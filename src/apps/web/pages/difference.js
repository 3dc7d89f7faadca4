// The lines that two texts share, and those that only one has.

// Of the table that is compared. Beyond it, all lines between the first and the last change differ.
const CELLS_MAX = 4e6;

// A line that has only got or lost its comma is the same.
const sameness = (line) => line.replace(/,$/, "");

// Each is [sign, line], with " ", "-" or "+".
export function difference(before, after) {
  const [a, b] = [before.map(sameness), after.map(sameness)];
  let [head, tail] = [0, 0];
  while (head < a.length && a[head] === b[head]) head++;
  while (head + tail < Math.min(a.length, b.length) && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const [rows, columns] = [a.length - head - tail, b.length - head - tail];
  // How many lines the two have in common from each place on.
  const common = rows * columns <= CELLS_MAX && Array.from({ length: rows + 1 }, () => new Uint16Array(columns + 1));
  for (let i = rows - 1; common && i >= 0; i--) {
    for (let j = columns - 1; j >= 0; j--) {
      common[i][j] = a[head + i] === b[head + j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const lines = after.slice(0, head).map((line) => [" ", line]);
  for (let i = 0, j = 0; i < rows || j < columns;) {
    if (i < rows && j < columns && a[head + i] === b[head + j]) lines.push([" ", after[head + j++]]), i++;
    else if (j === columns || (i < rows && (!common || common[i + 1][j] >= common[i][j + 1]))) lines.push(["-", before[head + i++]]);
    else lines.push(["+", after[head + j++]]);
  }
  return lines.concat(after.slice(b.length - tail).map((line) => [" ", line]));
}
