// Credentials yields the access key to sign with. It fetches a temporary one when it is first
// needed, and again before it expires. One loop.
#pragma once

#include <optional>
#include <string>

#include "client/http_client.h"
#include "objects/internal/s3_text.h"
#include "objects/internal/signature.h"
#include "objects/settings.h"
#include "rt/sync.h"

namespace moldau::objects::internal {

// Null for a server without TLS.
[[nodiscard]] rt::Task<Result<rt::TlsContextRef>> load_trust(rt::Loop* loop, Server server,
                                                             std::string ca_file);
// What went wrong, as a clause after the server's name.
[[nodiscard]] std::string http_clause(const client::HttpError& error);

class Credentials {
 public:
  // The settings outlive it.
  Credentials(rt::Loop& loop, const S3Settings& settings)
      : loop_(&loop), settings_(&settings), fetch_at_(loop.now()), fetched_(loop) {}

  // One attempt. A key that is due for renewal is used while that fails.
  [[nodiscard]] rt::Task<Result<AccessKey>> get(Limit limit);
  // The store has refused the key. True if get() may yield another.
  bool discard();

 private:
  rt::Task<Result<LeasedKey>> assume_role(WebIdentity identity, Limit limit);
  rt::Task<Result<LeasedKey>> ask_container(ContainerRole role, Limit limit);
  rt::Task<Result<LeasedKey>> ask_instance(Server server, Limit limit);
  rt::Task<Result<std::string>> ask(Server server, RequestHead head, std::string body, Limit limit,
                                    std::string_view if_silent = {});
  rt::Task<Result<std::string>> read_token(std::string name, std::string path);

  rt::Loop* loop_;
  const S3Settings* settings_;
  std::optional<AccessKey> key_;
  Error error_;  // of the last fetch
  base::Instant fetch_at_;
  base::Instant last_fetch_;
  base::Timestamp server_time_;  // of the last response
  bool fetching_ = false;
  rt::Signal fetched_;
};

}  // namespace moldau::objects::internal
