// Shared is what the loops of one runtime have in common. Built before the loops, destroyed after.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/result.h"
#include "io/internal/acceptor.h"
#include "io/internal/detached_threads.h"
#include "io/internal/direct_reader.h"
#include "io/internal/log_writer.h"
#include "io/internal/open_file.h"
#include "io/internal/resolver.h"
#include "io/internal/thread_pool.h"
#include "io/runtime.h"

namespace moldau::io::internal {

struct Shared {
  Shared(const RuntimeOptions& wanted, std::size_t cores, DiskBackend backend)
      : options(wanted),
        disk_backend(backend),
        log(wanted.log_descriptor, wanted.log_format),
        direct_buffers(kDirectPagesPerCore * cores),
        writers("io-write", std::max(cores, kWritersAtLeast), log),
        syncs("io-sync", wanted.disk_threads_max, log),
        blocking("io-disk", wanted.disk_threads_max, log, Waking::kOneByOne),
        bulk("io-bulk", kBulkThreads, log, Waking::kOneByOne),
        compute("io-work", cores, log) {}

  // Fails when the process may not have a thread for each kind of work.
  [[nodiscard]] rt::IoResult<void> start() {
    for (ThreadPool* pool : pools()) TRY(pool->start());
    return {};
  }
  // Runs what was submitted; none of it can reach a loop afterwards. Idempotent.
  void close() {
    for (ThreadPool* pool : pools()) pool->close();
  }

  static constexpr std::size_t kWritersAtLeast = 2;  // if they are needed
  static constexpr std::size_t kDirectPagesPerCore = 2;
  static constexpr std::size_t kBulkThreads = 2;
  static constexpr std::size_t kKerberosAcceptThreads = 4;
  static constexpr std::size_t kKerberosKdcThreads = 16;

  const RuntimeOptions options;
  const DiskBackend disk_backend;  // kUring or kWorkers
  LogWriter log;
  AcceptorTable acceptors;
  DirectBuffers direct_buffers;
  DirectReader direct_reader{direct_buffers};
  FileLocks locks;
  // Apart from each other, so that what answers wait for never queues behind what may take long.
  ThreadPool writers;   // buffered writes, in batches
  ThreadPool syncs;     // syncs that the ring does not take, and writes with theirs
  ThreadPool blocking;  // calls that somebody waits for; without a ring also cold reads
  ThreadPool bulk;      // removing trees, closing files, giving memory back: nobody waits, or long
  ThreadPool compute;   // rt::Work
  Resolver resolver;    // host names
  // Accepting a login needs no KDC, so it does not queue behind calls that wait for one.
  DetachedThreads kerberos_accept{"io-gssapi", kKerberosAcceptThreads};
  DetachedThreads kerberos_kdc{"io-kdc", kKerberosKdcThreads};

 private:
  [[nodiscard]] std::array<ThreadPool*, 5> pools() {
    return {&writers, &syncs, &blocking, &bulk, &compute};
  }
};

}  // namespace moldau::io::internal
