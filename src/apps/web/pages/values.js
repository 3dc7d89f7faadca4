// Keys, values and headers: JSON laid out, text as it is, and anything else as hex.
import * as format from "./format.js";
import { html } from "./ui.js";

// More would make a page of very many elements.
const COLOURED_LENGTH_MAX = 100000;
const DEPTH_MAX = 30;
const TOKENS = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

export function parsed(field) {
  if (!field?.text || field.cut || !/^\s*[{[]/.test(field.text)) return null;
  try {
    return JSON.parse(field.text);
  } catch {
    return null;
  }
}

// From the text's own tokens: parsing would round large numbers, and drop repeated keys.
function laidOut(text) {
  const tokens = text.match(TOKENS);
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  const parts = tokens.map((token, index) => {
    if (token === "{" || token === "[") return depth++, /^[}\]]/.test(tokens[index + 1]) ? token : token + line();
    if (token === "}" || token === "]") return depth--, /^[{[]/.test(tokens[index - 1]) ? token : line() + token;
    if (token === "," || token === ":") return token + (token === "," ? line() : " ");
    if (text.length > COLOURED_LENGTH_MAX) return format.visible(token);
    const kind = !token.startsWith('"') ? "atom" : tokens[index + 1] === ":" ? "key" : "string";
    return html`<span class="json-${kind}">${format.visible(token)}</span>`;
  });
  return text.length > COLOURED_LENGTH_MAX ? parts.join("") : parts;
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
  if (field.text != null) return html`<bdi><${Marked} text=${field.text} search=${search} /></bdi>`;
  return html`<span class="absent">hex </span>${[...atob(field.base64).slice(0, 64)].map(hex).join(" ")}`;
}

export const kindOf = (field) => (field.text == null ? "binary" : parsed(field) ? "JSON" : "text");

export function Whole({ field, label }) {
  const kind = kindOf(field);
  return html`
    <pre class="value ${kind}" tabindex="0" role="group" aria-label=${label}>${
      kind === "binary" ? dump(atob(field.base64)) : kind === "JSON" ? laidOut(field.text) : format.visible(field.text)}</pre>`;
}
