#include "tier_host/store_proof.h"

#include <chrono>
#include <utility>

#include "base/result.h"
#include "objects/probe.h"
#include "objects/stores.h"
#include "tier/names.h"
#include "tiering/tier.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kProofTimeout = std::chrono::seconds(10);
// A store that has broken a condition may have been mended since, or may pass a race by luck.
constexpr int kProbesAfterUnsafe = 16;

}  // namespace

objects::Store& StoreProof::store() const { return broker_->object_stores().of(broker_->loop0()); }

std::string StoreProof::wanted_id() const {
  const ImagePtr image = broker_->image();
  return std::string(
      config::text_at(image->configs(metadata::ResourceType::kBroker, ""), config::kTierIdKey));
}

rt::Task<StoreProof::Step> StoreProof::read_id(rt::StopToken token) {
  const std::string key = tier::marker_key(broker_->cluster_id());
  const auto object = co_await store().get(key, {.token = token, .timeout = kProofTimeout});
  if (!object && object.error().kind == objects::Error::Kind::kAbsent) co_return std::string();
  if (!object) co_return std::unexpected(object.error().message);
  const auto marker = tier::decode<tier::Marker>(object->bytes.span());
  if (!marker) co_return std::unexpected("the object " + key + " is damaged: " + marker.error());
  co_return marker->store_id;
}

// Yields the id of this broker's store, which the controller has taken unless another came first.
rt::Task<StoreProof::Step> StoreProof::found_store(rt::StopToken token) {
  if (std::string unfit = co_await check_conditions(token); !unfit.empty()) {
    co_return std::unexpected(std::move(unfit));
  }
  std::string id = CO_TRY(co_await read_id(token));
  if (id.empty()) {
    const tier::Marker marker{.store_id = base::Uuid::random(broker_->loop0().rng()).to_string()};
    const auto written =
        co_await store().put_if(tier::marker_key(broker_->cluster_id()), tier::encode(marker),
                                std::nullopt, {.token = token, .timeout = kProofTimeout});
    id = CO_TRY(co_await read_id(token));
    if (id.empty()) {
      co_return std::unexpected(written ? "the store has lost the marker at once"
                                        : written.error().message);
    }
  }
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = std::to_underlying(metadata::ResourceType::kBroker);
  resource.configs.push_back(
      {.name = std::string(config::kTierIdKey), .config_operation = 0, .value = id});
  const auto response =
      co_await broker_->controller_channel().call<wire::IncrementalAlterConfigsResponse>(
          std::move(request));
  if (!response) co_return std::unexpected("the controller is away: " + response.error().message);
  for (const auto& result : response->responses) {
    if (result.error_code == wire::ErrorCode::kNone) continue;
    co_return std::unexpected("the controller refuses the store: " +
                              result.error_message.value_or(wire::to_string(result.error_code)));
  }
  co_return id;
}

rt::Task<std::string> StoreProof::check_marker(rt::StopToken token) {
  const std::string wanted = wanted_id();
  const Step found = co_await (wanted.empty() ? found_store(token) : read_id(token));
  if (!found) co_return found.error();
  if (wanted.empty() || *found == wanted) co_return std::string();
  co_return store().url() + " is not this cluster's store: " +
      (found->empty() ? "it has no object " + tier::marker_key(broker_->cluster_id())
                      : "its marker has the id " + *found) +
      ", and moldau.tier.id is " + wanted +
      ". Give all brokers a moldau.tier.url that leads to the same bucket or directory";
}

rt::Task<std::string> StoreProof::check_conditions(rt::StopToken token) {
  found_full_ = false;
  while (final_refusal_.empty() && probes_passed_ < (was_unsafe_ ? kProbesAfterUnsafe : 1)) {
    const auto probed = co_await objects::probe_conditions(
        &broker_->loop0(), &store(), tier::cluster_prefix(broker_->cluster_id()) + "probes/",
        {.token = token, .timeout = kProofTimeout});
    if (probed) {
      ++probes_passed_;
    } else if (probed.error().is_unsafe && probes_passed_ > 0) {
      final_refusal_ =
          probed.error().message +
          ". It keeps them only at times, so this broker probes it again only after a restart";
    } else {
      was_unsafe_ = was_unsafe_ || probed.error().is_unsafe;
      found_full_ = !was_unsafe_ && probed.error().kind == objects::Error::Kind::kFull;
      co_return probed.error().message + (found_full_ ? tiering::kFullStore : "");
    }
  }
  co_return final_refusal_;
}

}  // namespace moldau::broker
