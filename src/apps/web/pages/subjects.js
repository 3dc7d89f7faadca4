// The subjects of the schema registry, and what has changed from version to version.
import { useMemo } from "./hooks.js";
import { go, here, subjectPath, useLive, useQuery, withQuery } from "./api.js";
import { difference } from "./difference.js";
import * as format from "./format.js";
import { Badge, Card, Command, Copy, Empty, Heading, List, Name, Search, Stats, Table, View, html, usePage } from "./ui.js";
import { jsonLines } from "./values.js";

const SubjectLink = ({ name, version }) => html`<a href=${withQuery(subjectPath(name), { version })}><${Name} text=${name} /></a>`;

export function Subjects() {
  const view = useLive(withQuery("/v1/subjects", { search: useQuery().search, ...usePage() }));
  const columns = [
    { head: "Subject", kind: "wide", cell: (subject) => html`<${SubjectLink} name=${subject.name} />` },
    { head: "Format", cell: (subject) => subject.format && html`<${Badge}>${format.schemaKind(subject.format)}<//>` },
    { head: "Latest version", kind: "number", cell: (subject) => subject.version ?? format.NONE },
    { head: "Schema id", kind: "number minor", cell: (subject) => subject.id ?? format.NONE },
  ];
  const empty = view.data?.enabled ? html`
    <${Empty} icon="subjects" title="No subjects"><p>A serializer registers its schema when it first writes. So does this command:</p>
      <${Command} text=${format.command("schema add", ["orders-value", "order.avsc"])} /><//>` : html`
    <${Empty} icon="subjects" title="The schema registry is off"><p>Set <code>moldau.registry.listener</code> on every broker.</p><//>`;
  return html`
    <${Heading} title="Schemas" badges=${view.data && html`<${Badge}>${format.count(view.data.total)}<//>`} />
    <${Card}>
      <div class="tools"><${Search} label="Search subjects" /></div>
      <${List} of=${view} label="Subjects" columns=${columns} keyOf=${(subject) => subject.name} empty=${empty} />
    <//>`;
}

// A new version may differ only in what it refers to.
const linesOf = (schema) => [
  ...(schema.format === "PROTOBUF" ? schema.text.trimEnd().split("\n") : jsonLines(schema.text)),
  ...schema.references.map(({ name, subject, version }) => `// ${name} is version ${version} of ${subject}`),
];

function Text({ schema, against }) {
  const lines = useMemo(() => difference(linesOf(against ?? schema), linesOf(schema)), [schema, against]);
  const count = (sign) => lines.filter((line) => line[0] === sign).length;
  const line = ([sign, text]) => {
    const shown = `${against ? `${sign} ` : ""}${format.visible(text)}\n`;
    return sign === "+" ? html`<ins class="good">${shown}</ins>` : sign === "-" ? html`<del class="danger">${shown}</del>` : html`<span>${shown}</span>`;
  };
  return html`
    <div class="field padded">
      <p class="split"><span class="muted">${against && `${format.counted(count("+"), "line")} added and ${format.count(count("-"))} removed since version ${against.version}`}</span>
        <${Copy} text=${schema.text} /></p>
      <pre class="value difference" tabindex="0" role="group" aria-label="Schema">${lines.map(line)}</pre>
    </div>`;
}

export function Subject({ name }) {
  const { version, against } = useQuery();
  const view = useLive(withQuery(`/v1${subjectPath(name)}`, { version, against: against !== "none" && against }));
  return html`
    <${Heading} title=${name} parent=${["Schemas", "/subjects"]} badges=${view.data && html`<${Badge}>${format.schemaKind(view.data.schema.format)}<//>`} />
    <${View} of=${view}>${({ schema, versions, compatibility, against: other }) => {
      const compared = against === "none" ? null : other;
      const options = versions.map((one) => html`<option value=${one}>${one}</option>`).reverse();
      return html`
        <${Stats} items=${[["Versions", format.count(versions.length)], ["Schema id", schema.id, `of version ${schema.version}`],
          ["Compatibility", compatibility?.toLowerCase().replace("_", ", ") ?? format.NONE]]} />
        <${Card}>
          <div class="tools">
            <label>Version <select class="inline" name="version" value=${schema.version} onChange=${({ target }) => go(here({ version: target.value, against: null }))}>${options}</select></label>
            <label>compared with <select class="inline" name="against" value=${compared?.version ?? "none"} onChange=${({ target }) => go(here({ against: target.value }))}>
              <option value="none">none</option>${options}</select></label>
          </div>
          <${Text} schema=${schema} against=${compared} />
        <//>
        ${schema.references.length > 0 && html`
          <${Card} title="References"><${Table} label="References" rows=${schema.references} columns=${[
            { head: "Name", kind: "wide", cell: (one) => html`<${Name} text=${one.name} />` },
            { head: "Subject", kind: "wide", cell: (one) => html`<${SubjectLink} name=${one.subject} version=${one.version} />` },
            { head: "Version", kind: "number", cell: (one) => one.version },
          ]} /><//>`}`;
    }}<//>`;
}
