"""./test changed: the tests of real processes that are new, or differ from an earlier commit."""

import ast
import functools
import os
import subprocess

from tests.runner.jobs import ROOT, Level
from tidylib import claims

# A change of a shared file, the harness say, would otherwise choose hundreds of tests.
USERS_OF_A_FILE_MAX = 3


def git(*arguments, check=True):
    return subprocess.run(["git", *arguments], cwd=ROOT, check=check, capture_output=True,
                          text=True).stdout


def files_since(commit):
    """With those that are not committed yet. Raises CalledProcessError for an unknown commit."""
    listed = (git("diff", "-z", "--name-only", "--no-renames", commit, "--")
              + git("ls-files", "-z", "--others", "--exclude-standard"))
    return sorted(filter(None, listed.split("\0")))


def definitions(text):
    """The top-level statements of each name. Those that define no name stand under ""."""
    found = {"": []}
    for node in ast.parse(text).body:
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            names = [node.name]
        elif isinstance(node, ast.Import | ast.ImportFrom) or (
                isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
            names = []
        else:
            names = [each.id for each in ast.walk(node)
                     if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store)] or [""]
        for name in names:
            found.setdefault(name, []).append(node)
    return found


def changed_names(before, after):
    """The names whose definition differs, or uses such a name through any others of the file."""
    old, new = definitions(before), definitions(after)
    changed = {name for name, nodes in new.items()
               if [*map(ast.dump, nodes)] != [*map(ast.dump, old.get(name, []))]}
    uses = {name: {"", *(each.id for node in nodes for each in ast.walk(node)
                         if isinstance(each, ast.Name))} for name, nodes in new.items()}
    while more := {name for name in new.keys() - changed if uses[name] & changed}:
        changed |= more
    return changed


def changed_tests(path, commit):
    names = changed_names(git("show", f"{commit}:{path}", check=False), (ROOT / path).read_text())
    if path == claims.FAULTS:
        return {f"fault:{name.replace('_', '-')}" for name in names}
    return {f"{path}:{name}" for name in names}


@functools.cache
def words_of(path):
    """The files that a Python file may import, and the stems of the files that its strings name."""
    words = set()
    for node in ast.walk(ast.parse((ROOT / path).read_text())):
        if isinstance(node, ast.ImportFrom):
            module = node.module.replace(".", "/")
            words |= {f"{module}.py", *(f"{module}/{each.name}.py" for each in node.names)}
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            words.add(stem(node.value))
    return words


def stem(path):
    return os.path.splitext(os.path.basename(path))[0]


def names_of(path):
    """The words by which a file is used. The library is only imported."""
    return {path} if path.startswith("tests/lib/") else {path, stem(path)}


def files_of(job):
    named = [*(test.name.partition(":")[0] for test in job.tests), *map(str, job.command)]
    return [path for path in dict.fromkeys(named)
            if path.startswith(("tests/", "tools/")) and path.endswith((".py", ".sh"))]


@functools.cache
def words_near(path):
    """Those of the modules that a Python file uses from its own folder."""
    beside = (str(each.relative_to(ROOT)) for each in (ROOT / path).parent.glob("*.py"))
    return set().union(*(words_of(each) for each in beside if names_of(each) & words_of(path)))


def users_of(path, jobs):
    """A few of the nearest jobs: those that run the file, that name it, or that stand beside it."""
    def nearness(job):
        files = files_of(job)
        # The tests of the tools name files without running them.
        is_far = job.level is Level.ALL or job.tier == "tidy" or not path.startswith("tests/")
        if path in files or is_far:
            return (path in files,)
        programs = [each for each in files if each.endswith(".py")]
        names_it = any(names_of(path) & words_of(each) for each in programs)
        return (False, names_it or any(names_of(path) & words_near(each) for each in programs),
                files[0].split("/")[1] == path.split("/")[1], names_it)

    near = {job: nearness(job) for job in jobs}
    best = max(near.values())
    found = [job for job in jobs if near[job] == best and any(best)]
    return sorted(found, key=lambda job: job.level)[:USERS_OF_A_FILE_MAX]


def choose(jobs, paths, commit):
    jobs = [job for job in jobs if files_of(job) and not job.parts]
    names, users = set(), set()
    for path in paths:
        if path.endswith(".md") or not (ROOT / path).is_file():
            continue
        if path == claims.FAULTS or claims.PYTHON_TESTS.fullmatch(path):
            names |= changed_tests(path, commit)
        else:
            users.update(users_of(path, jobs))
    return [job for job in jobs if job in users or any(test.name in names for test in job.tests)]


def can_break_a_link(paths):
    return any(path.endswith((".cc", ".h", ".cmake", "CMakeLists.txt")) for path in paths)
