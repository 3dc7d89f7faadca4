// Stores gives each loop of a node its Store, as configured by moldau.tier.url and
// moldau.tier.s3.*. A store is created at its first use, and touches neither disk nor network
// before its first call.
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

  // If the settings are unusable, every call of the stores fails with kRefused and the reason.
  Stores(rt::Loops loops, const config::BrokerConfig& config);

  // Fails with a sentence if moldau.tier.url is set and the settings are unusable, or if a new tier
  // lacks that setting: such a node must not start. Loop 0.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> check_settings() const;

  // Puts the simulator's store in the place of the configured one. Call it before the first of().
  void replace(Opener opener) {
    opener_ = std::move(opener);
    default_folder_.clear();
  }

  // Returns the loop's store. Call it only on that loop.
  [[nodiscard]] Store& of(rt::Loop& loop);
  // Returns moldau.tier.url, or its default. Any loop.
  [[nodiscard]] const std::string& url() const { return url_; }

  // Calls Store::close() on each loop. Call it on loop 0, when no call is in flight. A hung mount
  // blocks it.
  [[nodiscard]] rt::Task<> close();

 private:
  rt::Task<> close_on(std::size_t loop);

  rt::Loops loops_;
  std::string problem_;
  // The store beside the data, if this broker has a tier and no moldau.tier.url.
  std::string default_folder_;
  std::atomic<bool> used_ = false;
  std::string url_;
  Opener opener_;
  // Indexed by loop.
  std::vector<std::unique_ptr<Store>> stores_;
};

}  // namespace moldau::objects
