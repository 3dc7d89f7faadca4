#include "tier_host/era_chain.h"

#include <algorithm>
#include <string>
#include <utility>

#include "apis/forward.h"
#include "base/result.h"
#include "metadata/era_of.h"
#include "objects/stores.h"
#include "wire/allocate_producer_ids_request.h"
#include "wire/allocate_producer_ids_response.h"
#include "wire/membership_tags.h"

namespace moldau::broker {
namespace {

// A step takes up to three rounds, unless another broker takes one meanwhile.
constexpr int kEraRoundsMax = 8;

base::LeaderEpoch highest_leader_epoch(const metadata::Image& image) {
  base::LeaderEpoch highest = metadata::era_epoch_of(image);
  for (const auto& [id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      highest = std::max(highest, partition.leader_epoch);
    }
  }
  return highest;
}

bool has_topic_with_id(const metadata::Image& image, std::string_view text) {
  const std::optional<base::Uuid> id = base::Uuid::parse(text);
  return id && image.topic(base::TopicId(*id)) != nullptr;
}

}  // namespace

bool EraChain::Sides::parted() const {
  if (!stored || !own) return stored.has_value();
  // A copy cannot lead a partition whose manifest has a higher epoch.
  if (own->is_copy) return stored->mark.highest_epoch >= own->first_epoch;
  return config::compare_eras(stored->era, *own) == config::EraOrder::kParted;
}

bool EraChain::Sides::step_is_wanted() const {
  return stored && std::ranges::count(stored->mark.topics, tier::kStepWanted) > 0;
}

objects::Store& EraChain::store() const { return broker_->object_stores().of(broker_->loop0()); }

base::Uuid EraChain::draw() const { return base::Uuid::random(broker_->loop0().rng()); }

rt::Task<objects::Result<std::optional<tiering::StoredEra>>> EraChain::find_by_topics() const {
  const std::string prefix = tier::eras_prefix(broker_->cluster_id());
  const ImagePtr image = broker_->image();
  const auto is_here = [&](const std::string& id) { return has_topic_with_id(*image, id); };
  const objects::Page all = CO_TRY(co_await tiering::list_all(&store(), prefix, false, limit_));
  for (const objects::Entry& entry : all.entries) {
    const auto chain = base::Uuid::parse(entry.key.substr(prefix.size()));
    if (!chain) continue;
    auto stored =
        CO_TRY(co_await tiering::read_era(&store(), broker_->cluster_id(), *chain, limit_));
    if (stored && std::ranges::any_of(stored->mark.topics, is_here)) co_return stored;
  }
  co_return std::nullopt;
}

rt::Task<objects::Result<EraChain::Sides>> EraChain::read() const {
  Sides sides;
  if (const std::optional<config::Era> own = metadata::era_of(*broker_->image())) {
    sides.stored =
        CO_TRY(co_await tiering::read_era(&store(), broker_->cluster_id(), own->chain, limit_));
  } else {
    sides.stored = CO_TRY(co_await find_by_topics());
  }
  sides.own = metadata::era_of(*broker_->image());
  if (!sides.parted()) co_return sides;
  // Most often another broker has just taken a step.
  co_await catch_up(broker_);
  sides.own = metadata::era_of(*broker_->image());
  co_return sides;
}

rt::Task<EraChain::Done> EraChain::commit(std::optional<config::Era> expected,
                                          std::string next) const {
  wire::AllocateProducerIdsRequest request;
  request.broker_id = broker_->node_id();
  request.broker_epoch = broker_->broker_epoch();
  const std::string change = (expected ? expected->to_string() : "") + "\n" + next;
  request.unknown_tags.push_back(
      {.tag = wire::kEraChangeTag, .bytes = base::SharedBytes::copy_of(change)});
  const auto response =
      co_await broker_->controller_channel().call<wire::AllocateProducerIdsResponse>(request);
  if (!response) co_return tiering::refusal("the controller is away: " + response.error().message);
  co_await catch_up(broker_);
  const wire::ErrorCode error = response->error_code;
  if (error == wire::ErrorCode::kNone) co_return Done();
  auto refused =
      tiering::refusal("the controller has not stored the era: " + wire::to_string(error));
  if (error == wire::ErrorCode::kInvalidUpdateVersion) {
    refused.error().kind = objects::Error::Kind::kConditionFailed;
  }
  co_return refused;
}

rt::Task<EraChain::Done> EraChain::write(config::Era era,
                                         std::optional<tiering::StoredEra> stored) const {
  ASSERT(!era.is_copy);
  const ImagePtr image = broker_->image();
  tier::OwnerRecord mark{.era = era.to_string(), .highest_epoch = highest_leader_epoch(*image)};
  std::optional<objects::Version> version;
  if (stored) {
    mark.highest_epoch = std::max(mark.highest_epoch, stored->mark.highest_epoch);
    mark.topics = std::move(stored->mark.topics);
    version = std::move(stored->version);
  }
  std::erase_if(mark.topics, [&](const std::string& id) { return !has_topic_with_id(*image, id); });
  for (const auto& [id, topic] : image->topics()) {
    if (mark.topics.size() >= tier::kOwnerTopicsMax) break;
    if (std::ranges::count(mark.topics, id.to_string()) == 0) mark.topics.push_back(id.to_string());
  }
  CO_TRY(co_await store().put_if(tier::eras_prefix(broker_->cluster_id()) + era.chain.to_string(),
                                 tier::encode(mark), std::move(version), limit_));
  co_return Done();
}

rt::Task<EraChain::Done> EraChain::step_beyond(std::int64_t step) const {
  for (int round = 0; round < kEraRoundsMax; ++round) {
    const Sides sides = CO_TRY(co_await read());
    if (sides.parted() || (sides.own && sides.own->is_copy)) {
      co_return tiering::refusal("the store has a later state than this broker's metadata");
    }
    Done done;
    if (!sides.own) {
      if (metadata::doubt_of(*broker_->image()) == metadata::kHeldDoubt) co_return Done();
      const config::Era first{.chain = draw(), .id = draw(), .step = step + 1, .stamp = draw()};
      done = co_await commit(std::nullopt, first.to_string());
    } else if (sides.stored && sides.stored->era.id == sides.own->id &&
               sides.stored->era.step > step) {
      co_return Done();
    } else if (sides.stored && sides.stored->era == *sides.own) {
      config::Era next = *sides.own;
      ++next.step;
      next.stamp = draw();
      done = co_await commit(sides.own, next.to_string());
    } else {
      done = co_await write(*sides.own, sides.stored);
      if (done && sides.own->step > step) co_return done;
    }
    if (!done && done.error().kind != objects::Error::Kind::kConditionFailed) co_return done;
  }
  co_return tiering::refusal("the era has changed again and again while this broker wrote it");
}

rt::Task<EraChain::Done> EraChain::step_beyond(ImagePtr image) const {
  co_return co_await step_beyond(metadata::era_of(*image).value_or(config::Era()).step);
}

rt::Task<EraChain::Done> EraChain::ask_for_step(Sides sides, std::string cluster_id) const {
  if (!sides.stored || sides.step_is_wanted()) co_return Done();
  auto& [era, mark, version] = *sides.stored;
  if (mark.topics.size() >= tier::kOwnerTopicsMax) mark.topics.pop_back();
  mark.topics.emplace_back(tier::kStepWanted);
  CO_TRY(co_await store().put_if(tier::eras_prefix(cluster_id) + era.chain.to_string(),
                                 tier::encode(mark), version, limit_));
  co_return Done();
}

rt::Task<EraChain::Done> EraChain::begin(Sides sides, bool as_copy) const {
  ASSERT(sides.own || sides.stored);
  config::Era next = sides.own.value_or(config::Era());
  base::LeaderEpoch highest = highest_leader_epoch(*broker_->image());
  if (sides.stored) {
    next.chain = sides.stored->era.chain;
    highest = std::max(highest, sides.stored->mark.highest_epoch);
  }
  if (highest.value() > INT32_MAX - 2 * config::kEpochsBetweenEras) {
    co_return tiering::refusal(
        "the leader epochs are used up; mirror the topics into a new cluster");
  }
  next.id = draw();
  next.first_epoch = highest + config::kEpochsBetweenEras;
  ++next.step;
  next.stamp = draw();
  next.is_copy = as_copy;
  co_return co_await commit(sides.own, next.to_string());
}

rt::Task<EraChain::Done> EraChain::set_doubt(std::optional<config::Era> own,
                                             std::string_view doubt) const {
  co_return co_await commit(own, std::string(doubt));
}

rt::Task<EraChain::Done> EraChain::confirm(std::optional<config::Era> own) const {
  CO_TRY(co_await commit(own, std::string(metadata::kNoDoubt)));
  const Done stepped = co_await step_beyond(own.value_or(config::Era()).step);
  // The deletions that were held may be what makes room.
  co_return !stepped && stepped.error().kind == objects::Error::Kind::kFull ? Done() : stepped;
}

}  // namespace moldau::broker
