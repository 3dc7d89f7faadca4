"""Checks of `moldau help`, which serves the manual."""

import fcntl
import os
import pathlib
import re
import struct
import termios

from tests.commands.client import COMMAND_SECONDS_MAX, expect

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"


def helped(client, *words):
    return client.output("help", *words).decode()


def help_on_pages(client):
    pages = [page.relative_to(DOCS) for folder in ("using", "operating", "reference")
             for page in (DOCS / folder).glob("*.md")]
    for page in pages:
        text = (DOCS / page).read_text()
        shown = helped(client, f"docs/{page}")
        for code in re.findall(r"^```\w*\n(.*?)^```", text, re.MULTILINE | re.DOTALL):
            pasted = code if "<<" in code else re.sub(r"(?m)^(?=.)", "    ", code)
            expect(pasted in shown, f"{page}: this cannot be pasted: {code}")
        expect(shown.startswith(text.splitlines()[0]) and "\x1b" not in shown, f"{page}: {shown}")
    section = helped(client, "disks#a-full-disk")
    expect(section.startswith("## A full disk") and section in helped(client, "disks"), section)


def help_on_names(client):
    expect("604800000" in helped(client, "retention.ms"), "a setting's default")
    expect("gauge" in helped(client, "moldau_disk_free_bytes"), "a metric's type")
    expect(helped(client, "disks#a-full-disk") in helped(client, "disk-full"), "a finding's advice")
    findings = (DOCS / "reference/findings.md").read_text()
    for name in re.findall(r"^\| `([a-z-]+)`", findings, re.MULTILINE):
        expect(f"`{name}`" in helped(client, name), f"{name} leads to a page, and not to itself")


def help_on_words(client):
    for words, best in (("my disk is full", "disks#a-full-disk"),
                        ("lost broker", "recovery#replace-a-dead-node"),
                        ("group is behind", "groups#a-group-lags")):
        found = helped(client, *words.split())
        expect(found.splitlines()[1].strip() == f"moldau help {best}", found)
    for word, advice in (("troubleshoting", "troubleshooting"), ("retenton.ms", "retention.ms"),
                         ("disks#none", "disks")):
        done = client.run("help", word, status=2)
        expect(f"`moldau help {advice}`".encode() in done.stderr and not done.stdout, f"{done}")
    done = client.run("help", "cluster")
    expect(done.stdout == client.output("cluster", "--help")
           and b"moldau help operating/cluster\n" in done.stderr, f"{done}")


def on_a_terminal(client, pager, *words):
    screen, terminal = os.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 30, 60, 0, 0))
    text = b""
    with client.start("help", *words, stdout=terminal,
                      env={**client.environment, "PAGER": pager}) as command:
        os.close(terminal)
        try:
            while True:
                text += os.read(screen, 4096)
        except OSError:  # The other side has ended.
            os.close(screen)
        expect(command.wait(COMMAND_SECONDS_MAX) == 0, f"PAGER={pager}")
    return text


def help_on_a_terminal(client):
    expect(on_a_terminal(client, "head -n 1", "commands").count(b"\n") == 1, "no pager")
    expect(on_a_terminal(client, "head -n 1", "retention.ms").count(b"\n") > 1, "a needless pager")
    expect(b"A full disk" in on_a_terminal(client, "no-such-pager", "disks"), "the page is lost")


CHECKS = (help_on_pages, help_on_names, help_on_words, help_on_a_terminal)
