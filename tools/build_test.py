#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Tests tools/build.sh, cmake/ccache.sh and tools/setup.sh on a project of one file, and the
download of the console's libraries from a local registry."""

import functools
import hashlib
import http.server
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from unittest import mock

from src.apps.web import embed

ROOT = pathlib.Path(__file__).resolve().parents[1]

PROJECT = """\
cmake_minimum_required(VERSION 3.25)
set(CMAKE_CXX_COMPILER_FORCED ON)
project(small LANGUAGES CXX)
set(CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/cmake/ccache.sh ${PROJECT_SOURCE_DIR})
add_library(small STATIC small.cc)
target_include_directories(small SYSTEM PRIVATE ../system)
target_compile_options(small PRIVATE -Wall "SHELL:-Xclang -fno-pch-timestamp")
target_precompile_headers(small PRIVATE <library.h>)
"""
PRESETS = {"version": 6, "configurePresets": [
    {"name": "release", "generator": "Ninja", "binaryDir": "${sourceDir}/build/release"}]}
LONG_AGO = 1_000_000_000


class Build(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.work / "project"
        for name in "tools/build.sh", "tools/setup.sh", "cmake/ccache.sh", "tests/runner/build.sh":
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, self.root / name)
        (self.root / "CMakeLists.txt").write_text(PROJECT)
        (self.root / "CMakePresets.json").write_text(json.dumps(PRESETS))
        (self.root / "small.cc").write_text("int value() { return kValue; }\n")
        self.install("const int kValue = 1;\n")
        self.compiler = os.environ.get("CXX") or "clang++-19"
        self.object = self.root / "build/release/CMakeFiles/small.dir/small.cc.o"

    def install(self, text):
        """As dpkg does it: the header has the time at which its package was built."""
        header = self.work / "system/library.h"
        header.parent.mkdir(exist_ok=True)
        header.write_text("#pragma once\n" + text)
        os.utime(header, (LONG_AGO, LONG_AGO))

    def shell(self, command, status=0):
        variables = {"PATH": os.environ["PATH"], "HOME": str(self.work), "CXX": self.compiler}
        done = subprocess.run(["bash", "-c", command], cwd=self.root, env=variables, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def build(self):
        self.shell("tools/build.sh release small")
        return self.object.stat().st_mtime_ns, self.object.read_bytes()

    def test_only_a_changed_header_compiles_again(self):
        # Date the whole project back, so that every package of this machine came after its build.
        self.build()
        for path in self.root.rglob("*"):
            os.utime(path, (LONG_AGO, LONG_AGO))
        before = self.object.stat().st_mtime_ns, self.object.read_bytes()
        self.install("const int kValue = 1;\n")
        self.assertTrue(self.build() == before, "compiled again")
        self.install("const int kValue = 22;\n")
        self.assertTrue(self.build()[1] != before[1], "the object has the old value")

    def test_a_warning_fails_only_the_tests(self):
        tier = "tests/runner/build.sh release small"
        failure = "unused variable 'forgotten'.*\n0 passed, 1 failed\n$"
        (self.root / "small.cc").write_text("void idle() { int forgotten; }\n")
        before = self.build()
        self.assertRegex(self.shell(tier), failure)
        self.assertEqual(self.object.stat().st_mtime_ns, before[0])
        self.object.unlink()  # It now comes from the compiler's cache.
        self.assertRegex(self.shell(tier), failure)
        (self.root / "small.cc").write_text("void idle() {}\n")
        self.assertNotIn("failed", self.shell(tier))

    def test_another_compiler_is_used(self):
        before = self.build()
        other = self.work / "other-clang++"
        other.write_text(f'#!/bin/sh\nexec {self.compiler} -Dvalue=renamed "$@"\n')
        other.chmod(0o755)
        self.compiler = str(other)
        self.assertNotIn(b"renamed", before[1])
        self.assertIn(b"renamed", self.build()[1])

    @unittest.skipUnless(shutil.which("dpkg-query"), "it asks dpkg")
    def test_what_upgrades_the_standard_headers_comes_before_the_build(self):
        wanted = 'source tools/setup.sh; missing_packages() { echo "$@"; }; missing_of '
        first, later = (set(self.shell(wanted + group).split()) for group in ("build", "check"))
        for package in later - first:
            # These demand one version of glibc or libstdc++, and so of their headers.
            self.assertNotRegex(self.shell(f"dpkg-query -W -f='${{Depends}}' {package}"),
                                r"libc6-i386|libc6-dbg|lib32stdc", package)

    def test_another_system_gets_a_list(self):
        said = self.shell("MOLDAU_SYSTEM=unknown; source tools/setup.sh; apt_install() { exit 9; };"
                          "BUILD_LIBRARIES+=(absent/absent.h=libabsent-dev); need build")
        self.assertIn("libabsent-dev", said)
        self.assertNotIn("libzstd-dev", said)

    def test_a_user_without_sudo_gets_a_list(self):
        said = self.shell("MOLDAU_SYSTEM=trixie; id() { echo 1000; };"
                          'command() { [ "$2" != sudo ] && builtin command "$@"; };'
                          "source tools/setup.sh; apt_install() { exit 9; };"
                          "BUILD_LIBRARIES+=(absent/absent.h=libabsent-dev); need build")
        self.assertIn("libabsent-dev", said)
        self.assertNotIn("libclang-rt", said)


class DownloadWithoutNpm(unittest.TestCase):
    def test_only_the_pinned_archive_is_kept(self):
        work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=work)
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        self.enterContext(mock.patch.dict(os.environ, clear=True, PATH=str(work),
                          npm_config_registry=f"http://127.0.0.1:{server.server_port}/"))
        pinned = {"plot": ("1.0", hashlib.sha256(b"right").hexdigest())}
        self.enterContext(mock.patch.multiple(embed, CACHE=work / "cache", PACKAGES=pinned))
        served = work / "plot/-/plot-1.0.tgz"
        served.parent.mkdir(parents=True)
        self.assertRaisesRegex(SystemExit, "404", embed.fetch, "plot")
        served.write_bytes(b"wrong")
        self.assertRaisesRegex(SystemExit, "checksum", embed.fetch, "plot")
        self.assertFalse(embed.archive_of("plot").exists())
        served.write_bytes(b"right")
        embed.fetch("plot")
        self.assertEqual(embed.archive_of("plot").read_bytes(), b"right")


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    failed = len(result.failures) + len(result.errors)
    skipped = len(result.skipped)
    print(f"{result.testsRun - failed - skipped} passed, {failed} failed, {skipped} skipped")
    sys.exit(1 if failed else 0)
