// Keys, values and headers: JSON laid out, text as it is, and anything else as hex.
import * as format from "./format.js";
import { html } from "./ui.js";

// More would make a page of very many elements.
const COLOURED_LENGTH_MAX = 100000;
const DEPTH_MAX = 30;
const TOKENS = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

// What a schema makes of it, if any does.
export const readable = (field) => field?.decoded ?? field;
export const schemaName = ({ id, guid, message }) => `schema ${id ?? guid}${message ? ` (${format.name(message)})` : ""}`;

// Letters that a writer has escaped are shown as letters; what would hide or end a string is not.
const withLetters = (text) => text.replace(/\\\\|\\\/|(\\u[0-9a-f]{4})+/gi, (escapes) => (escapes === "\\\\" ? escapes : JSON.stringify(JSON.parse(`"${escapes}"`)).slice(1, -1)));
// Such as a stack trace.
const withLines = (token, indent) => token.replace(/\\r\\n|\\./g, (escape) => (escape.endsWith("n") ? indent : escape === "\\t" ? "    " : escape));

export function parsed(field) {
  if (!field?.text || field.cut || !/^\s*[{[]/.test(field.text)) return null;
  try {
    return JSON.parse(field.text);
  } catch {
    return null;
  }
}

// From the text's own tokens: parsing would round large numbers, and drop repeated keys.
function laidOut(text, show) {
  const tokens = text.match(TOKENS) ?? [];
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  return tokens.map((token, index) => {
    if (token === "{" || token === "[") return depth++, /^[}\]]/.test(tokens[index + 1]) ? token : token + line();
    if (token === "}" || token === "]") return depth--, /^[{[]/.test(tokens[index - 1]) ? token : line() + token;
    if (token === "," || token === ":") return token + (token === "," ? line() : " ");
    return show(withLetters(token), !token.startsWith('"') ? "atom" : tokens[index + 1] === ":" ? "key" : "string", `${line()}  `);
  });
}

export const jsonLines = (text) => laidOut(text, (token) => token).join("").split("\n");

// The strings of `above` stand above it already, and would push the other members out of sight.
function coloured(text, above) {
  const plain = text.length > COLOURED_LENGTH_MAX;
  const parts = laidOut(text, (token, kind, indent) => {
    if (kind === "string" && !plain && above.length > 0 && above.includes(JSON.parse(token))) return html`<span class="absent">shown above</span>`;
    const shown = format.visible(token.slice(1, -3).includes("\\n") ? withLines(token, indent) : token);
    return plain ? shown : html`<span class="json-${kind}">${shown}</span>`;
  });
  return plain ? parts.join("") : parts;
}

const hex = (letter) => letter.charCodeAt(0).toString(16).padStart(2, "0");

function dump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.slice(at, at + 16);
    lines.push(`${at.toString(16).padStart(6, "0")}  ${[...row].map(hex).join(" ").padEnd(47)}  ${row.replace(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n");
}

// The line with what was searched for marked, and beginning near it.
export function Marked({ text, search }) {
  const line = format.visible(text).replace(/\s+/g, " ");
  const lower = (value) => value.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const at = search ? lower(line).indexOf(lower(search)) : -1;
  if (at < 0) return line.slice(0, 400);
  const end = at + search.length;
  return html`${at > 60 ? `…${line.slice(at - 30, at)}` : line.slice(0, at)}<mark>${line.slice(at, end)}</mark>${line.slice(end, end + 400)}`;
}

// On one line.
export function Preview({ field, search, absent = "null" }) {
  if (!field) return html`<span class="absent">${absent}</span>`;
  if (field.bytes === 0) return html`<span class="absent">empty</span>`;
  const { text } = readable(field);
  if (text != null) return html`<bdi><${Marked} text=${/^\s*[{["]/.test(text) && !(search && text.includes(search)) ? withLetters(text) : text} search=${search} /></bdi>`;
  return html`${field.schema && html`<span class="badge warning">${schemaName(field.schema)}</span> `}<span class="absent">hex </span>${[...atob(field.base64).slice(0, 64)].map(hex).join(" ")}`;
}

export const kindOf = (field) => (field.text == null ? "binary" : parsed(field) ? "JSON" : "text");

export function Whole({ field, label, above = [] }) {
  const kind = kindOf(field);
  return html`
    <pre class="value ${kind}" tabindex="0" role="group" aria-label=${label}>${
      kind === "binary" ? dump(atob(field.base64)) : kind === "JSON" ? coloured(field.text, above) : format.visible(field.text)}</pre>`;
}
