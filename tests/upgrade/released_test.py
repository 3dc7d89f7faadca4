#!/usr/bin/env python3
"""released.sh in a small repository, whose build copies its compiler options into the binary."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

SCRIPT, RELEASES = "tests/upgrade/released.sh", "tests/upgrade/releases.txt"
OPTIONS = 'set(FLAGS "-O2 -g1")\nset(LIGHT -O1)\n'
FILES = {
    ".gitignore": "/build/\n",
    RELEASES: "",
    "cmake/toolchain.cmake": OPTIONS,
    "tools/setup.sh": "need_commands() { :; }\n",
    "tools/build.sh": '#!/bin/sh\ncd "$(dirname "$0")/.." &&\n'
                      "install -D cmake/toolchain.cmake build/release/moldau\n",
}


class ReleasedTest(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root, self.cache = folder / "checkout", folder / "cache"
        for name, text in FILES.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
        (self.root / "tools/build.sh").chmod(0o755)
        shutil.copy(pathlib.Path(__file__).with_name("released.sh"), self.root / SCRIPT)
        self.call("git", "init")
        self.first = self.commit()

    def call(self, *command):
        done = subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False,
                              env={"PATH": os.environ["PATH"], "MOLDAU_CACHE": self.cache})
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def commit(self):
        self.call("git", "add", ".")
        self.call("git", "-c", "user.name=a", "-c", "user.email=a@localhost", "commit",
                  "--allow-empty", "-m", "next")
        return self.call("git", "rev-parse", "HEAD")

    def release_the_first(self):
        (self.root / RELEASES).write_text(f"1.0.0 {self.first}\n")
        return pathlib.Path(self.call(SCRIPT, "1.0.0")).read_text()

    def kept(self):
        return {path.parent.name[-8:] for path in self.cache.glob("*/moldau")}

    def test_a_kept_binary_serves_when_its_commit_is_a_release(self):
        self.call(SCRIPT, "--keep")
        self.assertEqual(self.release_the_first(), OPTIONS)

    def test_another_release_is_built_without_optimisation(self):
        self.assertIn('set(FLAGS "-O0 -g0")\nset(LIGHT -O0)\n', self.release_the_first())

    def test_nothing_is_kept_of_a_changed_tree(self):
        for name in "cmake/toolchain.cmake", "new.cc":
            (self.root / name).write_text("changed")
            self.call(SCRIPT, "--keep")
            self.assertEqual(self.kept(), set())
            self.commit()

    def test_nothing_is_kept_of_a_tarball(self):
        shutil.rmtree(self.root / ".git")
        self.call(SCRIPT, "--keep")
        self.assertEqual(self.kept(), set())

    def test_releases_and_the_newest_others_stay(self):
        self.release_the_first()
        others = []
        for second in range(6):
            others.append(self.commit()[:8])
            self.call(SCRIPT, "--keep")
            os.utime(self.cache / f"released-{others[-1]}", (second, second))
        self.assertEqual(self.kept(), {self.first[:8], *others[-4:]})


if __name__ == "__main__":
    unittest.main()
