// LastReason remembers a broker's last error across the retries of one call, because a later
// attempt that gets no response would hide it. Only the error's message gains that reason. The kind
// and the code stay those of the last attempt, which may have taken effect.
#pragma once

#include <string>
#include <utility>

#include "client/client_error.h"

namespace moldau::client {

class LastReason {
 public:
  void note(std::string reason) { reason_ = std::move(reason); }

  // Remembers the message of `error` if a broker has sent it. If `error` is a timeout or a
  // connection's error, appends the remembered message to it. Returns the error.
  [[nodiscard]] ClientError track(ClientError error) {
    if (error.kind == ClientErrorKind::kBroker) note(error.message);
    const bool no_response =
        error.kind == ClientErrorKind::kTimeout || error.kind == ClientErrorKind::kConnection;
    if (no_response && !reason_.empty()) error.message += "; an earlier response said: " + reason_;
    return error;
  }
  template <class T>
  [[nodiscard]] ClientResult<T> track(ClientResult<T> result) {
    if (!result) result.error() = track(std::move(result.error()));
    return result;
  }

 private:
  std::string reason_;
};

}  // namespace moldau::client
