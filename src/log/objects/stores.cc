#include "objects/stores.h"

#include <utility>

#include "base/text.h"
#include "config/tier_settings.h"
#include "objects/directory_store.h"
#include "objects/rationed_store.h"
#include "objects/s3_store.h"
#include "objects/settings.h"
#include "rt/call.h"
#include "rt/disk.h"

namespace moldau::objects {
namespace {

class RefusingStore final : public Store {
 public:
  RefusingStore(std::string url, std::string reason)
      : url_(std::move(url)),
        refusal_(Error{.kind = Error::Kind::kRefused, .message = std::move(reason)}) {}

  [[nodiscard]] const std::string& url() const override { return url_; }
  rt::Task<Result<void>> put(std::string, Source*, Limit) override { co_return refusal_; }
  rt::Task<Result<Version>> put_if(std::string, base::SharedBytes, std::optional<Version>,
                                   Limit) override {
    co_return refusal_;
  }
  rt::Task<Result<void>> copy(std::string, std::string, Limit) override { co_return refusal_; }
  rt::Task<Result<void>> remove(std::string, Limit) override { co_return refusal_; }
  rt::Task<Result<Object>> get(std::string, Limit) override { co_return refusal_; }
  rt::Task<Result<base::SharedBytes>> get_range(std::string, std::uint64_t, std::size_t,
                                                Limit) override {
    co_return refusal_;
  }
  rt::Task<Result<std::uint64_t>> size(std::string, Limit) override { co_return refusal_; }
  rt::Task<Result<Page>> list(ListRequest, Limit) override { co_return refusal_; }
  rt::Task<Result<std::size_t>> sweep(std::string, base::Duration, Limit) override {
    co_return refusal_;
  }

 private:
  std::string url_;
  std::unexpected<Error> refusal_;
};

}  // namespace

Stores::Stores(rt::Loops loops, const config::BrokerConfig& config)
    : loops_(loops), url_(store_url(config)), stores_(loops.size()) {
  auto settings = read_settings(config);
  const bool is_default =
      base::trim(config.layers.get("moldau.tier.url").value_or(""), base::kWhitespace).empty();
  if (!settings && !is_default && url_ != "none") problem_ = settings.error();
  if (settings && is_default && config.is_broker && config::resolve_tier(config.layers).enabled) {
    default_folder_ = std::get<DirectorySettings>(*settings).path;
  }
  opener_ = [settings = std::move(settings), url = url_,
             conditions = std::make_shared<S3Conditions>(),
             calls = std::make_shared<std::atomic<std::size_t>>(0)](
                rt::Loop& loop) -> std::unique_ptr<Store> {
    if (!settings) return std::make_unique<RefusingStore>(url, settings.error());
    if (const auto* s3 = std::get_if<S3Settings>(&*settings)) {
      return open_s3(loop, *s3, conditions);
    }
    const auto& directory = std::get<DirectorySettings>(*settings);
    return ration(loop, open_directory(loop, directory.path, directory.reserve_bytes), calls);
  };
}

rt::Task<std::expected<void, std::string>> Stores::check_settings() const {
  if (!problem_.empty()) co_return std::unexpected(problem_);
  if (default_folder_.empty()) co_return {};
  // Releases before 0.22.0 have created stores there. The Debian package creates an empty folder.
  const auto found = co_await loops_.front()->disk().list(default_folder_);
  if (found && !found->empty()) co_return {};
  co_return std::unexpected(
      "remote.log.storage.system.enable needs moldau.tier.url, because a store beside the data "
      "would be lost with it. Set it to s3://BUCKET/PREFIX, or to file:///PATH on another disk");
}

Store& Stores::of(rt::Loop& loop) {
  std::unique_ptr<Store>& store = stores_[loop.index()];
  if (store == nullptr) {
    store = opener_(loop);
    used_.store(true);
  }
  return *store;
}

rt::Task<> Stores::close_on(std::size_t loop) {
  if (stores_[loop] != nullptr) co_await stores_[loop]->close();
}

rt::Task<> Stores::close() {
  if (!used_.load()) co_return;
  for (rt::Loop* loop : loops_) co_await rt::call(*loops_.front(), *loop, close_on(loop->index()));
}

}  // namespace moldau::objects
