// S3Client signs a request, sends it, and retries while that may help. It translates the responses
// into the errors of a Store. One loop.
#pragma once

#include <cstddef>
#include <string>

#include "client/http_client.h"
#include "objects/internal/credentials.h"
#include "objects/internal/signature.h"
#include "objects/settings.h"

namespace moldau::objects::internal {

inline constexpr std::size_t kXmlBytesMax = std::size_t{4} << 20;
inline constexpr const char* kCrcField = "x-amz-checksum-crc32c";
inline constexpr const char* kCrcAlgorithmField = "x-amz-checksum-algorithm";

struct S3Request {
  std::string method;
  // The object's key without the store's prefix. It is empty for a request about the bucket.
  std::string key;
  Pairs query{};
  Pairs fields{};
  base::SharedBytes body{};
  // True if the request changes an object, so that an attempt without a clear response makes its
  // outcome unknown.
  bool writes = false;
  // Set for requests where the server may be silent for long, and sends 200 before it knows the
  // outcome. The response is then a success only if its XML has this root element with an ETag.
  const char* result_root = nullptr;
  // The size limit of the response's body.
  std::size_t body_bytes_max = kXmlBytesMax;
};

struct S3Failure {
  // The error for the caller. Its kind is `cause`, or kUnknown after an unclear attempt of a write.
  Error error;
  // Why the last attempt failed.
  Error::Kind cause;
};

// A success is a response with a status of 2xx, or with 416 to a request for a range.
using S3Outcome = std::expected<client::HttpReply, S3Failure>;

class S3Client {
 public:
  S3Client(rt::Loop& loop, S3Settings settings)
      : loop_(&loop), settings_(std::move(settings)), credentials_(loop, settings_), pool_(loop) {}
  S3Client(const S3Client&) = delete;
  S3Client& operator=(const S3Client&) = delete;

  [[nodiscard]] const S3Settings& settings() const { return settings_; }
  // Returns the server's time, as far as its responses have shown it.
  [[nodiscard]] base::Timestamp server_now() const {
    return base::Timestamp(loop_->wall_now().value() + skew_ms_);
  }

  // Returns false once the server has rejected a request with a CRC-32C header, and accepted it
  // without.
  [[nodiscard]] bool sends_crc() const { return sends_crc_; }
  // Returns true once a response has had a header of Google Cloud Storage.
  [[nodiscard]] bool is_google() const { return is_google_; }
  // Returns true once a response has had a version id. Asking the bucket whether it has versioning
  // would need one more permission.
  [[nodiscard]] bool is_versioned() const { return is_versioned_; }

  [[nodiscard]] rt::Task<S3Outcome> send(S3Request request, Limit limit);
  void close_idle() { pool_.close_idle(); }

 private:
  struct Setback;

  rt::Task<RequestHead> head_of(const S3Request* request, bool with_crc);
  rt::Task<std::expected<client::HttpReply, Setback>> attempt(const S3Request* request,
                                                              RequestHead head, Limit limit);
  [[nodiscard]] Setback judge(const client::HttpReply& reply);

  rt::Loop* loop_;
  S3Settings settings_;
  Credentials credentials_;
  std::int64_t skew_ms_ = 0;
  // True if the server has echoed our CRC-32C. A server that does not, such as SeaweedFS 4.18,
  // ignores both that and the SHA-256, and checks only an MD5.
  bool checks_crc_ = false;
  bool sends_crc_ = true;
  bool is_google_ = false;
  bool is_versioned_ = false;
  client::HttpPool pool_;
};

}  // namespace moldau::objects::internal
