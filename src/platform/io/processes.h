// Work in pieces that knows no threads and may kill its process, such as simulated worlds, spread
// over processes of its own: one of `jobs` does every so manyth piece. What the pieces say comes
// back in their order, as if one had run after the other. When a process dies, its piece is told as
// dead and another process goes on behind it. The caller has no other threads, waits, and takes the
// processes with it when it dies; not on a loop.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "rt/io_error.h"

namespace moldau::io {

using Say = std::function<void(std::string_view message)>;

struct Pieces {
  std::size_t count = 0;
  std::size_t jobs = 1;
  // A piece that takes more of the processor dies. Zero: no limit.
  base::Duration cpu_time_max{0};
  // In another process. It says something at least as soon as it knows it, or it is lost when the
  // process dies.
  std::function<void(std::size_t piece, const Say& say)> work;
  // Here.
  std::function<void(std::size_t piece, std::string_view message)> heard;
  std::function<void(std::size_t piece, const std::string& how)> died;  // "signal 6 (Aborted)"
};

// Yields how long it took; fails when there can be no other process.
[[nodiscard]] rt::IoResult<base::Duration> run_in_processes(const Pieces& pieces);

}  // namespace moldau::io
