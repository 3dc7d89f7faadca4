// Numbers, times, names and commands as text. What is not known is a dash.
export const NONE = "–";
const known = (format) => (value) => (value == null ? NONE : format(value));
const short = (value) => String(Number(value.toPrecision(3)));

export const count = known((value) => value.toLocaleString("en-US"));
export const counted = (value, one, many = `${one}s`) => `${count(value)} ${value === 1 ? one : many}`;

function scaled(value, units) {
  let unit = 0;
  for (; value >= 999.5 && unit + 1 < units.length; unit++) value /= 1000;
  return short(value) + units[unit];
}
export const brief = known((value) => scaled(value, ["", "k", "M", "G", "T"]));
export const bytes = known((value) => scaled(value, [" B", " kB", " MB", " GB", " TB", " PB"]));
export const byteRate = known((value) => `${bytes(value)}/s`);
export const recordRate = known((value) => `${count(value)}/s`);
export const micros = known((value) => (value === 0 ? "0" : scaled(value, [" µs", " ms", " s"])));

export const duration = known((ms) => {
  if (ms === 0) return "0 s";
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 9950) return `${Number((ms / 1000).toFixed(1))} s`;
  const seconds = Math.round(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  const two = (large, unit, small, part) => `${large} ${unit}${small ? ` ${small} ${part}` : ""}`;
  if (minutes === 0) return `${seconds} s`;
  if (hours === 0) return two(minutes, "min", seconds % 60, "s");
  return hours < 24 ? two(hours, "h", minutes % 60, "min") : two(Math.floor(hours / 24), "d", hours % 24, "h");
});

// "2026-01-31T13:00:00.123" in the browser's zone. A record may claim a time that no Date holds.
export function localIso(ms) {
  const date = new Date(ms - new Date(ms).getTimezoneOffset() * 60000);
  return date.getUTCFullYear() <= 9999 ? date.toISOString().slice(0, 23) : "";
}
export const moment = known((ms) => localIso(ms).replace("T", " ") || String(ms));
export const clock = known((ms) => localIso(ms).slice(11, 19));

// Control characters, and those that hide text or turn it around, are shown as escapes.
const UNSEEN = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;
const escape = (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`;
export const visible = (text) => text.replaceAll("\r\n", "\n").replace(UNSEEN, escape);
export const name = (text) => (text === "" ? '""' : text.replace(UNSEEN, escape).replace(/[\t\n]/g, escape));

export const schemaKind = (kind) => ({ AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" })[kind] ?? kind;

// "0–3, 7"
export function ranges(numbers) {
  const runs = [];
  for (const number of numbers) {
    if (runs.at(-1)?.[1] === number - 1) runs.at(-1)[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(", ");
}

// One word for a POSIX shell.
export function word(value) {
  const text = String(value);
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  if (name(text) === text || text === "") return `'${text.replaceAll("'", "'\\''")}'`;
  const hex = (letter) => [...new TextEncoder().encode(letter)]
    .map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");
  return `$'${text.replace(/['\\]/g, "\\$&").replace(UNSEEN, hex).replace(/[\t\n]/g, hex)}'`;
}

let bootstrap = [];
export function setBootstrap(address) {
  bootstrap = !address || /^(localhost|127\.0\.0\.1):9092$/.test(address) ? [] : ["--bootstrap", address];
}

// command("topic create", ["orders"], ["--partitions", 3]). A name may begin with a dash.
export function command(verb, names = [], options = []) {
  const all = [...options, ...bootstrap];
  const words = names.some((one) => one.startsWith("-")) ? [...all, "--", ...names] : [...names, ...all];
  return ["moldau", verb, ...words.map(word)].join(" ");
}
