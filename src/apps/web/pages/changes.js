// The dialogs that change the cluster. Each shows the command that does the same, and one that
// destroys something asks for its name.
import { useEffect, useLayoutEffect, useRef, useState } from "./hooks.js";
import { go, groupPath, refresh, request, toast, topicPath, withQuery } from "./api.js";
import * as format from "./format.js";
import { Command, Name, Notice, Prose, Table, html } from "./ui.js";

// `fields(values, bind)` makes the form, and `plan(values)` says what it would do:
// {command, confirm: the name to ask for, blocked: whether it is not ready, run()}. run() yields a
// sentence, or {warning}, which stays until the dialog is closed.
export function Dialog({ title, verb, danger, initial = {}, fields, plan, onClose }) {
  const dialog = useRef();
  const [values, setValues] = useState(initial);
  const [state, setState] = useState({});
  useLayoutEffect(() => dialog.current.showModal(), []);
  const set = (key, value) => setValues((old) => ({ ...old, [key]: value }));
  const bind = (key) => ({ name: key, value: values[key] ?? "", onInput: ({ target }) => set(key, target.value) });
  const check = (key) => ({ type: "checkbox", checked: Boolean(values[key]), onChange: ({ target }) => set(key, target.checked) });
  const { command, confirm, blocked, run } = plan(values);
  const unconfirmed = confirm != null && (values.confirm ?? "") !== format.name(confirm);
  const submit = async (event) => {
    event.preventDefault();
    setState({ busy: true });
    try {
      const done = await run();
      if (done.warning && dialog.current) setState(done);
      else {
        toast.set({ text: done.warning ?? done });
        dialog.current?.close();
      }
      refresh();
    } catch (error) {
      setState({ error });
    }
  };
  return html`
    <dialog ref=${dialog} onClose=${onClose} aria-labelledby="dialog-title">
      <form onSubmit=${submit}>
        <h2 id="dialog-title">${title}</h2>
        ${fields(values, bind, check)}
        ${confirm != null && html`
          <label><span>Type <code><${Name} text=${confirm} /></code> to confirm</span><input ...${bind("confirm")} autocomplete="off" spellcheck=${false} /></label>`}
        <div class="equivalent"><p class="muted">The same in a terminal</p><${Command} text=${command} /></div>
        ${state.error && html`<${Notice} tone="danger"><${Prose} text=${state.error.message} />
          ${state.error.status === 0 && " The change may have been made all the same."}<//>`}
        ${state.warning && html`<${Notice}><${Prose} text=${state.warning} /><//>`}
        <div class="actions">
          <button type="button" onClick=${() => dialog.current.close()}>${state.warning ? "Close" : "Cancel"}</button>
          <button class=${danger || confirm != null ? "destroy" : "primary"} disabled=${state.busy || Boolean(state.warning) || blocked || unconfirmed}>${state.busy ? "Working…" : verb}</button>
        </div>
      </form>
    </dialog>`;
}

export function Change({ label, name, kind = "", ...dialog }) {
  const [open, setOpen] = useState(false);
  return html`
    <button class=${kind} aria-label=${name} onClick=${() => setOpen(true)}>${label}</button>
    ${open && html`<${Dialog} title=${label} verb=${label} ...${dialog} onClose=${() => setOpen(false)} />`}`;
}

// Lines of KEY=VALUE.
export const linesOf = (text = "") => text.split("\n").map((line) => line.trim()).filter(Boolean);
export const isPair = (line) => line.indexOf("=") > 0;
export const pairsOf = (text) => linesOf(text).filter(isPair).map((line) => [line.slice(0, line.indexOf("=")).trim(), line.slice(line.indexOf("=") + 1).trim()]);
export const option = (flag, value) => (value ? [flag, value] : []);
export const number = (text) => (text ? Number(text) : undefined);
export const Pairs = ({ label, example, field }) => html`
  <label><span>${label} <span class="muted">one <code>name=value</code> a line</span></span>
    <textarea rows="2" placeholder=${example} spellcheck=${false} aria-invalid=${!linesOf(field.value).every(isPair)} ...${field} /></label>`;

export const CreateTopic = () => html`
  <${Change} label="Create topic" verb="Create" kind="primary"
    fields=${(_, bind) => html`
      <label>Name<input required maxlength="249" autocomplete="off" spellcheck=${false} ...${bind("name")} /></label>
      <div class="row">
        <label>Partitions<input type="number" min="1" placeholder="default" ...${bind("partitions")} /></label>
        <label>Replicas<input type="number" min="1" placeholder="default" ...${bind("replicas")} /></label>
      </div>
      <${Pairs} label="Settings" example="retention.ms=7d" field=${bind("settings")} />`}
    plan=${({ name, partitions, replicas, settings }) => ({
      blocked: !linesOf(settings).every(isPair),
      command: format.command("topic create", [name || "NAME"], [...option("--partitions", partitions),
        ...option("--replication-factor", replicas), ...pairsOf(settings).flatMap((pair) => ["--config", pair.join("=")])]),
      async run() {
        const body = { name, partitions: number(partitions), replicas: number(replicas), settings: Object.fromEntries(pairsOf(settings)) };
        await request("/v1/topics", { method: "POST", body });
        go(topicPath(name));
        return `Created ${name}.`;
      },
    })} />`;

const Delete = ({ kind, name, path, loss }) => html`
  <${Change} label="Delete" title=${`Delete ${kind}`} kind="risky" fields=${() => html`<p>${loss} This cannot be undone.</p>`}
    plan=${() => ({
      confirm: name,
      command: format.command(`${kind} delete`, [name]),
      async run() {
        await request(withQuery(`/v1${path}`, { confirm: name }), { method: "DELETE" });
        go(`/${kind}s`);
        return `Deleted ${format.name(name)}.`;
      },
    })} />`;

export const DeleteTopic = ({ topic }) => html`<${Delete} kind="topic" name=${topic} path=${topicPath(topic)} loss="All its records are destroyed." />`;
export const DeleteGroup = ({ group }) => html`
  <${Delete} kind="group" name=${group} path=${groupPath(group)} loss="Its committed offsets are destroyed, so its consumers start over." />`;

// As internal/changes.cc has it.
const DECIDES_WHAT_IS_KEPT = /retention\.|compaction\.|^cleanup\.policy$|^unclean\.leader\.election\.enable$/;

export function ChangeSetting({ topic, setting }) {
  const risky = DECIDES_WHAT_IS_KEPT.test(setting.name);
  return html`
    <${Change} label="Change" name=${`Change ${setting.name}`} kind="small" title=${setting.name} initial=${{ value: setting.value?.text }}
      fields=${(values, bind, check) => html`
        <p>${setting.meaning}</p>
        <label><span>Value ${/(\.ms|bytes)$/.test(setting.name) && html`<span class="muted">may have a unit, as in ${setting.name.endsWith("ms") ? "7d" : "1GiB"}</span>`}</span>
          <input autocomplete="off" spellcheck=${false} disabled=${values.unset} ...${bind("value")} /></label>
        ${setting.source === "topic" && html`<label class="toggle"><input ...${check("unset")} />Remove the topic's override</label>`}
        ${risky && html`<${Notice}>This setting decides which records are kept. Records that it removes are gone.<//>`}`}
      plan=${({ value = "", unset }) => ({
        confirm: risky ? topic : null,
        command: unset ? format.command("config unset topic", [topic, setting.name]) : format.command("config set topic", [topic, `${setting.name}=${value}`]),
        async run() {
          const body = { settings: { [setting.name]: unset ? null : value }, confirm: topic };
          await request(`/v1${topicPath(topic, "/settings")}`, { method: "PATCH", body });
          return `Changed ${setting.name}.`;
        },
      })} />`;
}

export const Fork = ({ topic }) => html`
  <${Change} label="Fork" title="Fork the topic"
    fields=${(_, bind, check) => html`
      <p>A new topic gets the committed records up to a time, at the same offsets. This topic stays as it is.</p>
      <div class="row">
        <label>Name<input required maxlength="249" autocomplete="off" spellcheck=${false} ...${bind("name")} /></label>
        <label><span>Up to <span class="muted">now, if empty</span></span><input type="datetime-local" step="1" ...${bind("time")} /></label>
      </div>
      <label class="toggle"><input ...${check("groups")} />With the offsets of its groups</label>
      <label class="toggle"><input ...${check("force")} />Even if compaction has removed values of that time</label>`}
    plan=${({ name, time, groups, force }) => ({
      command: format.command("topic fork", [topic, name || "NEW"], ["--at", time ? new Date(time).toISOString() : "now",
        ...(groups ? ["--groups"] : []), ...(force ? ["--force"] : [])]),
      async run() {
        const body = { name, time: time ? new Date(time).getTime() : undefined, groups, force };
        const { problems } = await request(`/v1${topicPath(topic, "/fork")}`, { method: "POST", body });
        if (problems.length) throw { message: `The fork ${name} is made, but some groups have no offsets in it: ${problems.join("; ")}` };
        go(topicPath(name));
        return `Forked ${topic} as ${name}.`;
      },
    })} />`;

function resetBody({ to, topic, time, offset, shift }) {
  const value = { time: time && new Date(time).getTime(), offset, shift }[to];
  if (to !== "beginning" && to !== "end" && (value == null || value === "")) return null;
  return { to, topic: topic || undefined, value: value == null ? undefined : Number(value) };
}

function ResetPreview({ group, body }) {
  const [state, setState] = useState({});
  useEffect(() => {
    const own = new AbortController();
    setState({});
    if (body) {
      request(`/v1${groupPath(group, "/reset")}`, { method: "POST", body, signal: own.signal })
        .then(setState, (error) => own.signal.aborted || setState({ error }));
    }
    return () => own.abort();
  }, [JSON.stringify(body)]);
  if (state.error) return html`<${Notice}>${format.visible(state.error.message)}<//>`;
  const effect = ({ committed, offset }) => (committed == null ? "begins" : offset === committed ? "stays"
    : offset > committed ? `skips ${format.count(offset - committed)}` : `reads ${format.count(committed - offset)} again`);
  return html`<div class="preview">${state.items ? html`
    <${Table} label="Preview" rows=${state.items} columns=${[
      { head: "Partition", kind: "wide", cell: (step) => html`<${Name} text=${`${step.topic}-${step.partition}`} />` },
      { head: "Now", kind: "number", cell: (step) => format.count(step.committed) },
      { head: "Then", kind: "number", cell: (step) => format.count(step.offset) },
      { head: "Effect", kind: "number", cell: effect },
    ]} />` : html`<p class="padded muted">The preview appears here.</p>`}</div>`;
}

export function ResetGroup({ group }) {
  const topics = [...new Set(group.partition_page.items.map((place) => place.topic))];
  return html`
    <${Change} label="Reset offsets" verb="Reset" initial=${{ to: "beginning" }}
      fields=${(values, bind) => html`
        ${group.member_count > 0 && html`<${Notice}>The group has active members, so its offsets cannot be reset. Stop them first.<//>`}
        <div class="row">
          <label>Topic<select ...${bind("topic")}><option value="">All topics</option>${topics.map((topic) => html`<option>${topic}</option>`)}</select></label>
          <label>To<select ...${bind("to")}>
            <option value="beginning">The beginning</option><option value="end">The end</option><option value="time">A time</option>
            <option value="offset">An offset</option><option value="shift">Some records on or back</option></select></label>
        </div>
        ${values.to === "time" && html`<label>Time<input type="datetime-local" step="1" required ...${bind("time")} /></label>`}
        ${values.to === "offset" && html`<label>Offset<input type="number" min="0" required ...${bind("offset")} /></label>`}
        ${values.to === "shift" && html`<label><span>Records <span class="muted">back when negative</span></span><input type="number" required ...${bind("shift")} /></label>`}
        <${ResetPreview} group=${group.name} body=${resetBody(values)} />`}
      plan=${(values) => {
        const body = resetBody(values);
        const place = !body ? ["--to", "PLACE"] : body.to === "shift" ? [`--shift=${body.value}`]
          : ["--to", body.to === "time" ? new Date(body.value).toISOString() : body.value ?? body.to];
        return {
          confirm: group.name,
          blocked: !body || group.member_count > 0,
          command: format.command("group reset", [group.name], [...option("--topic", values.topic), ...place, "--execute"]),
          async run() {
            const { items } = await request(`/v1${groupPath(group.name, "/reset")}`, { method: "POST", body: { ...body, execute: true, confirm: group.name } });
            return `Reset ${format.counted(items.length, "offset")}.`;
          },
        };
      }} />`;
}
