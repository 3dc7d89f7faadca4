#!/usr/bin/env python3
"""Each linter finds a planted fault in a new file and passes over the same fault in an old one."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True

from lint import install
from lintlib.results import RESULTS_MAX

TOOLS = pathlib.Path(__file__).resolve().parent
SIZEOF = "inline unsigned long {0}() {{ return sizeof(sizeof(int)); }}\n"
FAULTS = {
    "ruff": ("tests/{}.py", "import os\n", "F401"),
    "mypy": ("tools/{}.py", 'COUNT: int = "one"\n', "[assignment]"),
    "shellcheck": ("tests/{}", "#!/bin/bash\nls $1\n", "SC2086"),
}


class LintTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.linters = install().parent

    def setUp(self):
        self.home = pathlib.Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.home)
        self.root = self.home / "clone"
        self.root.mkdir()
        # A cache with the installed linters, and without results.
        (self.home / self.linters.name).symlink_to(self.linters)
        self.results = self.home / "clang-tidy"
        self.environment = os.environ | {"MOLDAU_CACHE": str(self.home),
                                         "PATH": f"{self.home}/bin:{os.environ['PATH']}"}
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

    def start(self, *arguments):
        command = [sys.executable, TOOLS / "lint.py", "--root", self.root, *arguments]
        return subprocess.Popen(command, env=self.environment, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True)

    def lint(self, status, *arguments):
        process = self.start(*arguments)
        output, _ = process.communicate()
        self.assertEqual(process.returncode, status, output)
        return output

    def assert_checks(self, files, *arguments):
        self.assertIn(f"clang-tidy checks {files} files", self.lint(0, *arguments))

    def entry(self, target, *sources, flags="", name="unity_0_cxx.cxx"):
        unity = f"src/m/CMakeFiles/{target}.dir/{name}"
        build = self.root / "build/release"
        self.write(build / unity, "".join(f'#include "{self.root / path}"\n' for path in sources))
        command = (f"clang++-19 -std=c++23 -I{self.root}/src -I{build}/generated -Werror "
                   f"-isystem {self.home}/system {flags} -o {unity}.o -c {build / unity}")
        return {"directory": str(build), "command": " ".join(command.split()),
                "file": str(build / unity)}

    def configure(self, *sources, flags="", beside=()):
        self.write("build/release/compile_commands.json",
                   json.dumps([self.entry("m", *sources, flags=flags), *beside]))

    def one_source(self, text=""):
        self.make_old()
        self.write("src/m/a.cc", text)
        self.configure("src/m/a.cc")

    def wrap_clang_tidy(self, before="", after=""):
        wrapper = self.home / "bin/clang-tidy-19"
        self.write(wrapper, f'#!/bin/sh\n{before}\n{shutil.which(wrapper.name)} "$@"\n{after}\n')
        wrapper.chmod(0o755)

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

    def test_each_changed_input_voids_a_result(self):
        headers = ["src/low/old.h", "build/release/generated/made.h", self.home / "system/lib.h"]
        for path in headers:
            self.write(path, "")
        self.one_source('#include "low/old.h"\n#include "made.h"\n#include <lib.h>\n')
        self.assert_checks(1)
        self.assert_checks(0)
        for path in "src/m/a.cc", *headers, ".clang-tidy":
            self.write(path, (self.root / path).read_text() + "\n")
            self.assert_checks(1)
        self.configure("src/m/a.cc", flags="-DOTHER")
        self.assert_checks(1)
        self.wrap_clang_tidy()
        self.assert_checks(1)
        (self.root / headers[1]).unlink()
        self.assertIn("'made.h' file not found", self.lint(1))

    def test_a_result_holds_in_another_clone_with_the_same_text(self):
        self.one_source('#include "m/a.h"\n')
        self.write("src/m/a.h", "")
        self.assert_checks(2)
        self.root = shutil.copytree(self.root, self.home / "other")
        self.configure("src/m/a.cc")
        self.assert_checks(0)
        self.write("src/m/a.h", "#pragma once\n" + SIZEOF.format("a"))
        self.assertIn("src/m/a.h:2:", self.lint(1))

    def test_findings_and_crashes_are_not_stored(self):
        self.one_source(SIZEOF.format("a"))
        self.lint(1)
        self.write("src/m/a.cc", "")
        self.wrap_clang_tidy(after="kill -9 $$")
        self.assertIn("ended with status -9", self.lint(1))
        self.assertEqual(list(self.results.iterdir()), [])

    def test_a_result_does_not_cover_a_header_that_was_exempt(self):
        self.write("src/m/a.h", "#pragma once\n" + SIZEOF.format("a"))
        self.one_source('#include "m/a.h"\n')
        self.assert_checks(1)
        self.write("tools/lint_exempt.txt", "commit none\n")
        self.assertIn("a.h:2:", self.lint(1))

    def test_a_file_that_changes_during_the_run_gets_no_result(self):
        self.one_source()
        self.wrap_clang_tidy(after=f"echo '{SIZEOF.format('a')}' >{self.root}/src/m/a.cc")
        self.lint(0)
        self.assertIn("a.cc:1:", self.lint(1))

    def test_results_are_bounded_and_a_torn_one_is_ignored(self):
        self.one_source()
        self.assert_checks(1)
        result, = self.results.iterdir()
        result.write_bytes(result.read_bytes()[:-1])
        for index in range(RESULTS_MAX):
            (self.results / str(index)).touch()
        self.assert_checks(1)
        self.assertEqual(len(list(self.results.iterdir())), RESULTS_MAX)
        self.assert_checks(0)

    def test_sigint_ends_clang_tidy_and_keeps_the_finished_units(self):
        self.one_source()
        self.write("src/m/a_test.cc", "")
        self.configure("src/m/a.cc", beside=[self.entry("m_test", "src/m/a_test.cc")])
        os.mkfifo(fifo := self.home / "pid")
        # The second unit says that it has begun, and then hangs.
        self.wrap_clang_tidy(before=f"[ -p {fifo} ] && ! mkdir {self.home}/first && "
                                    f"echo $$ >{fifo} && exec sleep infinity")
        process = self.start("--jobs", "1")
        pid = int(fifo.read_text())
        process.send_signal(signal.SIGINT)
        output, _ = process.communicate()
        self.assertEqual(process.returncode, 128 + signal.SIGINT, output)
        self.assertRaises(ProcessLookupError, os.kill, pid, 0)
        fifo.unlink()
        self.assert_checks(1)

    def test_light_files_fuzzers_and_benchmarks_join_their_module(self):
        self.one_source("static int local;\n")
        fuzzer = 'extern "C" int LLVMFuzzerTestOneInput() { return 0; }\n'
        benchmark = "int main() {}\n"
        programs = {"a_fuzz": fuzzer, "b_fuzz": fuzzer, "a_bench": benchmark, "b_bench": benchmark}
        for name, text in {"b": "", **programs}.items():
            self.write(f"src/m/{name}.cc", text)
        self.configure("src/m/a.cc", beside=[
            self.entry("m", "src/m/b.cc", flags="-O1 -g0 -mllvm=-x", name="light_0.cc"),
            *(self.entry(f"m_{name}", f"src/m/{name}.cc") for name in programs)])
        self.assert_checks(6)
        self.assertEqual(len(list(self.results.iterdir())), 1)
        # Where names clash, every file is still checked.
        self.write("src/m/b_fuzz.cc", "static int local;\n" + SIZEOF.format("b"))
        self.assertRegex(self.lint(1), r"b_fuzz.cc:2:.*sizeof-expression.*\n6 files, 1 findings")
        self.assertIn("checks 1 files", self.lint(1))

    def test_a_large_precompiled_header_is_read_only_at_need_and_hides_nothing(self):
        self.one_source()
        self.write("src/m/large.h", "#pragma once\n" + SIZEOF.format("large"))
        self.write("build/pch.hxx", "#pragma clang system_header\n#include <m/large.h>\n")
        self.configure("src/m/a.cc", flags="-Xclang -include-pch -Xclang unbuilt.pch "
                                           f"-Xclang -include -Xclang {self.root}/build/pch.hxx")
        self.assert_checks(1, "src/m/a.cc")
        self.write("src/m/a.cc", "auto size = large();\n")
        self.assertRegex(self.lint(1), r"large.h:2:.*\n2 files, 1 findings")

    def test_since_a_commit_only_changed_text_is_checked(self):
        self.one_source('#include "m/a.h"\n' + SIZEOF.format("a"))
        self.write("src/m/a.h", "")
        self.commit()
        self.lint(1, "--since", "a-commit-that-this-clone-lacks")
        self.git("mv", "src/m/a.cc", "src/m/moved.cc")
        self.write("src/m/a.h", "// changed\n")
        self.write("src/m/new.cc", "// new\n")
        self.configure("src/m/moved.cc", "src/m/new.cc")
        self.assert_checks(2, "--since", "HEAD")
        self.assert_checks(0, "--since", "HEAD")
        self.assertIn("checks 1 files", self.lint(1))
        self.write("src/m/moved.cc", SIZEOF.format("a"))
        self.assertIn("moved.cc:1:", self.lint(1, "--since", "HEAD"))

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
