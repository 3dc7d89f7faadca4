// SourceReads serves ReadSource requests, with which `moldau link verify` reads a link's source
// cluster through this broker. It makes one fetch at a time, and keeps its client until that has
// been idle for a while. It runs on event loop 0. Await stop() before destroying it.
#pragma once

#include <memory>

#include "client/log_piece.h"
#include "config/protection.h"
#include "linker/local_cluster.h"
#include "rt/sync.h"
#include "wire/read_source_request.h"
#include "wire/read_source_response.h"

namespace moldau::linker {

class SourceReads {
 public:
  explicit SourceReads(LocalCluster& local_cluster)
      : local_cluster_(&local_cluster), turn_(local_cluster.loop()), scope_(local_cluster.loop()) {}

  rt::Task<wire::ReadSourceResponse> read(wire::ReadSourceRequest request);
  rt::Task<> stop();

 private:
  // Also asks for the protection of the source's topic, unless `protection` is null.
  rt::Task<client::ClientResult<client::LogPiece>> fetch(links::LinkSpec link,
                                                         client::PieceWanted wanted,
                                                         config::Protection* protection);
  rt::Task<> close_when_idle();
  rt::Task<> close();

  LocalCluster* local_cluster_;
  rt::Mutex turn_;
  // The link to whose source `source_` is connected.
  links::LinkSpec link_;
  std::shared_ptr<client::Cluster> source_;
  base::Instant used_at_;
  bool watching_ = false;
  // Declared last, because its coroutine uses the members above.
  rt::Scope scope_;
};

}  // namespace moldau::linker
