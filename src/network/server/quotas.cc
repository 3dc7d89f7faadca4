#include "server/quotas.h"

#include <algorithm>
#include <limits>

#include "base/hash.h"
#include "rt/call.h"

namespace moldau::broker {
namespace {

using base::Milliseconds32;
using security::QuotaLimit;
using security::QuotaOwner;

constexpr std::array<std::string_view, Quotas::kKinds> kQuotaKeys = {
    metadata::kProducerByteRate, metadata::kConsumerByteRate, metadata::kRequestPercentage,
    metadata::kControllerMutationRate};

std::optional<std::string> part_of(const metadata::QuotaEntity& entity, std::string_view type) {
  const auto found = entity.find(std::string(type));
  if (found == entity.end()) return std::nullopt;
  return found->second.value_or("");
}

std::size_t home_of(const QuotaOwner& owner, std::size_t loops) {
  base::Fnv64 hash;
  hash.add(owner.user);
  hash.add(owner.client_id.size());
  hash.add(owner.client_id);
  return hash.value() % loops;
}

// Requests of brokers and controllers to each other are never held up.
bool is_client(const RequestContext& context) {
  return context.listener->kind == ListenerKind::kBroker;
}

}  // namespace

Quotas::LimitsPtr Quotas::limits_of(const metadata::Image& image) {
  auto limits = std::make_shared<Limits>();
  for (const auto& [entity, quotas] : image.quotas()) {
    if (entity.contains(std::string(metadata::kQuotaIp))) continue;
    const security::QuotaSubject subject{.user = part_of(entity, metadata::kQuotaUser),
                                         .client_id = part_of(entity, metadata::kQuotaClientId)};
    for (std::size_t kind = 0; kind < kKinds; ++kind) {
      const auto found = quotas.find(kQuotaKeys[kind]);
      if (found != quotas.end()) (*limits)[kind].set(subject, found->second);
    }
  }
  const bool none = std::ranges::all_of(*limits, &security::QuotaLimits::empty);
  return none ? nullptr : limits;
}

std::optional<QuotaLimit> Quotas::limit_of(Kind kind, const RequestContext& context) const {
  if (limits_ == nullptr || !is_client(context)) return std::nullopt;
  return (*limits_)[static_cast<std::size_t>(kind)].find(context.principal.name, context.client_id);
}

rt::Task<Milliseconds32> Quotas::pause_after_request(RequestContext context) {
  auto limit = limit_of(Kind::kRequest, context);
  if (!limit) co_return Milliseconds32(0);
  const double time = time_.take(limit->owner).percent;
  co_return co_await charge({.kind = Kind::kRequest, .limit = std::move(*limit), .value = time});
}

rt::Task<Milliseconds32> Quotas::pause_after_produce(RequestContext context, std::size_t bytes,
                                                     bool answered) {
  Milliseconds32 pause(0);
  if (auto limit = limit_of(Kind::kProduce, context)) {
    pause = co_await charge(
        {.kind = Kind::kProduce, .limit = std::move(*limit), .value = static_cast<double>(bytes)});
  }
  if (!answered) co_return pause;
  co_return std::max(pause, co_await pause_after_request(std::move(context)));
}

rt::Task<Milliseconds32> Quotas::pause_after_fetch(RequestContext context, std::size_t bytes) {
  auto limit = limit_of(Kind::kFetch, context);
  const Milliseconds32 pause = co_await pause_after_request(std::move(context));
  if (!limit) co_return pause;
  co_return std::max(pause, co_await charge({.kind = Kind::kFetch,
                                             .limit = std::move(*limit),
                                             .value = static_cast<double>(bytes),
                                             .refused = pause.count() > 0}));
}

std::optional<std::int32_t> Quotas::fetch_bytes_max(const RequestContext& context) const {
  const auto limit = limit_of(Kind::kFetch, context);
  if (!limit) return std::nullopt;
  const std::chrono::duration<double> measured =
      (windows_.clients.count - 1) * windows_.clients.length;
  constexpr double kBytesMax = std::numeric_limits<std::int32_t>::max();
  return static_cast<std::int32_t>(std::min(limit->a_second * measured.count(), kBytesMax));
}

rt::Task<Milliseconds32> Quotas::charge(Charge charge) {
  Quotas& home = *all_[home_of(charge.limit.owner, all_.size())];
  co_return co_await rt::call(*loop_, *home.loop_, home.charge_here(std::move(charge)));
}

rt::Task<Milliseconds32> Quotas::charge_here(Charge charge) {
  const base::Instant now = loop_->now();
  security::QuotaRate* rate = rates_[static_cast<std::size_t>(charge.kind)].find_or_add(
      charge.limit.owner, windows_.clients, now);
  if (rate == nullptr) co_return Milliseconds32(0);
  base::Milliseconds64 pause =
      rate->add(charge.value, charge.limit.a_second, windows_.clients, now);
  if (charge.kind == Kind::kFetch && (charge.refused || pause.count() > 0)) {
    rate->take_back(charge.value);
  }
  if (charge.kind == Kind::kRequest) pause = std::min(pause, windows_.clients.length);
  co_return std::chrono::duration_cast<Milliseconds32>(pause);
}

// ---- time

base::Duration Quotas::clock(const rt::Loop& loop) { return loop.stats().busy; }

std::optional<QuotaOwner> Quotas::owner_of_time(const RequestContext& context) const {
  auto limit = limit_of(Kind::kRequest, context);
  if (!limit) return std::nullopt;
  return std::move(limit->owner);
}

void Quotas::add_time(const QuotaOwner& owner, base::Duration spent) {
  const base::Instant now = loop_->now();
  Time* time = time_.find_or_add(owner, windows_.clients, now);
  if (time == nullptr) return;
  constexpr double kPercent = 100;
  time->percent += kPercent * std::chrono::duration<double>(spent).count();
  time->last = now;
}

// ---- changes of partitions

// The limit is looked up by names alone: the request has come through a broker's listener, or
// straight to the controller's.
Quotas::Mutations::Mutations(Quotas& quotas, const RequestContext& context, bool strict)
    : quotas_(&quotas), strict_(strict) {
  if (!quotas.enabled()) return;
  limit_ = (*quotas.limits_)[static_cast<std::size_t>(Kind::kMutation)].find(context.principal.name,
                                                                             context.client_id);
}

bool Quotas::Mutations::take(std::size_t partitions) {
  if (!limit_) return true;
  const base::Instant now = quotas_->loop_->now();
  const security::QuotaWindows& windows = quotas_->windows_.mutations;
  auto* bucket = quotas_->mutations_.find_or_add(limit_->owner, windows, now);
  if (bucket == nullptr) return true;
  const auto overdrawn = [&] { return bucket->overdrawn_for(limit_->a_second, windows, now); };
  if (strict_ && overdrawn().count() > 0) {
    over_until_ = now + overdrawn();
    return false;
  }
  bucket->take(static_cast<double>(partitions), limit_->a_second, windows, now);
  if (!strict_) over_until_ = now + overdrawn();
  return true;
}

Milliseconds32 Quotas::Mutations::pause() const {
  const base::Duration left = over_until_ - quotas_->loop_->now();
  return std::chrono::ceil<Milliseconds32>(std::max(left, base::Duration(0)));
}

}  // namespace moldau::broker
