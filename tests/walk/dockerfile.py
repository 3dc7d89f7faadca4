#!/usr/bin/env python3
"""Carries out a clone's Dockerfile without a container engine, and uses the image's node.

usage: tests/walk/dockerfile.py CLONE ROOT

ROOT is a bare Debian of root.sh, and stands for the first stage. The second stage is ROOT/scratch.
An instruction or a pattern of .dockerignore that this file does not know is an error.
"""

import json
import pathlib
import re
import shlex
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent


def run(*command):
    subprocess.run(command, check=True)


def copy(paths, folder):
    folder.mkdir(parents=True, exist_ok=True)
    run("cp", "--archive", *paths, folder)


def context_of(clone):
    ignored = (clone / ".dockerignore").read_text().split()
    if not all(re.fullmatch(r"[\w.-]+", name) for name in ignored):
        sys.exit(f".dockerignore has more than plain names: {ignored}")
    return [path for path in clone.iterdir() if path.name not in ignored]


def build(clone, root):
    """Returns the settings of the last stage."""
    base = "debian:" + (root / "etc/debian_version").read_text().split(".")[0]
    stages, stage, settings = {}, None, {}
    for line in re.findall(r"^[^#\n].*", (clone / "Dockerfile").read_text(), re.MULTILINE):
        print(line, flush=True)
        argument = line.partition(" ")[2]
        match line.split():
            case ["FROM", image, "AS", name] if image == base:
                stage = stages[f"--from={name}"] = root
            case ["FROM", "scratch"]:
                stage, settings = root / "scratch", {}
            case ["COPY", ".", to] if to.startswith("/"):
                copy(context_of(clone), stage / to[1:])
            case ["COPY", origin, folder, to] if origin in stages and to.startswith("/"):
                copy((stages[origin] / folder.lstrip("/")).iterdir(), stage / to[1:])
            case ["RUN", *_] if stage == root:
                run(HERE / "root.sh", "run", root,
                    f"cd {settings.get('WORKDIR', '/')} && sh -c {shlex.quote(argument)}")
            case ["WORKDIR" | "USER" | "VOLUME" | "EXPOSE" | "ENTRYPOINT" | "CMD" as name, *_]:
                settings[name] = argument
            case _:
                sys.exit(f"dockerfile.py cannot carry out this line in {base}: {line}")
    return settings


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    clone, root = map(pathlib.Path, sys.argv[1:])
    settings = build(clone, root)
    user, entrypoint = settings["USER"], json.loads(settings["ENTRYPOINT"])
    copy([HERE / "serves.sh"], root)
    run(HERE / "root.sh", "run-offline", root, shlex.join(
        ["/serves.sh", "/scratch/usr/bin/moldau", "chroot", f"--userspec={user}:{user}",
         "/scratch", *entrypoint, *json.loads(settings["CMD"])]))


if __name__ == "__main__":
    main()
