// Credentials holds the access key that signs S3 requests, and the certificate authorities that the
// store's TLS is verified with. One loop.
#pragma once

#include <memory>
#include <string>

#include "client/credentials.h"
#include "client/http_client.h"
#include "objects/internal/s3_text.h"
#include "objects/internal/signature.h"
#include "objects/settings.h"

namespace moldau::objects::internal {

// Describes an HTTP error as a clause that follows the server's name.
[[nodiscard]] std::string http_clause(const client::HttpError& error);

class Credentials {
 public:
  // The settings must outlive this object.
  Credentials(rt::Loop& loop, const S3Settings& settings);

  // Returns the access key, with at most one attempt to fetch it. A key that is due for renewal
  // stays in use while the renewal fails.
  [[nodiscard]] rt::Task<Result<AccessKey>> get(Limit limit);
  // Drops a temporary key that the store has rejected. Returns true if get() may return another
  // key.
  bool discard();
  // Returns the TLS context, or null for a store without TLS.
  [[nodiscard]] rt::Task<Result<rt::TlsContextRef>> trust(rt::StopToken token);
  // Reloads the CA file, which may have been renewed. Call it after a failed handshake.
  rt::Task<> refresh_trust(rt::StopToken token) { co_await trust_.refresh(loop_, token); }

 private:
  struct Fetches;
  struct KeySource;

  rt::Loop* loop_;
  const S3Settings* settings_;
  std::shared_ptr<Fetches> fetches_;
  rt::Credential<AccessKey> key_;
  client::HeldTls trust_;
};

}  // namespace moldau::objects::internal
