#include "server/admissions.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "rt/net.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

// As connections tell theirs: an IPv6 address has many spellings. Nothing for a name.
std::optional<std::string> plain_address(const std::string& text) {
  std::array<std::byte, 16> raw{};
  const auto size = rt::parse_address(text, raw);
  return size ? rt::address_text(base::Bytes(raw).first(*size)) : std::nullopt;
}

config::ConnectionLimits with_plain_addresses(config::ConnectionLimits limits) {
  std::map<std::string, std::int32_t> overrides;
  for (const auto& [text, max] : limits.per_address_overrides) {
    overrides[plain_address(text).value_or(text)] = max;
  }
  limits.per_address_overrides = std::move(overrides);
  return limits;
}

void keep_nearer(base::LimitUse& nearest, const base::LimitUse& other) {
  nearest.refusals += other.refusals;
  nearest.last_refusal = std::max(nearest.last_refusal, other.last_refusal);
  if (other.max == 0 || other.used * nearest.max < nearest.used * other.max) return;
  nearest.used = other.used;
  nearest.max = other.max;
}

}  // namespace

Admissions::Admissions(rt::Loop& loop, config::ConnectionLimits limits,
                       security::QuotaWindows windows)
    : loop_(&loop),
      limits_(with_plain_addresses(std::move(limits))),
      windows_(windows),
      changed_(loop),
      log_full_(loop, "network", 1),
      log_listener_full_(loop, "network", 1),
      log_address_full_(loop, "network", 1),
      log_address_fast_(loop, "network", 1) {
  follow_count();
}

void Admissions::set_limits(config::ConnectionLimits limits) {
  limits_ = with_plain_addresses(std::move(limits));
  ++limits_version_;
  follow_count();
  changed_.notify_all();
}

void Admissions::set_quotas(const metadata::Image& image) {
  quotas_.clear();
  quota_of_others_.reset();
  for (const auto& [entity, quotas] : image.quotas()) {
    const auto address = entity.find(std::string(metadata::kQuotaIp));
    const auto quota = quotas.find(metadata::kConnectionCreationRate);
    if (address == entity.end() || quota == quotas.end()) continue;
    if (address->second) {
      quotas_[plain_address(*address->second).value_or(*address->second)] = quota->second;
    } else {
      quota_of_others_ = quota->second;
    }
  }
}

// As in Kafka, a name is resolved once for each change of the limits. An entry with the address
// itself wins.
rt::Task<> Admissions::resolve_overrides() {
  const std::uint64_t version = limits_version_;
  const auto written = limits_.per_address_overrides;
  auto resolved = written;
  for (const auto& [name, max] : written) {
    if (plain_address(name)) continue;
    const auto addresses = co_await loop_->net().resolve({.host = name, .port = 0});
    if (!addresses) {
      LOG_WARN(loop_->log(), "network",
               "{address} in max.connections.per.ip.overrides has no effect: {error}", name,
               addresses.error().to_string());
      continue;
    }
    for (const rt::Endpoint& address : *addresses) {
      resolved.try_emplace(plain_address(address.host).value_or(address.host), max);
    }
  }
  if (version != limits_version_) co_return;
  limits_.per_address_overrides = std::move(resolved);
  resolved_version_ = version;
}

rt::Task<Admission> Admissions::admit(Arrival arrival, rt::StopToken token) {
  while (resolved_version_ != limits_version_) co_await resolve_overrides();
  const std::string& address = arrival.address;
  extra_seats_ = arrival.extra_seats;
  const bool in_time = co_await room(arrival.listener, token);
  ++count_;
  ++by_listener_[arrival.listener].count;
  const std::int32_t from_there = ++by_address_[address];
  if (!in_time) co_return Admission{.refused = true};
  const std::int32_t max = max_of_address(address);
  if (from_there <= max) {
    Admission admission = turn_of(address);
    admission.exempt = has_count_max() && is_exempt(arrival.listener);
    admission.pools = {
        {{&seats_, limits_.count_max},
         {&by_listener_[arrival.listener].seats, limits_of(arrival.listener).count_max}}};
    co_return admission;
  }
  // A limit of 0 bans an address, which is no problem of the node.
  if (max > 0) address_refusals_.note(loop_->now());
  log_address_full_.write(base::LogLevel::kWarn,
                          "closing a new connection from {}: it has {} already, as many as "
                          "max.connections.per.ip allows it",
                          {address, max});
  co_return Admission{.refused = true};
}

// False when the node stops.
rt::Task<bool> Admissions::room(std::string listener, rt::StopToken token) {
  // One turn each, however often it then looks for a place.
  const base::Duration wait = turn(listener);
  if (wait.count() > 0 && !co_await rt::sleep_for(*loop_, wait, token)) co_return false;
  while (is_full(listener)) {
    if (!co_await changed_.wait(token)) co_return false;
  }
  co_return true;
}

std::int32_t Admissions::counted(std::int32_t open, const SeatPool& seats) const {
  return std::max(open - extra_seats_, static_cast<std::int32_t>(seats.owned.load()));
}

