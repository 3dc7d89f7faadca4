// Stores gives each loop of a node its Store, as moldau.tier.url and moldau.tier.s3.* say. A store
// is made at its first use, and touches neither disk nor network before its first call.
#pragma once

#include <atomic>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "config/broker_config.h"
#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

class Stores {
 public:
  using Opener = std::function<std::unique_ptr<Store>(rt::Loop&)>;

  // Settings that cannot be used give stores whose every call is kRefused, with the reason.
  Stores(rt::Loops loops, const config::BrokerConfig& config);

  // The same reason as a sentence, if moldau.tier.url is set: such a node must not start.
  // For a directory bucket it only logs a warning. On loop 0.
  [[nodiscard]] std::expected<void, std::string> check_settings() const;

  // Before the first of(): the simulator's store takes the place of the configured one.
  void replace(Opener opener) { opener_ = std::move(opener); }

  // Only on that loop.
  [[nodiscard]] Store& of(rt::Loop& loop);
  // moldau.tier.url, or its default. Any loop.
  [[nodiscard]] const std::string& url() const { return url_; }

  // On loop 0, when no call is in flight: see Store::close(). A hung mount holds it up.
  [[nodiscard]] rt::Task<> close();

 private:
  rt::Task<> close_on(std::size_t loop);

  rt::Loops loops_;
  std::string problem_;
  std::atomic<bool> used_ = false;
  std::string url_;
  Opener opener_;
  std::vector<std::unique_ptr<Store>> stores_;  // by loop
};

}  // namespace moldau::objects
