"""Starts a job in a process group of its own. The caller waits for the process id that it gets."""

import atexit
import contextlib
import gc
import importlib
import os
import runpy
import signal
import sys
import threading
import traceback

# Starting Python and importing these is a good part of a short test, so a program for this very
# Python runs in the fork. It imports the harness itself, because that reads the job's variables.
for module in ("concurrent.futures", "hashlib", "http.server", "json", "random", "ssl", "tempfile",
               "urllib.request", "uuid"):
    importlib.import_module(module)


def run_python(arguments):
    """As `python PROGRAM ARGUMENT...` would, up to the exit status."""
    program = os.path.abspath(arguments[0])
    sys.argv = arguments
    sys.path[0] = os.path.dirname(program)
    sys.stdout, sys.stderr = sys.__stdout__, sys.__stderr__
    atexit._clear()
    try:
        runpy.run_path(program, run_name="__main__")
        return 0
    except KeyboardInterrupt:
        # A thread that waits for a server would outlast the scheduler's grace.
        atexit._run_exitfuncs()
        raise
    except SystemExit as ended:
        if isinstance(ended.code, int | None):
            return ended.code or 0
        print(ended.code, file=sys.stderr)
        return 1
    finally:
        # Servers have sessions of their own, and only these handlers end them.
        try:
            threading._shutdown()
        finally:
            atexit._run_exitfuncs()
            sys.stdout.flush()


def become(command, environment, folder, log):
    os.setpgid(0, 0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(log.fileno(), 1)
    os.dup2(log.fileno(), 2)
    os.closerange(3, os.sysconf("SC_OPEN_MAX"))
    os.chdir(folder)
    if command[0] != sys.executable or not command[1].endswith(".py"):
        for number in signal.SIGPIPE, signal.SIGXFSZ:
            signal.signal(number, signal.SIG_DFL)
        os.execvpe(command[0], command, environment)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.SIG_DFL)
    os.environ.clear()
    os.environ.update(environment)
    # The collector would write to every page that the fork shares with the scheduler.
    gc.freeze()
    return run_python(command[1:])


def start(command, environment, folder, log):
    sys.__stdout__.flush()
    if (pid := os.fork()) == 0:
        status = 1
        try:
            status = become(command, environment, folder, log)
        except BaseException:
            os.write(2, f"{traceback.format_exc()}in: {' '.join(command)}\n".encode())
        finally:
            os._exit(status)
    # Both sides do it, so that the group exists whichever of them runs first.
    with contextlib.suppress(PermissionError, ProcessLookupError):
        os.setpgid(pid, pid)
    return pid


def signal_group(pid, number):
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(pid, number)
