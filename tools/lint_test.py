#!/usr/bin/env python3
"""Each linter finds a planted fault in a new file and passes over the same fault in an old one."""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TOOLS = pathlib.Path(__file__).resolve().parent
SIZEOF = "inline unsigned long {0}() {{ return sizeof(sizeof(int)); }}\n"
FAULTS = {
    "ruff": ("tests/{}.py", "import os\n", "F401"),
    "mypy": ("tools/{}.py", 'COUNT: int = "one"\n', "[assignment]"),
    "shellcheck": ("tests/{}", "#!/bin/bash\nls $1\n", "SC2086"),
}


class LintTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.root)
        shutil.copy(TOOLS.parent / ".clang-tidy", self.root)
        self.write(".gitignore", "build\n")
        self.git("init")

    def git(self, *arguments):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments]
        return subprocess.run(command, cwd=self.root, check=True, capture_output=True,
                              text=True).stdout.strip()

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-m", "step")

    def make_old(self):
        self.commit()
        self.write("tools/lint_exempt.txt", f"commit {self.git('rev-parse', 'HEAD')}\n")
        self.lint(0, "--refresh")

    def lint(self, status, *arguments):
        done = subprocess.run([sys.executable, TOOLS / "lint.py", "--root", self.root, *arguments],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def configure(self, *sources):
        unity = "build/release/src/m/CMakeFiles/m.dir/Unity/unity_0_cxx.cxx"
        self.write(unity, "".join(f'#include "{self.root / path}"\n' for path in sources))
        command = (f"clang++-19 -std=c++23 -I{self.root}/src -Werror "
                   f"-o src/m/CMakeFiles/m.dir/Unity/unity_0_cxx.cxx.o -c {self.root / unity}")
        self.write("build/release/compile_commands.json", json.dumps([{
            "directory": f"{self.root}/build/release", "command": command,
            "file": str(self.root / unity)}]))

    def test_scripts(self):
        for path, text, _ in FAULTS.values():
            self.write(path.format("old"), text)
        self.make_old()
        self.lint(0)
        for linter, (path, text, rule) in FAULTS.items():
            self.write(path.format("new"), text)
            output = self.lint(1, "--only", linter)
            self.assertIn(path.format("new") + ":", output)
            self.assertIn(rule, output)
            self.assertNotIn(path.format("old"), output)

    def test_mypy_wants_annotations_but_not_in_tests(self):
        self.make_old()
        for path in "tests/a.py", "tools/a_test.py":
            self.write(path, "def f(x):\n    return x\n")
        self.lint(0)
        self.write("tools/a.py", "def f(x):\n    return x\n")
        self.assertIn("[no-untyped-def]", self.lint(1))

    def test_clang_tidy_reports_new_sources_and_headers_only(self):
        self.write("src/m/old.h", "#pragma once\n" + SIZEOF.format("old_header"))
        self.write("src/m/old.cc", '#include "m/old.h"\n' + SIZEOF.format("old_source"))
        self.make_old()
        self.write("src/m/new.cc", '#include "m/old.h"\n')
        self.configure("src/m/old.cc", "src/m/new.cc")
        self.lint(0)
        self.write("src/m/new.h", SIZEOF.format("new_header"))
        # It compiles only behind old.cc, as a file of a unity build may.
        self.write("src/m/new.cc", "auto size = old_source();\n" + SIZEOF.format("new_source"))
        output = self.lint(1)
        self.assertRegex(output, r"src/m/new.cc:2:.*bugprone-sizeof-expression")
        self.assertRegex(output, r"src/m/new.h:1:.*bugprone-sizeof-expression")
        self.assertIn("2 files, 2 findings", output)

    def test_since_a_commit_only_units_with_changed_inputs_are_checked(self):
        self.make_old()
        self.write("src/low/deep.h", "")
        self.write("src/low/near.h", '#include "low/deep.h"\n')
        self.write("src/m/a.cc", '#include "low/near.h"\n' + SIZEOF.format("a"))
        self.configure("src/m/a.cc")
        self.commit()
        self.lint(0, "src/m", "--since", "HEAD")
        self.lint(1, "src/m", "--since", "a-commit-that-this-clone-lacks")
        for path, status in ("src/low/other.h", 0), ("src/low/deep.h", 1), (".clang-tidy", 1):
            with open(self.root / path, "a") as file:
                file.write("\n")
            self.lint(status, "src/m", "--since", "HEAD")
            self.commit()

    def test_since_a_commit_a_file_that_is_no_longer_exempt_is_checked(self):
        self.write("src/m/a.cc", SIZEOF.format("a"))
        self.make_old()
        self.configure("src/m/a.cc")
        self.commit()
        self.write("tools/lint_exempt.txt", "commit none\n")
        self.assertIn("a.cc:1:", self.lint(1, "--since", "HEAD"))

    def test_a_file_that_clang_tidy_cannot_check_is_a_finding(self):
        self.make_old()
        self.write("src/m/broken.cc", '#include "m/missing.h"\n')
        self.write("src/m/unbuilt.cc", "")
        self.configure("src/m/broken.cc")
        output = self.lint(1)
        self.assertIn("'m/missing.h' file not found", output)
        self.assertRegex(output, "unbuilt.cc.*no target")

    def test_a_moved_file_stays_old(self):
        self.write("a.py", "import os\n")
        self.write("deleted.py", "import re\nimport sys\n")
        self.make_old()
        self.git("mv", "a.py", "b.py")
        self.git("rm", "deleted.py")
        self.assertIn("deleted.py does not exist", self.lint(1))
        self.commit()
        self.write("b.py", "import json\n")
        self.commit()
        self.git("mv", "b.py", "c.py")
        self.lint(0, "--refresh")
        self.lint(0)
        self.write("a.py", "import shutil\n")
        self.assertIn("a.py:1:", self.lint(1))


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    failed = len(result.failures) + len(result.errors)
    print(f"{result.testsRun - failed} passed, {failed} failed, 0 skipped")
    sys.exit(bool(failed))
