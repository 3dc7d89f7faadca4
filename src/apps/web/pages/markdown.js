// Reads a page of the manual. Only the lexer of marked is used: its tokens become nodes, and what
// looks like markup stays text.
import { Lexer } from "./marked.js";
import { manualPath, narrow, rowAnchor } from "./api.js";
import { Copy, html } from "./ui.js";

// A cell with more characters than this has sentences.
const SHORT_CELL = 60;
const COLUMNS_MAX = 3;
const isComment = (token) => token.type === "html" && token.text.startsWith("<!--");
// The binary has no pictures.
const isShown = (token) => !["space", "def", "image"].includes(token.type) && !isComment(token)
  && (token.type !== "paragraph" || token.tokens.some(isShown));
const textOf = (tokens) => tokens.filter(isShown).map((token) => (token.tokens ? textOf(token.tokens) : token.text ?? " ")).join("");

// Nothing for a file that is not a page of the manual.
function addressOf(href, { path, paths }) {
  const base = "https://manual.invalid/docs/";
  const url = new URL(href, base + path);
  const target = url.href.startsWith(base) && url.href.slice(base.length).split("#")[0];
  return paths.includes(target) && manualPath(target + url.hash);
}

function Link({ token, page }) {
  const label = nodesOf(token.tokens, page);
  if (/^https?:\/\//.test(token.href)) return html`<a href=${token.href} target="_blank" rel="noreferrer">${label}</a>`;
  const address = addressOf(token.href, page);
  return address ? html`<a href=${address}>${label}</a>` : label;
}

// A table whose sentences would not fit beside its other columns is shown row by row.
function Grid({ token: { header, rows }, page }) {
  const kind = (cell) => (cell.align === "right" ? "number" : cell.text.length > SHORT_CELL ? "long" : undefined);
  const labels = header.map((cell) => textOf(cell.tokens) || undefined);
  const data = (cell, column) => html`<td class=${kind(cell)} data-label=${labels[column]}>${nodesOf(cell.tokens, page)}</td>`;
  const head = (cell) => (cell.text ? html`<th scope="col" class=${kind(cell)}>${nodesOf(cell.tokens, page)}</th>` : html`<td />`);
  const byRows = (narrow.use() || header.length > COLUMNS_MAX) && rows.flat().some((cell) => kind(cell) === "long");
  return html`
    <div class="scroll ${byRows ? "by-rows" : ""}" role="group" aria-label="Table" tabindex="0"><table>
      ${!byRows && labels.some(Boolean) && html`<thead><tr>${header.map(head)}</tr></thead>`}
      <tbody>${rows.map((row) => html`<tr id=${row.anchor} tabindex=${row.anchor && -1}>${row.map(data)}</tr>`)}</tbody>
    </table></div>`;
}

// Commands wrap. Output and drawings need their columns, so they scroll.
const Code = ({ token: { lang, text } }) => html`
  <div class="command">${lang && !["text", "console"].includes(lang)
    ? html`<code>${text}</code><${Copy} text=${text} />` : html`<pre tabindex="0">${text}</pre>`}</div>`;

const WRAPPERS = { paragraph: "p", blockquote: "blockquote", list_item: "li", strong: "strong", em: "em", del: "del" };

function nodeOf(token, page) {
  const inner = () => nodesOf(token.tokens ?? token.items, page);
  if (token.type in WRAPPERS) return html`<${WRAPPERS[token.type]}>${inner()}<//>`;
  switch (token.type) {
    case "heading":
      return html`<${`h${token.depth}`} id=${token.anchor} tabindex="-1">
        <a href=${manualPath(`${page.path}#${token.anchor}`)}>${textOf(token.tokens)}</a><//>`;
    case "list": return token.ordered ? html`<ol start=${token.start}>${inner()}</ol>` : html`<ul>${inner()}</ul>`;
    case "code": return html`<${Code} token=${token} />`;
    case "codespan": return html`<code>${token.text}</code>`;
    case "table": return html`<${Grid} token=${token} page=${page} />`;
    case "link": return html`<${Link} token=${token} page=${page} />`;
    case "br": return html`<br />`;
    case "hr": return html`<hr />`;
    default: return token.tokens ? inner() : token.text ?? token.raw;
  }
}

const nodesOf = (tokens, page) => tokens.filter(isShown).map((token) => nodeOf(token, page));

// Gives headings their anchors as GitHub does. In the reference, a row that begins with a name in
// backticks gets one too: a setting, a metric or a finding.
function addAnchors(path, tokens) {
  const seen = new Map();
  const unique = (name) => {
    const before = seen.get(name) ?? 0;
    seen.set(name, before + 1);
    return before ? `${name}-${before}` : name;
  };
  for (const token of tokens) {
    if (token.type === "heading") {
      token.anchor = unique(textOf(token.tokens).toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-"));
    } else if (token.type === "table" && /^reference\/(?!commands)/.test(path)) {
      for (const row of token.rows) {
        const [first] = row[0].tokens;
        if (first?.type === "codespan") row.anchor = unique(rowAnchor(first.text));
      }
    }
  }
}

// `paths` are those of all pages. A page begins with its title.
export function readPage(path, text, paths) {
  const tokens = Lexer.lex(text).filter(isShown);
  addAnchors(path, tokens);
  let nodes;
  return {
    title: textOf(tokens[0].tokens),
    headings: tokens.filter(({ type, depth }) => type === "heading" && (depth === 2 || depth === 3))
      .map((token) => ({ address: manualPath(`${path}#${token.anchor}`), heading: textOf(token.tokens), level: token.depth })),
    nodes: () => (nodes ??= nodesOf(tokens.slice(1), { path, paths })),
  };
}
