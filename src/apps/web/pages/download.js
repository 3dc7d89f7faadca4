// Saves all records of a list or search as lines of JSON, as `moldau consume --json` prints them.
import { useEffect, useRef, useState } from "./hooks.js";
import { request, withQuery } from "./api.js";
import * as format from "./format.js";
import { html } from "./ui.js";
import { readable } from "./values.js";

// The browser holds the file until it is whole.
const RECORDS_MAX = 100000;
const BYTES_MAX = 256e6;
const NOT_COMPARABLE = 4;

// Decoded JSON goes in as it is: parsing would round large numbers.
function member(name, field) {
  if (field?.decoded && !field.decoded.cut) {
    const message = field.schema.message ? `,"${name}_message":${JSON.stringify(field.schema.message)}` : "";
    return `"${name}":${field.decoded.text.replace(/[\r\n]/g, " ")},"${name}_schema":${JSON.stringify(field.schema.id ?? field.schema.guid)}${message}`;
  }
  return field && field.text == null ? `"${name}_base64":"${field.base64}"` : `"${name}":${JSON.stringify(field?.text ?? null)}`;
}

const isCut = ({ key, value, headers, header_count: count }) => headers.length < count
  || [key, value, ...headers.map((header) => header.value)].some((field) => field?.cut && readable(field).cut);

function lineOf(topic, record) {
  const headers = record.headers.map((header) => `{"key":${JSON.stringify(header.key)},${member("value", header.value)}}`);
  const place = JSON.stringify({ topic, partition: record.partition, offset: record.offset }).slice(1, -1);
  return `{${place},"timestamp":${record.time ?? -1},${member("key", record.key)},${member("value", record.value)},"headers":[${headers}]${isCut(record) ? ',"cut":true' : ""}}\n`;
}

function save(name, lines) {
  const href = URL.createObjectURL(new Blob(lines, { type: "application/x-ndjson" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

// Yields the lines, and what they lack.
async function collect({ topic, url, wholeUrl, signal, onCount }) {
  const lines = [];
  const gaps = new Set();
  let [bytes, cut, cursor] = [0, 0, null];
  do {
    const page = await request(withQuery(url, { cursor, limit: 500 }), { signal });
    for (let record of page.items) {
      if (lines.length === RECORDS_MAX || bytes > BYTES_MAX) {
        return { lines, gaps: [...gaps, `further records: a download ends at ${format.count(RECORDS_MAX)} records or ${format.bytes(BYTES_MAX)}, and moldau consume has no limit`] };
      }
      if (readable(record.value)?.cut) {
        record = (await request(wholeUrl(record), { signal })).items.find((one) => one.offset === record.offset) ?? record;
      }
      cut += isCut(record);
      bytes += lines[lines.push(lineOf(topic, record)) - 1].length;
    }
    page.not_seen.forEach((reason) => gaps.add(reason));
    if (page.undecoded) gaps.add("matches in records that could not be decoded");
    if (page.field_tests.some((test) => test.evidence === NOT_COMPARABLE)) gaps.add("matches among values that the filter cannot compare");
    cursor = page.next;
    onCount(lines.length);
  } while (cursor);
  return { lines, gaps: [...gaps, ...(cut ? [`the ends of ${format.counted(cut, "record")} marked "cut", which moldau consume prints whole`] : [])] };
}

// `onEnd` gets {tone, text}.
export function Download({ topic, url, wholeUrl, onEnd }) {
  const [count, setCount] = useState(null);
  const running = useRef();
  useEffect(() => () => running.current?.abort(), [url]);
  const run = async () => {
    const { signal } = (running.current = new AbortController());
    setCount(0);
    onEnd(null);
    try {
      const { lines, gaps } = await collect({ topic, url, wholeUrl, signal, onCount: setCount });
      save(`${topic}.jsonl`, lines);
      onEnd({ tone: gaps.length ? "warning" : "note",
        text: `Downloaded ${format.counted(lines.length, "record")}.${gaps.length ? ` The file lacks ${gaps.join("; ")}.` : ""}` });
    } catch (error) {
      if (!signal.aborted) onEnd({ tone: "danger", text: `Nothing was downloaded. ${error.message}` });
    }
    setCount(null);
  };
  return count === null ? html`<button class="small" onClick=${run}>Download</button>`
    : html`<button class="small" onClick=${() => running.current.abort()}>Cancel the download (${format.count(count)})</button>`;
}
