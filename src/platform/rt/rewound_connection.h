// A connection whose first bytes somebody has read to see what the peer speaks. It receives them
// again, and tells `client` as its peer. One loop.
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "rt/net.h"

namespace moldau::rt {

class RewoundConnection final : public Connection {
 public:
  RewoundConnection(ConnectionPtr wire, Endpoint client, base::Bytes early)
      : wire_(std::move(wire)), client_(std::move(client)), early_(base::as_text(early)) {}

  void close() override {
    early_.clear();
    wire_->close();
  }
  [[nodiscard]] const Endpoint& peer() const override { return client_; }
  [[nodiscard]] const Endpoint& local() const override { return wire_->local(); }
  [[nodiscard]] bool submit(NetOperation& operation) override {
    if (operation.kind != NetOperation::Kind::kReceive || early_.empty()) {
      return wire_->submit(operation);
    }
    const std::size_t count = std::min(early_.size(), operation.into.size());
    std::ranges::copy(base::as_bytes(early_).first(count), operation.into.begin());
    early_.erase(0, count);
    early_.shrink_to_fit();
    operation.result = count;
    return true;
  }
  void abandon(NetOperation& operation) override { wire_->abandon(operation); }

 private:
  ConnectionPtr wire_;
  Endpoint client_;
  std::string early_;
};

}  // namespace moldau::rt
