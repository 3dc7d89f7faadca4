"""What the last release's manual names exists in this build.

A name is a tuple: one command, option, setting, route or metric, or a metric and one of its labels.
"""

import json
import re
import subprocess
import urllib.error
import urllib.request

from tests.compatibility.release import STEPS, VERSION, steps, unpack
from tests.lib.harness import MOLDAU, ROOT, WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.ports import free_ports
import command_docs
import config_docs
import metric_docs

URL = re.compile(r":(9644|8081)(/[\w/.-]*\w)")
PATH_IN_TABLE = re.compile(r"^\| `/.*?\|", re.M)


def unexcused(missing, page=None):
    """A step excuses a name that stands in its condition, if it says that this is gone."""
    return sorted(name for name in missing if not any(
        named.issuperset(name) and re.search(r"\bgone\b", text) for named, text in steps(page)))


def expect_all(shown, missing):
    expect(shown, "no name was read: has the manual changed its form?")
    print(f"     {len(shown)} names of {VERSION}")
    left = unexcused(missing)
    expect(not left, f"{VERSION} shows {left}. Bring each back, or say in {STEPS} that it is gone")


def sections(page, level):
    parts = re.split(rf"^{level} (.+)\n", page, flags=re.M)
    return dict(zip(parts[1::2], parts[2::2], strict=True))


def rows(text):
    """The cells of the rows that begin with code."""
    return [re.split(r"(?<!\\)\|", line)[1:] for line in re.findall(r"^\| `.*", text, re.M)]


def reference(folder, page):
    """The part that a tool has generated."""
    unpack(folder, f"docs/reference/{page}")
    return (folder / "docs/reference" / page).read_text().partition("<!-- From here on")[2]


def commands_in(page):
    """Each command's options, in all spellings."""
    def spellings(text):
        return [re.findall(r"`(-[\w-]+)", row[0]) for row in rows(text)]

    shared = spellings(sections(page, "##")[command_docs.SHARED_HEADING])
    found = {}
    for command, text in sections(page, "###").items():
        also = set(re.findall(r"`(--[\w-]+)`", "".join(re.findall(r"^(?:Also|Options:) \[.*", text,
                                                                  re.M))))
        names = spellings(text) + [each for each in shared if also.intersection(each)]
        same = re.search(r"^The same as \[`(.+?)`", text, re.M)
        found[command] = found[same[1]] if same else {name for each in names for name in each}
    return found


@guards("upgrade")
def test_commands_and_options(folder):
    today = commands_in("\n".join(command_docs.Page(command_docs.commands_of(MOLDAU)).lines()))

    def names(commands):
        """The step of a command that is gone need not name its options."""
        return {(command,) for command in commands} | {
            (f"{command} {option}",) for command in commands.keys() & today.keys()
            for option in commands[command]}

    shown = names(commands_in(reference(folder, "commands.md")))
    expect_all(shown, shown - names(today))


@guards("upgrade")
def test_settings(folder):
    """Against the table that is compiled into the binary: a node describes only some keys."""
    brokers, resources = config_docs.sections_of(ROOT)
    tables = {"brokers": [key for _, keys in brokers for key in keys]}
    tables |= {heading.lower(): keys for heading, keys in resources}
    shown = {(heading.lower() if heading.lower() in tables else "brokers", row[0].strip("` "))
             for heading, text in sections(reference(folder, "configuration.md"), "##").items()
             for row in rows(text)}
    ignored = {(row[1].strip(), row[0].strip("` "))
               for row in rows(reference(folder, "keys-without-effect.md"))}
    known = {(kind, key.name) for kind, keys in tables.items() for key in keys
             if not key.no_effect or (kind, key.name) in ignored}
    shown |= ignored
    expect_all({(key,) for _, key in shown}, {(key,) for _, key in shown - known})


def refusal(port, method, path):
    """The status and the body of an error. A response of 200 may be a stream without an end."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", method=method)
    try:
        urllib.request.urlopen(request, timeout=WAIT_SECONDS_MAX).close()
    except urllib.error.HTTPError as error:
        return error.code, error.read()
    return None


def routes_in(folder):
    """(port, method, path). The pages name no method, and send the reader to openapi.json."""
    openapi = "src/apps/web/openapi.json"
    unpack(folder, "docs/using", "docs/operating", openapi)
    for path, methods in json.loads((folder / openapi).read_text())["paths"].items():
        yield from (("9644", method.upper(), path) for method in methods)
    text = "".join(path.read_text() for path in folder.glob("docs/*/*.md"))
    yield from ((port, None, path) for port, path in URL.findall(text))
    for path in re.findall(r"`(/[\w/-]*)`", "".join(PATH_IN_TABLE.findall(text))):
        yield "9644", None, path


@guards("upgrade")
def test_routes(folder):
    (registry,) = free_ports(1)
    with Cluster(folder, 1, {"moldau.registry.listener": f"127.0.0.1:{registry}"}) as cluster:
        cluster.run("schema", "list")
        ports = {"9644": cluster[1].http, "8081": registry}

        def exists(port, method, path):
            """A route that exists responds otherwise than one that was made up."""
            found = refusal(ports[port], method or "GET", re.sub(r"{\w+}", "absent", path))
            is_wrong_method = method and found and found[0] == 405
            return not is_wrong_method and found != refusal(ports[port], method or "GET",
                                                            "/v1/made-up")

        found = {(f"{route[1]} {route[2]}" if route[1] else route[2],): exists(*route)
                 for route in routes_in(folder)}
    expect_all(found, {name for name in found if not found[name]})


@guards("upgrade")
def test_metrics_and_labels(folder):
    pages = subprocess.run([ROOT / "tests/commands/every_metric.py", folder], cwd=ROOT, text=True,
                           stdout=subprocess.PIPE, check=True).stdout
    today = {name: metric_docs.LABELS_OF_FAILURES.get(name, metric.labels)
             for name, metric in metric_docs.metrics_in(pages).items()}
    shown = {row[0].strip("` "): re.findall(r"\w+", row[2])
             for row in rows(reference(folder, "metrics.md"))
             if row[1].strip() in ("gauge", "counter", "histogram", "summary", "untyped")}

    def names(metrics):
        return {(name,) for name in metrics} | {
            (name, label) for name in metrics.keys() & today.keys() for label in metrics[name]}

    expect_all(names(shown), names(shown) - names(today))


def test_only_a_specific_step_of_a_later_release_excuses(_):
    page = ("## 99.0.0\n"
            "- **If you run `moldau a --b`, or read `m` by `loop`:** They are gone. Use `c`.\n"
            "- **If `k` has an invalid value:** The start is refused.\n"
            f"\n## {VERSION}\n- **If you run `d`:** It is gone.\n")
    left = [("a",), ("a --bb",), ("c",), ("d",), ("k",), ("m", "topic")]
    found = unexcused([("a --b",), ("m", "loop"), *left], page)
    expect(found == left, found)
