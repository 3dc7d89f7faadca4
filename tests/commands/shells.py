"""Checks of `moldau completion`: the words that the binary offers, and each shell's script."""

import contextlib
import os
import subprocess
import time

from tests.commands.client import COMMAND_SECONDS_MAX, expect
from tests.lib.node import MOLDAU

# ^X tells the line as it is, and empties it.
ZSHRC = """
autoload -Uz compinit
compinit -u -d $ZDOTDIR/dump
source <(moldau completion zsh)
ready() { print ready >>$ZDOTDIR/seen }
tell() { print -r -- "<$BUFFER>" >>$ZDOTDIR/seen; BUFFER= }
zle -N zle-line-init ready
zle -N tell
bindkey '^X' tell
"""


def completed(commands, *words):
    lines = commands.output("__complete", *words).decode().splitlines()
    return [line.split("\t")[0] for line in lines]


def words_that_fit(commands):
    commands.run("topic", "create", "compl-a", "compl-b", "-p", "1")
    expect(completed(commands, "to") == ["topic"], f"{completed(commands, 'to')}")
    expect("--partitions" in completed(commands, "topic", "create", "--par"), "an option")
    expect(completed(commands, "produce", "x", "-z", "l") == ["lz4"], "a value")
    expect(completed(commands, "produce", "x", "--codec=l") == ["--codec=lz4"], "behind =")
    expect(completed(commands, "produce", "x", "--none=l") == [], "an option that is none")
    expect(completed(commands, "config", "set", "gr") == ["group"], "a kind")
    for words in (("topic", "describe"), ("topic", "alter"), ("topic", "trim"), ("consume",),
                  ("config", "set", "topic"), ("group", "delete", "crew", "--topic")):
        expect({"compl-a", "compl-b"} <= set(completed(commands, *words, "")), f"{words}")
    found = completed(commands, "group", "delete", "crew", "--topic=compl-")
    expect(set(found) == {"--topic=compl-a", "--topic=compl-b"}, f"{found}")
    for words in (("config", "set", "topic", "compl-a"), ("topic", "create", "x", "--config")):
        expect("retention.ms=" in completed(commands, *words, "ret"), f"a key behind {words}")


def environment_of(commands):
    """One in which `moldau` is the binary that is tested."""
    binary = commands.folder / "moldau"
    binary.unlink(missing_ok=True)
    binary.symlink_to(MOLDAU)
    return {**commands.environment, "PATH": f"{commands.folder}:{os.environ['PATH']}",
            "HOME": str(commands.folder)}


def bash_and_fish(commands):
    commands.run("topic", "create", "shell-a", "shell-b", "-p", "1")
    # As bash cuts it, which is not at spaces alone.
    host, port = commands.environment["MOLDAU_BOOTSTRAP"].split(":")
    scripts = {
        "bash": "source <(moldau completion bash); unset MOLDAU_BOOTSTRAP; "
                f"COMP_LINE='moldau topic describe -b {host}:{port} shell-'; "
                f"COMP_WORDS=(moldau topic describe -b {host} : {port} shell-); "
                "COMP_CWORD=7; _moldau; printf '%s\\n' \"${COMPREPLY[@]}\"",
        "fish": "moldau completion fish | source; complete -C 'moldau topic describe shell-'",
    }
    for shell, script in scripts.items():
        done = subprocess.run([shell, "-c", script], env=environment_of(commands),
                              capture_output=True, timeout=60, check=False)
        found = {line.split(b"\t")[0] for line in done.stdout.splitlines()}
        expect({b"shell-a", b"shell-b"} == found, f"{shell}: {done}")


class Zsh:
    """An interactive zsh on a terminal, whose lines one types."""

    def __init__(self, commands):
        self.folder = commands.folder / "zsh"
        self.folder.mkdir(exist_ok=True)
        (self.folder / ".zshrc").write_text(ZSHRC)
        self.seen = self.folder / "seen"
        self.seen.write_text("")
        self.told = 0
        self.keys, terminal = os.openpty()
        self.shell = subprocess.Popen(
            ["zsh", "-d", "-i"], stdin=terminal, stdout=terminal, stderr=terminal,
            start_new_session=True, env={**environment_of(commands), "ZDOTDIR": str(self.folder)})
        os.close(terminal)
        os.set_blocking(self.keys, False)
        expect(self.next_line() == "ready", "zsh shows no prompt")

    def next_line(self):
        until = time.monotonic() + COMMAND_SECONDS_MAX
        while len(lines := self.seen.read_text().splitlines()) <= self.told:
            expect(time.monotonic() < until and self.shell.poll() is None,
                   f"zsh says nothing more than {lines}")
            with contextlib.suppress(OSError):
                os.read(self.keys, 65536)  # It waits when nobody looks at its screen.
            time.sleep(0.01)
        self.told += 1
        return lines[self.told - 1]

    def after_tab(self, typed):
        """The line that stands there then."""
        os.write(self.keys, f"{typed}\t\x18".encode())
        return self.next_line()[1:-1]

    def close(self):
        self.shell.kill()
        self.shell.wait()
        os.close(self.keys)


def zsh(commands):
    commands.run("topic", "create", "zsh-one", "-p", "1")
    bootstrap = commands.environment["MOLDAU_BOOTSTRAP"]
    shell = Zsh(commands)
    try:
        for typed, ended in (("topic desc", "ribe "),
                             (f"topic describe -b {bootstrap} zsh-", "one "),
                             ("config set topic zsh-one retention.m", "s="),
                             ("produce zsh-one --codec=l", "z4 "),
                             (f"start --config {shell.folder}/.zsh", "rc "),
                             (f"start --config={shell.folder}/.zsh", "rc ")):
            line = shell.after_tab(f"moldau {typed}")
            expect(line == f"moldau {typed}{ended}", f"{typed} became {line}")
    finally:
        shell.close()


CHECKS = (words_that_fit, bash_and_fish, zsh)
