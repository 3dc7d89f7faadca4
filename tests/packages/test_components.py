"""How packaging/components.py reads a licence, and finds objects that an upgrade has outdated."""

import contextlib
import io
import os
import subprocess

from tests.lib.harness import expect
import components


def test_the_licence_is_that_of_all_files(_folder):
    tools = "Files: tools/*\nCopyright: A\nLicense: GPL-2+\n\n"
    for notice, licence in [
            (tools + "Files: *\nCopyright: A\n B\nLicense: MIT\n Its text.\n", "MIT"),
            (tools + "Files:\n *\nCopyright:\n A\nLicense: Zlib or  MIT \n", "Zlib or MIT"),
            ("Files-Excluded: *\nLicense: GPL-2+\n\n" + tools, "see the notice"),
            ("Files: *\nLicense:\n A text without a name.\n", "see the notice"),
            ("It is free software.\n", "see the notice")]:
        found = components.licence_in(notice)
        expect(found == licence, f"{found}, not {licence}, in: {notice}")


def test_objects_from_before_a_library_are_built_again(folder):
    (folder / "third-party.list").write_text("/usr/include/fmt/core.h\n")
    for name in "before.o", "after.o", "before.txt":
        (folder / name).touch()
        if name.startswith("before"):
            os.utime(folder / name, (1, 1))

    def remove_outdated():
        return subprocess.check_output([components.__file__, "--remove-outdated", folder])

    expect(b"built again" in remove_outdated(), "it does not say why the build is long")
    left = {path.name for path in folder.iterdir()}
    expect(left == {"third-party.list", "after.o", "before.txt"}, left)
    expect(remove_outdated() == b"", "a current build is called outdated")
    for name, warns in ("before.txt", True), ("after.o", False):
        with contextlib.redirect_stderr(io.StringIO()) as said:
            expect(components.packages_in(folder / name) == ["libfmt-dev"], "another package")
        expect(bool(said.getvalue()) == warns, f"{name} as the binary: {said.getvalue()}")
