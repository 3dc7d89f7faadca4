#!/usr/bin/env python3
"""The Debian package against the binary's link command: it has the notice of every linked library,
and demands exactly the glibc that the binary needs.

usage: tests/packages/linked.py BUILD_FOLDER PACKAGE
"""

import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

IMPLIED = {"-static-libstdc++": "-lstdc++", "-static-libgcc": "-lgcc_eh"}
OF_GLIBC = {"-lm", "-ldl", "-lrt", "-lpthread"}


def output_of(*command):
    return subprocess.check_output(command, text=True)


def linked_archives(build):
    command = output_of("ninja", "-C", build, "-t", "commands", "-s", "moldau")
    words = [IMPLIED.get(word, word) for word in shlex.split(command)]
    compiler = words[words.index("&&") + 1]
    # The project's own archives have relative paths.
    paths = [word for word in words if word.startswith("/") and word.endswith(".a")]
    paths += [output_of(compiler, f"-print-file-name=lib{word[2:]}.a").strip()
              for word in words if word.startswith("-l") and word not in OF_GLIBC]
    return {pathlib.Path(path).resolve() for path in paths}


def notices(build, root):
    shipped = {path.read_bytes() for path in (root / "usr/share/doc/moldau/licences").iterdir()}
    archives = linked_archives(build)
    if not any(archive.name == "libzstd.a" for archive in archives):
        yield f"the link command was not understood: {archives}"
    for line in output_of("dpkg-query", "--search", *archives).splitlines():
        notice = pathlib.Path("/usr/share/doc", line.split(":")[0], "copyright")
        if notice.read_bytes() not in shipped:
            yield f"the package lacks the notice of {line}"


def glibc(package, root):
    symbols = output_of("objdump", "--dynamic-syms", root / "usr/bin/moldau")
    newest = max(map(int, re.findall(r"GLIBC_2\.(\d+)", symbols)))
    depends = output_of("dpkg-deb", "--field", package, "Depends")
    if f"libc6 (>= 2.{newest})" not in depends:
        yield f"the binary needs glibc 2.{newest}, and the package demands {depends}"


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    build, package = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        output_of("dpkg-deb", "--extract", package, root)
        results = [list(notices(build, root)), list(glibc(package, root))]
    failed = [problems for problems in results if problems]
    for problems in failed:
        print("FAIL", "\n".join(problems))
    print(f"{len(results) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
