// SourceReads serves ReadSource: it fetches from a link's source for `moldau link verify`. It makes
// one fetch at a time, and keeps one client for a while. Loop 0; stop() is awaited before its end.
#pragma once

#include <memory>

#include "client/log_piece.h"
#include "linker/home.h"
#include "rt/sync.h"
#include "wire/read_source_request.h"
#include "wire/read_source_response.h"

namespace moldau::linker {

class SourceReads {
 public:
  explicit SourceReads(Home& home) : home_(&home), turn_(home.loop()), scope_(home.loop()) {}

  rt::Task<wire::ReadSourceResponse> read(wire::ReadSourceRequest request);
  rt::Task<> stop();

 private:
  rt::Task<client::ClientResult<client::LogPiece>> fetch(links::LinkSpec link,
                                                         client::PieceWanted wanted);
  rt::Task<> close_when_idle();
  rt::Task<> close();

  Home* home_;
  rt::Mutex turn_;
  links::LinkSpec link_;  // that the client is for
  std::shared_ptr<client::Cluster> source_;
  base::Instant used_at_;
  bool watching_ = false;
  rt::Scope scope_;  // last: its frame uses the members above
};

}  // namespace moldau::linker
