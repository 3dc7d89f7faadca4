// The manual: a page with its headings, or what a search has found. The reader of Markdown and the
// pages are fetched when they are first needed.
import { useEffect, useLayoutEffect, useRef, useState } from "./hooks.js";
import { manualPath, narrow, request, rowAnchor, withQuery } from "./api.js";
import * as format from "./format.js";
import { Card, Empty, Heading, Search, View, html } from "./ui.js";

const files = new Map();

// What has failed is tried again the next time.
function fileOf(path, read) {
  if (!files.has(path)) {
    files.set(path, request(`/assets/manual/${path}`, { read: String }).then(read).catch((error) => {
      files.delete(path);
      throw error;
    }));
  }
  return files.get(path);
}

const allPaths = () => fileOf("", (text) => text.trim().split("\n"));

async function pageAt(path) {
  const [paths, { readPage }] = await Promise.all([allPaths(), import("./markdown.js")]);
  return fileOf(path, (text) => readPage(path, text, paths));
}

async function pageOfAddress(pathname) {
  const wanted = pathname.replace(/(\.md|\/)$/, "");
  const path = (await allPaths()).find((one) => manualPath(one) === wanted);
  if (!path) throw { status: 404, message: "The manual has no such page. Search for its subject." };
  return pageAt(path);
}

const searchFor = (search) => request(withQuery("/v1/manual", { search }));

// {data, error} of load(argument). The last data stays until there is new, so results do not blink.
function useLoaded(load, argument) {
  const [state, setState] = useState({});
  useEffect(() => {
    let wanted = true;
    load(argument).then((data) => ({ data }), (error) => ({ error })).then((next) => wanted && setState(next));
    return () => { wanted = false; };
  }, [argument]);
  return state;
}

function Results({ text }) {
  const view = useLoaded(searchFor, text);
  return html`<${Card}><${View} of=${view}>${({ total, complete, items }) => (total === 0
    ? html`<div role="status"><${Empty} icon="search" title="Nothing matches"><p>No section has any of these words.</p><//></div>` : html`
    <p class="tools muted" role="status">
      ${format.counted(total, "section has", "sections have")} ${complete ? "these words" : "some of these words"}.
      ${total > items.length && ` Here are the best ${items.length}.`}
    </p>
    <ul class="results" aria-label="Results">${items.map(({ manual, title, heading, name, excerpt }) => html`
      <li>
        <a href=${manualPath(name ? `${manual}#${rowAnchor(name)}` : manual)}>${title}${(name ?? heading) && `: ${name ?? heading}`}</a>
        <p class="muted">${excerpt.map((part, index) => (index % 2 ? html`<mark>${part}</mark>` : part))}</p>
      </li>`)}
    </ul>`)}<//><//>`;
}

function Article({ page, url }) {
  const article = useRef();
  const folded = narrow.use();
  // The browser looks for an anchor before the page is there, and not at all after a click.
  useLayoutEffect(() => {
    const sought = [...article.current.querySelectorAll("[id]")].find(({ id }) => `#${encodeURI(id)}` === url.hash);
    sought?.scrollIntoView();
    sought?.focus({ preventScroll: true });
    sought?.classList.add("sought");
    return () => sought?.classList.remove("sought");
  }, [url]);
  return html`
    ${page.headings.length > 0 && html`
      <nav class="contents" aria-label="On this page">
        <details open=${!folded}>
          <summary>On this page</summary>
          ${page.headings.map(({ address, heading, level }) => html`
            <a href=${address} class=${level > 2 ? "lower" : ""}
              aria-current=${address === url.pathname + url.hash ? "location" : undefined}>${heading}</a>`)}
        </details>
      </nav>`}
    <article class="card prose" ref=${article}>${page.nodes()}</article>`;
}

export function Manual({ url }) {
  const view = useLoaded(pageOfAddress, url.pathname);
  const text = url.searchParams.get("search")?.trim();
  const isFront = url.pathname === "/manual";
  return html`
    <${Heading} title=${(!text && view.data?.title) || "Manual"} parent=${!isFront && !text && ["Manual", "/manual"]}>
      <${Search} label="Search the manual" />
    <//>
    <div class="manual">${text ? html`<${Results} text=${text} />`
      : view.data ? html`<${Article} page=${view.data} url=${url} />` : html`<${Card}><${View} of=${view} /><//>`}</div>`;
}