// Says so in the log, too.
bool Admissions::is_full(const std::string& listener) {
  if (counted(count_, seats_) >= limits_.count_max && !is_exempt(listener)) {
    seats_.reserve.note_refusal(loop_->now());
    log_full_.write(base::LogLevel::kWarn,
                    "no new connections are taken until others end: {} are open, as many as "
                    "max.connections allows",
                    {count_});
    return true;
  }
  const std::int32_t count = by_listener_[listener].count;
  if (counted(count, by_listener_[listener].seats) < limits_of(listener).count_max) return false;
  by_listener_[listener].seats.reserve.note_refusal(loop_->now());
  log_listener_full_.write(base::LogLevel::kWarn,
                           "listener {} takes no new connections until others end: {} are open, as "
                           "many as its own max.connections allows",
                           {listener, count});
  return true;
}

// The longer of the two waits, as in Kafka.
base::Duration Admissions::turn(const std::string& listener) {
  const base::Duration of_node =
      is_exempt(listener) ? base::Duration(0) : take_turn(next_turn_, limits_.a_second_max);
  return std::max(of_node,
                  take_turn(by_listener_[listener].next_turn, limits_of(listener).a_second_max));
}

// As many as the rate says at once, then one each interval.
base::Duration Admissions::take_turn(base::Instant& next, std::int32_t a_second_max) const {
  if (a_second_max == std::numeric_limits<std::int32_t>::max()) return base::Duration(0);
  const base::Instant now = loop_->now();
  const base::Duration interval = base::Duration(1s) / std::max(a_second_max, 1);
  next = std::max(next, now - base::Duration(1s)) + interval;
  return next - now;
}

config::ListenerLimits Admissions::limits_of(const std::string& listener) const {
  const auto found = limits_.listeners.find(listener);
  return found == limits_.listeners.end() ? config::ListenerLimits() : found->second;
}

std::int32_t Admissions::max_of_address(const std::string& address) const {
  const auto found = limits_.per_address_overrides.find(address);
  return found == limits_.per_address_overrides.end() ? limits_.per_address_max : found->second;
}

void Admissions::add_limits(std::vector<base::LimitUse>& uses) const {
  const auto size = [](std::int32_t value) { return static_cast<std::size_t>(value); };
  const auto use_of = [&](const SeatPool& seats, std::int32_t open, std::int32_t max) {
    auto use = seats.reserve.use("max.connections", {size(counted(open, seats)), size(max)});
    // A connection that waits is refused for as long as it does.
    if (changed_.has_waiters() && use.used >= size(max)) use.last_refusal = loop_->now();
    return use;
  };
  uses.push_back(use_of(seats_, count_, limits_.count_max));

  base::LimitUse of_listener{.name = "listener.max.connections"};
  for (const auto& [listener, at] : by_listener_) {
    const std::int32_t max = limits_of(listener).count_max;
    if (size(max) != kNoSeatLimit) keep_nearer(of_listener, use_of(at.seats, at.count, max));
  }
  if (of_listener.max > 0) uses.push_back(of_listener);

  // There may be as many addresses as connections.
  if (size(limits_.per_address_max) == kNoSeatLimit && limits_.per_address_overrides.empty())
    return;
  uses.push_back(address_refusals_.use("max.connections.per.ip", 0, size(limits_.per_address_max)));
  for (const auto& [address, count] : by_address_) {
    keep_nearer(uses.back(),
                {.name = {}, .used = size(count), .max = size(max_of_address(address))});
  }
}

Admission Admissions::turn_of(const std::string& address) {
  const auto found = quotas_.find(address);
  const auto quota = found == quotas_.end() ? quota_of_others_ : std::optional(found->second);
  if (!quota) return {};
  const base::Instant now = loop_->now();
  security::QuotaRate* rate = rates_.find_or_add({.user = address, .client_id = {}}, windows_, now);
  if (rate == nullptr) return {};
  const base::Milliseconds64 pause = rate->add(1, *quota, windows_, now);
  if (pause.count() == 0) return {};
  log_address_fast_.write(base::LogLevel::kWarn,
                          "connections from {} have to wait: it opens more than {} a second, its "
                          "quota connection_creation_rate",
                          {address, *quota});
  // Were longer ones served, too, twice the quota would come for good.
  if (pause <= windows_.length) return {.pause = pause};
  rate->take_back(1);
  return {.refused = true, .pause = windows_.length};
}

void Admissions::leave(const Arrival& arrival) {
  std::int32_t& at_listener = by_listener_[arrival.listener].count;
  // Those who wait for another listener need not look each time that a connection ends here.
  const bool was_full =
      count_ >= limits_.count_max || at_listener >= limits_of(arrival.listener).count_max;
  --count_;
  --at_listener;
  follow_count();
  if (was_full) changed_.notify_all();
  const auto found = by_address_.find(arrival.address);
  if (--found->second == 0) by_address_.erase(found);
}

void Admissions::follow_count() {
  has_count_max_.store(limits_.count_max < std::numeric_limits<std::int32_t>::max(),
                       std::memory_order_relaxed);
  std::int32_t excess = counted(count_, seats_) - limits_.count_max;
  for (const auto& [listener, at] : by_listener_) {
    if (excess > 0 && is_exempt(listener)) excess -= at.count;
  }
  excess_.store(std::max(excess, 0), std::memory_order_relaxed);
}

}  // namespace moldau::broker
