// TlsSession is OpenSSL's state of one connection between two buffers: it takes what came from the
// wire out of `in`, and adds what has to go there to `out`. It never waits. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <openssl/ssl.h>

#include "base/bytes.h"
#include "io/internal/tls_context.h"
#include "rt/tls.h"

namespace moldau::io::internal {

inline constexpr std::size_t kTlsRecordBytes = std::size_t{16} << 10;
// More than header, padding and tag add to a record.
inline constexpr std::size_t kTlsRecordOverhead = 512;

class TlsSession {
 public:
  enum class Progress : std::uint8_t { kDone, kStarved, kEnded, kFailed };

  TlsSession() = default;
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;
  ~TlsSession() = default;

  // The first step makes the session. Slow: not on a loop.
  [[nodiscard]] Progress shake_hands(const OpenSslContext::State& state, const std::string& host);
  // Fills `into` as far as whole records have come, and adds to `count`. Into nothing, it only says
  // whether there is something.
  [[nodiscard]] Progress read(base::MutableBytes into, std::size_t& count);
  [[nodiscard]] bool write(base::Bytes bytes);
  void say_goodbye();

  base::ByteBuffer in;
  std::size_t in_taken = 0;
  base::ByteBuffer out;
  rt::TlsPeer peer;

 private:
  [[nodiscard]] bool open(const OpenSslContext::State& state, const std::string& host);
  void learn_peer();
  [[nodiscard]] Progress why_not();
  [[nodiscard]] std::string explain_failure() const;
  [[nodiscard]] static const BIO_METHOD* buffers();
  static int note_refusal(int accepted, X509_STORE_CTX* check);

  Owned<SSL, SSL_free> ssl_;
  const OpenSslContext::State* state_ = nullptr;  // only within shake_hands()
  bool starved_ = false;
  std::string refusal_;  // of the peer's certificate
};

}  // namespace moldau::io::internal
