// The dialog that produces a record. What is typed stays text all the way: parsing would round numbers.
import { useState } from "./hooks.js";
import { request, topicPath, useOnce, useSubjects } from "./api.js";
import { Dialog, Pairs, isPair, linesOf, number, option, pairsOf } from "./changes.js";
import * as format from "./format.js";
import { Notice, html } from "./ui.js";
import { schemaName } from "./values.js";

// As internal/produce.cc has it, a key that is a string needs no quotes.
function keyAsJson(key, { text }) {
  const isAtom = /^(-?\d[\d.eE+-]*|true|false)$/.test(key) && !text.includes('"string"');
  return isAtom || /^["{[]/.test(key) ? key : JSON.stringify(key);
}

// `by` has the subject that encodes the key, and that of the value.
function produceCommand(topic, { key, value = "", headers, partition, tombstone }, by) {
  const piped = (line, options) => `printf '%s\\n' ${format.word(line)} | ${format.command("produce", [topic], options)}`;
  if (by.key || by.value || (!tombstone && value.includes("\n"))) {
    const rest = JSON.stringify({ partition: number(partition), headers: Object.fromEntries(pairsOf(headers)) }).slice(1);
    return piped(`{"key":${by.key ? keyAsJson(key, by.key.schema) : JSON.stringify(key || null)},"value":${
      by.value ? value.replaceAll("\n", " ") : JSON.stringify(tombstone ? null : value)},${rest}`,
    ["--json-lines", ...option("--key-schema", by.key?.name), ...option("--schema", by.value?.name),
      ...option("--key-message", by.key?.message), ...option("--message", by.value?.message)]);
  }
  const options = [...option("--key", key), ...option("--partition", partition), ...pairsOf(headers).flatMap((pair) => ["--header", pair.join("=")])];
  return tombstone ? `echo | ${format.command("produce", [topic], [...options, "--null"])}` : piped(value, options);
}

// `named` is the schema of that part in the topic's newest record.
function Encoding({ part, subject: { data, error }, named, box, message }) {
  if (data) {
    return html`
      <label class="toggle"><input ...${box} /><span>Encode the ${part} from JSON as ${format.schemaKind(data.schema.format)}, by
        ${" "}version ${data.schema.version} of <code>${data.name}</code></span></label>
      ${box.checked && data.schema.format === "PROTOBUF" && html`
        <label>Message of the ${part}<input placeholder="by @type, or the first of the schema" autocomplete="off" spellcheck=${false} ...${message} /></label>`}
      ${!box.checked && html`<${Notice}>The ${part} is written as plain text, which this schema's deserializers cannot read.<//>`}`;
  }
  if (error && error.status !== 404) {
    return html`
      <${Notice}>The ${part} may have a schema. ${format.visible(error.message)}<//>
      <label class="toggle"><input ...${box} /><span>Encode the ${part} from JSON if it has one</span></label>`;
  }
  return error && named && html`<${Notice}>The newest ${part} names ${schemaName(named)}, but this cluster's registry has no subject with the topic's name.
    ${" "}So this ${part} is written as plain text. <code>moldau produce</code> takes any subject and registry.<//>`;
}

function ProduceDialog({ topic, onClose }) {
  const subjects = useSubjects(topic);
  const records = useOnce(`/v1${topicPath(topic, "/records")}?limit=1&bytes=1`);
  const newest = records.data?.items[0];
  const encoding = (part, bind, check) => html`
    <${Encoding} part=${part} subject=${subjects[part]} named=${newest?.[part]?.schema} box=${check(`encode_${part}`)} message=${bind(`${part}_message`)} />`;
  const encoder = (part, values) => values[`encode_${part}`] && subjects[part].data
    && { ...subjects[part].data, message: values[`${part}_message`] };
  // Where the page knows no subject, a ticked box leaves the choice to the node.
  const encodes = (part, values) => (values[`encode_${part}`] ? subjects[part].data && true : false);
  return html`
    <${Dialog} title="Produce a record" verb="Produce" onClose=${onClose} initial=${{ encode_key: true, encode_value: true }}
      fields=${(values, bind, check) => html`
        <div class="row">
          <label>Key<input placeholder="none" required=${values.tombstone} autocomplete="off" spellcheck=${false} ...${bind("key")} /></label>
          <label>Partition<input type="number" min="0" placeholder="by the key" ...${bind("partition")} /></label>
        </div>
        ${encoding("key", bind, check)}
        <label>Value<textarea rows="4" spellcheck=${false} disabled=${values.tombstone} ...${bind("value")} /></label>
        ${!values.tombstone && encoding("value", bind, check)}
        <label class="toggle"><input ...${check("tombstone")} />A tombstone, which deletes the key from a compacted topic</label>
        <${Pairs} label="Headers" field=${bind("headers")} />`}
      plan=${(values) => ({
        confirm: values.tombstone ? topic : null,
        blocked: !linesOf(values.headers).every(isPair) || [subjects.key, subjects.value, records].some(({ data, error }) => !data && !error),
        command: produceCommand(topic, values, { key: values.key && encoder("key", values), value: !values.tombstone && encoder("value", values) }),
        async run() {
          const body = { key: values.key || null, value: values.tombstone ? null : values.value ?? "",
            encode_key: encodes("key", values), encode_value: encodes("value", values),
            key_message: encoder("key", values)?.message, value_message: encoder("value", values)?.message,
            partition: number(values.partition), headers: Object.fromEntries(pairsOf(values.headers)) };
          const { partition, offset, warnings } = await request(`/v1${topicPath(topic, "/produce")}`, { method: "POST", body });
          const done = `Produced to partition ${partition}, at offset ${format.count(offset)}.`;
          return warnings.length ? { warning: `${done} Warning: ${warnings.join(". Also, ")}.` } : done;
        },
      })} />`;
}

export function Produce({ topic }) {
  const [open, setOpen] = useState(false);
  return html`
    <button class="primary" onClick=${() => setOpen(true)}>Produce</button>
    ${open && html`<${ProduceDialog} topic=${topic} onClose=${() => setOpen(false)} />`}`;
}
